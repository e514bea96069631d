//go:build integration

package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"

	"paxos/internal/lab/local/servers"
	"paxos/internal/lab/testutil/needs"
	"paxos/server/listclient"
)

// kubeObject has the fields of the manifest's objects that decide whether the servers start.
type kubeObject struct {
	Kind     string
	Metadata struct{ Name string }
	Data     map[string]string
	Spec     struct {
		PublishNotReady bool                  `yaml:"publishNotReadyAddresses"`
		ServiceName     string                `yaml:"serviceName"`
		Policy          string                `yaml:"podManagementPolicy"`
		Update          struct{ Type string } `yaml:"updateStrategy"`
		MaxUnavailable  int                   `yaml:"maxUnavailable"`
		Replicas        int
		Template        struct {
			Spec kubePod
		}
	}
}

type kubePod struct {
	Containers []kubeContainer
	Security   struct {
		Group int `yaml:"fsGroup"`
	} `yaml:"securityContext"`
	Volumes []struct {
		Name   string
		Secret struct {
			Name     string      `yaml:"secretName"`
			Mode     os.FileMode `yaml:"defaultMode"`
			Optional bool
		}
	}
}

type kubeContainer struct {
	Args    []string
	EnvFrom []struct {
		Ref struct{ Name string } `yaml:"configMapRef"`
	} `yaml:"envFrom"`
	Mounts []struct {
		Name     string
		Path     string `yaml:"mountPath"`
		ReadOnly bool   `yaml:"readOnly"`
	} `yaml:"volumeMounts"`
	Startup   kubeProbe `yaml:"startupProbe"`
	Liveness  kubeProbe `yaml:"livenessProbe"`
	Readiness kubeProbe `yaml:"readinessProbe"`
}

type kubeProbe struct {
	Get struct{ Path string } `yaml:"httpGet"`
}

// kubeCluster runs the pods of the manifest, each with its own network and /etc/hosts.
type kubeCluster struct {
	t         *testing.T
	dir       string
	network   *servers.Network
	objects   map[string]kubeObject // by kind/name
	set       kubeObject
	container kubeContainer
	pods      map[int]*programProcess
	token     string // request sends it; empty until the Secret exists

	image      *containerImage // nil: the pods are plain processes, which the race detector can watch
	containers map[int]*runningContainer
}

func newKubeCluster(t *testing.T) *kubeCluster {
	needs.SkipIf(t, servers.NetworkPossible())
	needs.Programs(t, "unshare", "mount")
	k := &kubeCluster{t: t, dir: t.TempDir(), objects: map[string]kubeObject{}, pods: map[int]*programProcess{}}
	for manifest := yaml.NewDecoder(strings.NewReader(readFile(t, "../../packaging/kubernetes.yaml"))); ; {
		var o kubeObject
		err := manifest.Decode(&o)
		if errors.Is(err, io.EOF) {
			break
		}
		ok(t, err)
		k.objects[o.Kind+"/"+o.Metadata.Name] = o
	}
	k.set = k.objects["StatefulSet/paxos"]
	k.container = k.set.Spec.Template.Spec.Containers[0]
	if k.set.Spec.Policy != "Parallel" || !k.objects["Service/"+k.set.Spec.ServiceName].Spec.PublishNotReady {
		t.Fatal("a pod must start, and have a name, before any other is ready")
	}
	if k.set.Spec.Update.Type != "OnDelete" || k.objects["PodDisruptionBudget/paxos"].Spec.MaxUnavailable != 1 {
		t.Fatal("an update must not stop a pod while another is down")
	}
	var err error
	k.network, err = servers.NewNetwork(k.set.Spec.Replicas + 1) // one to scale
	ok(t, err)
	t.Cleanup(k.network.Close)
	hosts := ""
	for pod := range k.set.Spec.Replicas + 1 {
		hosts += fmt.Sprintf("%s paxos-%d.%s\n", k.network.Host(pod+1), pod, k.set.Spec.ServiceName)
	}
	writeFile(t, filepath.Join(k.dir, "hosts"), hosts)
	writeFile(t, filepath.Join(k.dir, "etc/servers"), k.objects["ConfigMap/paxos"].Data["servers"])
	return k
}

