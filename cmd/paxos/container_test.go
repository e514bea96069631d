//go:build integration

package main

import (
	"crypto/rand"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"paxos/cmd/paxos/internal/cli"
	"paxos/internal/lab/local/servers"
	"paxos/internal/lab/testutil/ensure"
	"paxos/internal/lab/testutil/needs"
)

// containerImage is what packaging/Containerfile builds.
type containerImage struct {
	root       string
	uid, gid   int
	workDir    string
	env        []string
	entrypoint []string
	health     []string
}

// buildImage carries out the instructions of the Containerfile.
func buildImage(t *testing.T) *containerImage {
	needs.LongRun(t)
	needs.Root(t)
	needs.Programs(t, "runc", "go")
	image := &containerImage{root: t.TempDir()}
	ok(t, os.Chmod(image.root, 0o755))
	for line := range strings.Lines(readFile(t, "../../packaging/Containerfile")) {
		switch instruction, rest, _ := strings.Cut(strings.TrimSpace(line), " "); instruction {
		case "#", "FROM", "ARG", "VOLUME", "EXPOSE", "CMD":
		case "COPY":
			buildStatic(t, filepath.Join(image.root, strings.Fields(rest)[1]))
		case "ENV":
			image.env = append(image.env, rest)
		case "USER":
			_, err := fmt.Sscanf(rest, "%d:%d", &image.uid, &image.gid)
			ok(t, err)
		case "WORKDIR":
			image.workDir = rest
		case "HEALTHCHECK":
			ok(t, json.Unmarshal([]byte(strings.TrimPrefix(rest, "CMD")), &image.health))
		case "ENTRYPOINT":
			ok(t, json.Unmarshal([]byte(rest), &image.entrypoint))
		default:
			t.Fatalf("the test does not know this instruction: %s", line)
		}
	}
	return image
}

// buildStatic builds the program without the C library, as a release does.
func buildStatic(t *testing.T, path string) {
	building.Lock()
	defer building.Unlock()
	programOutput(t, "env", "CGO_ENABLED=0", "go", "build", "-buildvcs=false", "-ldflags=-s", "-o", path, ".")
	ok(t, os.Chmod(path, 0o755))
}

// containerMount is a mount in the configuration of runc.
type containerMount struct {
	Type        string   `json:"type"`
	Source      string   `json:"source"`
	Destination string   `json:"destination"`
	Options     []string `json:"options"`
}

func bindMount(source, destination string, readOnly bool) containerMount {
	m := containerMount{Type: "bind", Source: source, Destination: destination, Options: []string{"bind"}}
	if readOnly {
		m.Options = append(m.Options, "ro")
	}
	return m
}

// runningContainer is a container of runc, which passes on its signals and its exit code.
type runningContainer struct {
	*programProcess
	id     string
	state  string   // the folder of runc
	within []string // the command that enters its network
}

// start starts a container with a read-only root and no capabilities.
func (image *containerImage) start(t *testing.T, within []string, mounts []containerMount, args []string) *runningContainer {
	for _, m := range mounts {
		ok(t, os.Chown(m.Source, image.uid, image.gid))
	}
	// runc creates the mount points in the root, so containers that start together need one each.
	bundle := t.TempDir()
	programOutput(t, "cp", "--archive", "--link", image.root, filepath.Join(bundle, "root"))
	type object = map[string]any
	config, err := json.Marshal(object{
		"ociVersion": "1.0.2",
		"root":       object{"path": "root", "readonly": true},
		"process": object{
			"user":            object{"uid": image.uid, "gid": image.gid},
			"args":            slices.Concat(image.entrypoint, args),
			"env":             image.env,
			"cwd":             image.workDir,
			"capabilities":    object{},
			"noNewPrivileges": true,
		},
		"mounts": append([]containerMount{
			{Type: "proc", Source: "proc", Destination: "/proc"},
			{Type: "tmpfs", Source: "tmpfs", Destination: "/dev", Options: []string{"mode=755"}},
		}, mounts...),
		"linux": object{"namespaces": []object{{"type": "pid"}, {"type": "mount"}}},
	})
	ok(t, err)
	writeFile(t, filepath.Join(bundle, "config.json"), string(config))
	c := &runningContainer{id: "paxos-" + rand.Text(), state: filepath.Join(bundle, "state"), within: within}
	c.programProcess = commandTo(t, bundle, os.DevNull, c.runc("run", "--pid-file", "pid", c.id)...)
	ensure.AtEnd(t, "runc", "--root", c.state, "delete", "--force", c.id) // a container leaves the process group of runc
	c.until("the container", func() bool { _, err := os.Stat(filepath.Join(bundle, "pid")); return err == nil })
	return c
}

