package servers

import (
	"context"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"paxos/cmd/paxos/internal/cli"
	"paxos/internal/discovery"
	"paxos/internal/folder/datadir"
	"paxos/internal/lab/testbed"
	"paxos/internal/lab/testutil/ensure"
	"paxos/internal/sys/config"
	"paxos/protocol"
	"paxos/storage"
)

// pod is a machine that runs the command "server" in simulated time.
type pod struct {
	t                  *testing.T
	address, dir, file string
	token              string // of requests
	stop               func()
}

func simulate(t *testing.T, test func(*testing.T)) {
	cli.OnHangup(func() {})() // the first use of signals starts a goroutine, which must not belong to a simulation
	testbed.Test(t, test)
}

func newPods(t *testing.T, count int) (pods []*pod) {
	network := testbed.NetworkOf(t)
	for range count {
		p := &pod{t: t, address: network.NewAddress(), dir: filepath.Join(t.TempDir(), "store"), stop: func() {}}
		network.Mount(t, p.dir)
		t.Cleanup(func() { p.stop() })
		pods = append(pods, p)
	}
	for _, p := range pods {
		p.list(pods...)
	}
	return pods
}

// list writes the cluster file of a pod.
func (p *pod) list(pods ...*pod) {
	var lines string
	for _, listed := range pods {
		lines += listed.address + "\n"
	}
	p.file = p.dir + ".servers"
	writeFile(p.t, p.file, lines)
}

// start starts the server with the flags of the manifest, and further ones.
func (p *pod) start(flags ...string) {
	cmd := NewServer(nil)
	cmd.SetArgs(append([]string{"--cluster", p.file, "--node", p.address, "--data-dir", p.dir, "--init-all", "--auto-rebuild"}, flags...))
	cmd.SetErr(p.t.Output())
	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan error, 1)
	go func() { ended <- cmd.ExecuteContext(ctx) }()
	p.stop = sync.OnceFunc(func() {
		cancel()
		if err := <-ended; err != nil {
			p.t.Errorf("the server at %s: %v", p.address, err)
		}
	})
}

func (p *pod) wipe() {
	p.stop()
	ok(p.t, os.RemoveAll(p.dir))
}

// request returns the status and the body of an answer, or the error. One with a body is a POST.
func (p *pod) request(path, body string) string {
	client := http.Client{Transport: &http.Transport{DialContext: testbed.NetworkOf(p.t).DialContext, DisableKeepAlives: true}, Timeout: 5 * time.Second}
	r, err := http.NewRequest(map[bool]string{true: http.MethodGet, false: http.MethodPost}[body == ""], "http://"+p.address+path, strings.NewReader(body))
	ok(p.t, err)
	if p.token != "" {
		r.Header.Set("Authorization", "Bearer "+p.token)
	}
	answer, err := client.Do(r)
	if err != nil {
		return err.Error()
	}
	defer answer.Body.Close()
	text, _ := io.ReadAll(answer.Body)
	return answer.Status + string(text)
}

func (p *pod) await(path, body, want string) {
	p.t.Helper()
	for end := time.Now().Add(time.Minute); ; time.Sleep(50 * time.Millisecond) {
		if got := p.request(path, body); strings.Contains(got, want) {
			return
		} else if time.Now().After(end) {
			p.t.Fatalf("%s%s: %s, want %q", p.address, path, got, want)
		}
	}
}

// wantWaiting checks that a server still has no store after a while, and reports why.
func (p *pod) wantWaiting(reason string) {
	p.t.Helper()
	time.Sleep(5 * time.Second)
	p.await("/readyz", "", reason)
	p.await("/healthz", "", "200 OK")
	if cli.HasStore(p.dir) {
		p.t.Errorf("the server at %s has a store", p.address)
	}
}

// wantMembers checks that the servers become ready with one list, under these numbers.
func wantMembers(pods []*pod, ids ...protocol.NodeID) {
	t := pods[0].t
	t.Helper()
	for i, p := range pods {
		p.await("/readyz", "", "200 OK")
		if store, err := storage.ReadIdentity(p.dir); err != nil || store.ID != ids[i] {
			t.Errorf("the server at %s has %s, %v, want member %d", p.address, store, err, ids[i])
		}
	}
	value := rand.Text()
	pods[0].await("/v1/list", `{"value": "`+value+`"}`, "200 OK")
	for _, p := range pods {
		p.await("/v1/list", "", value)
	}
}

func startAll(pods []*pod) {
	for _, p := range pods {
		p.start()
	}
}

func TestAFoundingNeedsEveryListedServer(t *testing.T) {
	simulate(t, func(t *testing.T) {
		pods := newPods(t, 3)
		startAll(pods[:2])
		pods[0].wantWaiting(pods[2].address + " does not answer")

		pods[2].start("--cluster-name", "other")
		pods[0].wantWaiting("has another cluster file or --cluster-name")
		pods[2].stop()

		pods[2].start("--init") // like a server of an earlier release
		pods[0].wantWaiting("has an unused store")
		pods[2].wipe()

		pods[2].start()
		wantMembers(pods, 1, 2, 3)
	})
}

func TestServersWithOneNameAndTwoFilesFoundNothing(t *testing.T) {
	simulate(t, func(t *testing.T) {
		pods := newPods(t, 3)
		pods[0].list(pods[:2]...)
		for _, p := range pods {
			p.start("--cluster-name", "shop")
		}
		pods[0].wantWaiting("has another cluster file")
	})
}