// createSecret creates a Secret with a new token, with the owner and the mode that the kubelet gives its volume.
func (k *kubeCluster) createSecret(name string) {
	k.token = strings.TrimSpace(given(k.t, "", "keygen"))
	pod := k.set.Spec.Template.Spec
	for _, v := range pod.Volumes {
		if v.Secret.Name == name && !v.Secret.Optional {
			file := filepath.Join(k.dir, v.Name, "token")
			writeFile(k.t, file, k.token+"\n")
			ok(k.t, errors.Join(os.Chown(file, 0, pod.Security.Group), os.Chmod(file, v.Secret.Mode)))
			return
		}
	}
	k.t.Fatalf("the manifest does not require the Secret %s", name)
}

func (k *kubeCluster) volume(pod int) string { return filepath.Join(k.dir, fmt.Sprint("data-", pod)) }

// start starts a pod with the command line of the manifest, and the ConfigMaps that exist.
func (k *kubeCluster) start(pod int) *programProcess {
	ok(k.t, os.MkdirAll(filepath.Join(k.volume(pod), "lost+found"), 0o700))
	within := k.network.Within(pod + 1)
	volumes := map[string]string{"data": k.volume(pod), "cluster": filepath.Join(k.dir, "etc"), "token": filepath.Join(k.dir, "token")}
	if k.image == nil {
		within = append(within, "unshare", "--mount", "sh", "-c", `mount --bind hosts /etc/hosts && exec "$@"`, "sh")
		var paths []string
		for _, m := range k.container.Mounts {
			paths = append(paths, m.Path+"/", volumes[m.Name]+"/")
		}
		k.pods[pod] = programWithin(k.t, within, k.dir, os.DevNull, k.args(pod, paths...)...)
		return k.pods[pod]
	}
	mounts := []containerMount{bindMount(filepath.Join(k.dir, "hosts"), "/etc/hosts", true)}
	for _, m := range k.container.Mounts {
		mounts = append(mounts, bindMount(volumes[m.Name], m.Path, m.ReadOnly))
	}
	k.containers[pod] = k.image.start(k.t, within, mounts, k.args(pod))
	k.pods[pod] = k.containers[pod].programProcess
	return k.pods[pod]
}

// args returns the arguments of a pod, with its variables and further pairs of old and new text replaced.
func (k *kubeCluster) args(pod int, pairs ...string) []string {
	pairs = append(pairs, "$(POD_NAME)", fmt.Sprint("paxos-", pod))
	for _, source := range slices.Backward(k.container.EnvFrom) { // the last one has precedence
		for name, value := range k.objects["ConfigMap/"+source.Ref.Name].Data {
			pairs = append(pairs, "$("+name+")", value)
		}
	}
	var args []string
	for _, arg := range k.container.Args {
		args = append(args, strings.NewReplacer(pairs...).Replace(arg))
	}
	return args
}

// request returns the status and the body of a pod's response; 0: there is none.
func (k *kubeCluster) request(pod int, method, path, body string) (int, string) {
	r, err := http.NewRequestWithContext(k.t.Context(), method, "http://"+k.network.Host(pod+1)+":5000"+path, strings.NewReader(body))
	ok(k.t, err)
	r.Close = true
	if k.token != "" {
		r.Header.Set("Authorization", "Bearer "+k.token)
	}
	answer, err := k.network.Client(nil).Do(r)
	if err != nil {
		return 0, err.Error()
	}
	defer answer.Body.Close()
	text, _ := io.ReadAll(answer.Body)
	return answer.StatusCode, string(text)
}