func (c *runningContainer) runc(args ...string) []string {
	return slices.Concat(c.within, []string{"runc", "--root", c.state}, args)
}

// exec runs a line of the shell in the container. Its redirections refer to files in dir, outside the container.
func (c *runningContainer) exec(dir, line string) error {
	p := commandTo(c.t, dir, os.DevNull, slices.Concat([]string{"sh", "-c", `exec "$@" ` + line, "sh"}, c.runc("exec", c.id))...)
	if code := p.wait(); code != cli.ExitOK {
		return fmt.Errorf("%s: exit code %d: %s", line, code, p.stderr())
	}
	return nil
}

// manualCommands returns the first block of commands in a section of a page.
func manualCommands(t *testing.T, page, section string) string {
	_, text, _ := strings.Cut(readFile(t, "../../docs/"+page), "# "+section+"\n")
	_, text, _ = strings.Cut(text, "```sh\n")
	text, _, found := strings.Cut(text, "```")
	if !found {
		t.Fatalf("%s has no commands under %q", page, section)
	}
	return text
}

func TestTheManualsContainerServesAndPassesItsHealthCheck(t *testing.T) {
	t.Parallel()
	needs.SkipIf(t, servers.NetworkPossible())
	image := buildImage(t)
	network, err := servers.NewNetwork(1)
	ok(t, err)
	t.Cleanup(network.Close)
	commands := manualCommands(t, "servers/containers.md", "Container image")
	groups := regexp.MustCompile(`podman secret create paxos-token token\n` +
		`podman run --network host --volume paxos:(\S+) --volume "\$PWD/servers:(\S+):ro" \\\s+` +
		`--secret paxos-token,uid=` + fmt.Sprint(image.uid) + `,mode=0400 \\\s+paxos (.*)`).FindStringSubmatch(commands)
	if groups == nil {
		t.Fatalf("the test does not know these steps: %s", commands)
	}
	volume, clusterFile, args := groups[1], groups[2], strings.Fields(groups[3])
	dir := t.TempDir()
	writeFile(t, filepath.Join(dir, "servers"), "127.0.0.1\n")
	ok(t, os.WriteFile(filepath.Join(dir, "token"), []byte(given(t, "", "keygen")), 0o400))
	const secret = "/run/secrets/paxos-token" // where podman mounts it
	mounts := []containerMount{
		bindMount(t.TempDir(), volume, false),
		bindMount(filepath.Join(dir, "servers"), clusterFile, true),
		bindMount(filepath.Join(dir, "token"), secret, true),
	}
	image.env = append(image.env, "PAXOS_LISTEN=:5000") // all addresses, as with a host name in the cluster file
	for length := range 2 {                             // the second container continues the list
		c := image.start(t, network.Within(1), mounts, args)
		ok(t, c.exec(dir, fmt.Sprintf("/paxos append %s 7 --if-length %d --timeout 180 --token-file %s", clusterFile, length, secret)))
		if err := c.exec(dir, "/paxos append "+clusterFile+" 8"); err == nil || !strings.Contains(err.Error(), "token") {
			t.Errorf("an append without the token: %v", err)
		}
		ok(t, c.exec(dir, strings.Join(image.health, " ")))
		ok(t, c.exec(dir, "/paxos inspect verify "+volume))
		c.stopCleanly()
	}
}