func TestAWipedMajorityWaitsWithOrWithoutTheSurvivor(t *testing.T) {
	simulate(t, func(t *testing.T) {
		pods := newPods(t, 3)
		startAll(pods)
		wantMembers(pods, 1, 2, 3)
		pods[2].stop()
		pods[1].stop()
		ok(t, os.Rename(pods[1].dir, pods[1].dir+".unmounted"))
		pods[0].wipe()
		startAll(pods[:2])
		pods[0].wantWaiting("does not answer")
		pods[2].start()
		pods[0].wantWaiting("paxos repair new-cluster")
		pods[0].wantWaiting(pods[1].address + " has no store either")

		pods[1].wipe()
		ok(t, os.Rename(pods[1].dir+".unmounted", pods[1].dir))
		pods[1].start()
		wantMembers(pods, 4, 2, 3)
	})
}

// interruptFounding stops all servers when they have agreed, and only the first one has made its store.
func interruptFounding(t *testing.T, pods []*pod, flags ...string) {
	for _, p := range slices.Backward(pods) {
		time.Sleep(20 * time.Millisecond)
		p.start(flags...)
	}
	ensure.Soon(t, "the first server has a store", func() bool { return cli.HasStore(pods[0].dir) })
	for i, p := range pods {
		if p.stop(); cli.HasStore(p.dir) != (i == 0) {
			t.Fatalf("server %d: the founding was interrupted at another step", i+1)
		}
	}
}

func TestAnInterruptedFoundingDoesNotCompleteWithOtherVoters(t *testing.T) {
	simulate(t, func(t *testing.T) {
		pods := newPods(t, 5)
		interruptFounding(t, pods, "--cluster-name", "shop")
		for _, p := range pods[:3] {
			p.list(pods[:3]...)
			p.start("--cluster-name", "shop")
		}
		pods[1].wantWaiting("has another cluster file")
	})
}

func TestNoClusterIsFoundedDuringARestore(t *testing.T) {
	for restored := range 2 {
		simulate(t, func(t *testing.T) {
			pods := newPods(t, 2)
			ok(t, os.MkdirAll(filepath.Join(pods[restored].dir, datadir.Repair), 0o700))
			startAll(pods)
			pods[restored].wantWaiting("a restore or repair has not finished")
			pods[1-restored].wantWaiting(pods[restored].address)
		})
	}
}

func TestAnInterruptedFoundingCompletesOnlyWithTheStoresThatAgreed(t *testing.T) {
	for wiped, ids := range [][]protocol.NodeID{{1, 2, 3}, {1, 2, 4}, nil} {
		simulate(t, func(t *testing.T) {
			pods := newPods(t, 3)
			interruptFounding(t, pods)
			for _, p := range pods[3-wiped:] {
				p.wipe()
			}
			startAll(pods)
			if ids == nil {
				pods[1].wantWaiting("has an unused store")
			} else {
				wantMembers(pods, ids...)
			}
		})
	}
}

func TestEmptyServersWaitBesideAListUntilTheyAreAdded(t *testing.T) {
	simulate(t, func(t *testing.T) {
		pods := newPods(t, 3)
		pods[0].list(pods[0])
		pods[2].list(pods[:2]...) // a file from before the cluster has grown
		startAll(pods)
		for _, p := range pods[1:] {
			p.wantWaiting("paxos member add")
			pods[0].await("/v1/members", `{"add": "`+p.address+`"}`, "200 OK")
			p.await("/readyz", "", "200 OK")
		}
		wantMembers(pods, 1, 2, 3)

		time.Sleep(5 * time.Second) // for the last promotion
		pods[0].wipe()              // it lists only itself, but the others dial it
		time.Sleep(5 * time.Second)
		pods[0].start()
		wantMembers(pods, 4, 2, 3)
	})
}

func TestAWaitingServerAnswersOnlyAuthenticatedPeers(t *testing.T) {
	simulate(t, func(t *testing.T) {
		pods := newPods(t, 2)
		listed, err := config.LoadServers(nil, pods[0].file, config.DefaultPort)
		ok(t, err)
		refuse := func(context.Context, string) (net.Conn, error) { return nil, errors.New("secret") }
		founder, err := discovery.NewFounder(discovery.Options{Dir: pods[0].dir, Self: pods[0].address, Dial: refuse}, listed)
		ok(t, err)
		briefly, cancel := context.WithTimeout(t.Context(), time.Millisecond)
		defer cancel()
		_, _ = founder.Await(briefly)

		page := httptest.NewRequest(http.MethodGet, "/peer?members", nil)
		page.Header = http.Header{"Paxos-Origin": {`{"new":true}`}, "Origin": {"http://example.org"}, "Sec-Fetch-Site": {"cross-site"}}
		if founder.Answer(httptest.NewRecorder(), page) {
			t.Error("a browser counts as a peer")
		}
		closed := &tls.Config{ClientCAs: x509.NewCertPool()}
		for want, c := range map[string]security{`"new":true`: {}, "secret": {tls: closed}, "see its log": {tls: closed, token: "t"}} {
			r := httptest.NewRequest(http.MethodGet, "/peer?members", nil)
			r.Header.Set("Paxos-Origin", `{"new":true}`)
			r.Header.Set("Authorization", "Bearer t") // it does not replace a certificate
			w := httptest.NewRecorder()
			(&listServer{live: newLiveSecurity(c)}).waitingHandler(founder)(w, r)
			if !strings.Contains(w.Body.String(), want) {
				t.Errorf("%s, want %q", w.Body, want)
			}
		}
	})
}

func TestAStoreWithoutItsIdentityIsNotNew(t *testing.T) {
	simulate(t, func(t *testing.T) {
		pods := newPods(t, 3)
		startAll(pods)
		wantMembers(pods, 1, 2, 3)
		pods[2].stop()
		ok(t, os.Remove(filepath.Join(pods[2].dir, datadir.Identity)))
		pods[2].start()
		wantMembers(pods, 1, 2, 4)
	})
}