func (k *kubeCluster) passes(pod int, probe kubeProbe) bool {
	return k.statusWithoutToken(pod, probe.Get.Path) == http.StatusOK
}

// statusWithoutToken returns the status of a GET as the kubelet or any other pod can send it.
func (k *kubeCluster) statusWithoutToken(pod int, path string) int {
	anonymous := *k
	anonymous.token = ""
	status, _ := anonymous.request(pod, http.MethodGet, path, "")
	return status
}

// await waits until a pod passes a probe. If it never does, the test shows what every pod answers and has logged.
func (k *kubeCluster) await(pod int, probe kubeProbe) {
	k.t.Helper()
	passed := false
	defer func() {
		if passed {
			return
		}
		for i, p := range k.pods {
			status, answer := k.request(i, http.MethodGet, probe.Get.Path, "")
			k.t.Logf("pod %d: %d %s\n%s", i, status, answer, p.stderr())
		}
	}()
	k.pods[pod].until(fmt.Sprintf("%s of pod %d", probe.Get.Path, pod), func() bool { return k.passes(pod, probe) })
	passed = true
}

func TestTheCommandLineAndProbesOfTheKubernetesManifest(t *testing.T) {
	t.Parallel()
	k := newKubeCluster(t)
	k.createSecret("paxos-token")
	k.start(0)
	k.await(0, k.container.Startup)
	if !k.passes(0, k.container.Liveness) || k.passes(0, k.container.Readiness) {
		t.Fatal("a pod without peers must be alive, but not ready")
	}
	k.start(1)
	k.start(2)
	for pod := range 3 {
		k.await(pod, k.container.Readiness)
	}
	k.pods[2].until("an append", func() bool {
		status, _ := k.request(2, http.MethodPost, "/v1/list", `{"value": 7}`)
		return status == http.StatusOK
	})

	// A rolling update.
	for pod := range 3 {
		k.pods[pod].stopCleanly()
		k.start(pod)
		k.await(pod, k.container.Readiness)
	}
	list, peer := k.statusWithoutToken(0, "/v1/list"), k.statusWithoutToken(0, "/peer")
	if list != http.StatusUnauthorized || peer != http.StatusUnauthorized {
		t.Errorf("without a token: status %d for the list, %d for /peer", list, peer)
	}
	if _, answer := k.request(0, http.MethodGet, "/v1/list/0", ""); !strings.Contains(answer, `"value": 7`) {
		t.Errorf("after the restarts: %s", answer)
	}

	startWithoutVolume := func(pod int, logs string) {
		ok(t, os.RemoveAll(k.volume(pod)))
		p := k.start(pod)
		p.until(logs, func() bool { return strings.Contains(p.stderr(), logs) })
	}
	k.pods[2].stopCleanly()
	startWithoutVolume(2, "rebuilding the store")
	k.await(2, k.container.Readiness) // its promotion is in effect, so another volume may be lost

	// With this ConfigMap, an empty volume is not formatted even if no server answers.
	k.objects["ConfigMap/paxos-founded"] = kubeObject{Data: map[string]string{"INIT": "false"}}
	for _, p := range k.pods {
		p.stopCleanly()
	}
	startWithoutVolume(1, "the rebuild of the store waits")
	k.start(0)
	k.start(2)
	k.await(1, k.container.Readiness)
	if _, answer := k.request(1, http.MethodGet, "/v1/list/0", ""); !strings.Contains(answer, `"value": 7`) {
		t.Errorf("after the rebuilds: %s", answer)
	}
}

// follow carries out the kubectl commands in a section of the manual.
func (k *kubeCluster) follow(page, section string) {
	for line := range strings.Lines(manualCommands(k.t, page, section)) {
		var groups []string
		is := func(pattern string) bool {
			groups = regexp.MustCompile(pattern).FindStringSubmatch(strings.TrimSpace(line))
			return groups != nil
		}
		digit := func() int { return int(groups[1][0] - '0') }
		switch {
		case is(`^kubectl create secret generic (\S+) --from-file token$`):
			k.createSecret(groups[1])
		case is(`^kubectl apply -f packaging/kubernetes.yaml$`):
			k.scale(k.set.Spec.Replicas)
		case is(`^kubectl scale statefulset/paxos --replicas=(\d)$`), is(`^sed 's/replicas: 3/replicas: (\d)/' packaging/kubernetes.yaml \| kubectl apply -f -$`):
			k.scale(digit())
		case is(`^kubectl wait statefulset/paxos --for=jsonpath='{.status.readyReplicas}'=(\d) `):
			for pod := range digit() {
				k.await(pod, k.container.Readiness)
			}
		case is(`^kubectl wait pod/paxos-(\d) --for=jsonpath='{.status.phase}'=Running `):
			k.await(digit(), k.container.Startup)
		case is(`^kubectl exec paxos-(\d) -- ([^<]*)$`), is(`^kubectl exec -i paxos-(\d) -- (.*)$`): // only -i passes stdin
			ok(k.t, k.containers[digit()].exec(k.dir, groups[2]))
		case is(`^kubectl delete pvc data-paxos-(\d)$`):
			ok(k.t, os.RemoveAll(k.volume(digit())))
		default:
			k.t.Fatalf("the test does not know this step: %s", line)
		}
	}
}

func (k *kubeCluster) scale(replicas int) {
	for len(k.pods) < replicas {
		k.start(len(k.pods))
	}
	for len(k.pods) > replicas {
		k.pods[len(k.pods)-1].stopCleanly()
		delete(k.pods, len(k.pods)-1)
	}
}

func TestTheManualsStepsToRestoreAndScaleUnderTheManifest(t *testing.T) {
	t.Parallel()
	k := newKubeCluster(t)
	k.image = buildImage(t)
	k.containers = map[int]*runningContainer{}
	k.follow("servers/containers.md", "Kubernetes")
	ok(t, k.containers[0].exec(k.dir, "/paxos append /etc/paxos/servers 7 --token-file /etc/paxos-token/token"))
	k.follow("servers/containers.md", "Back up in Kubernetes")
	k.scale(0)
	for pod := range 3 {
		ok(t, os.RemoveAll(k.volume(pod)))
	}
	for _, section := range []string{"Restore under the manifest", "Scale up", "Scale down"} {
		k.follow("servers/containers.md", section)
		for pod, p := range k.pods {
			p.until(section, func() bool {
				_, value := k.request(pod, http.MethodGet, "/v1/list/0", "")
				_, answer := k.request(pod, http.MethodGet, "/v1/members", "")
				var m listclient.Membership
				learns := func(x listclient.Member) bool { return !x.Voter }
				return strings.Contains(value, `"value": 7`) && json.Unmarshal([]byte(answer), &m) == nil && len(m.Members) == len(k.pods) && !slices.ContainsFunc(m.Members, learns)
			})
		}
	}
}

func TestTwoPodsAreAMajorityAlthoughOneHasAStaleNameForTheOther(t *testing.T) {
	k := newKubeCluster(t)
	k.createSecret("paxos-token")
	for pod := range k.set.Spec.Replicas {
		k.start(pod)
	}
	for pod := range k.set.Spec.Replicas {
		k.await(pod, k.container.Readiness)
	}
	k.pods[0].stopCleanly()
	k.pods[2].stopCleanly()

	hosts := filepath.Join(k.dir, "hosts")
	stale := strings.Replace(readFile(t, hosts), k.network.Host(2)+" ", k.network.Host(4)+" ", 1)
	ok(t, os.Rename(hosts, hosts+".current")) // pod 1 keeps this file
	writeFile(t, hosts, stale)
	p := k.start(0)
	k.await(0, k.container.Readiness)
	p.until("the warning", func() bool { return strings.Contains(p.stderr(), "by its IP address") })
}
