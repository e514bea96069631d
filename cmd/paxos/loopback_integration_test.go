//go:build integration

package main

import (
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"paxos/cmd/paxos/internal/cli"
	"paxos/internal/lab/local/servers"
	"paxos/internal/lab/testutil/needs"
)

// roleHost is a folder with a config file, on one host of an isolated network.
type roleHost struct {
	t      *testing.T
	within []string
	dir    string
	flags  []string // of every command
}

// twoRoleHosts returns two hosts whose routes lead multicast to each other, through eth0.
func twoRoleHosts(t *testing.T, config string) (a, b roleHost) {
	t.Helper()
	needs.LongRun(t)
	needs.SkipIf(t, servers.NetworkPossible())
	t.Parallel()
	network, err := servers.NewNetwork(2)
	ok(t, err)
	t.Cleanup(network.Close)
	ok(t, network.AllowMulticast())
	host := func(i int) roleHost {
		h := roleHost{t: t, within: network.Within(i), dir: t.TempDir()}
		writeFile(t, filepath.Join(h.dir, "paxos.conf"), config)
		return h
	}
	return host(1), host(2)
}

func (h roleHost) with(flags ...string) roleHost {
	h.flags = flags
	return h
}

func (h roleHost) command(line string) []string {
	return slices.Concat(h.within, []string{os.Args[0]}, strings.Fields(line), []string{"--config", filepath.Join(h.dir, "paxos.conf")}, h.flags)
}

// start starts a role with a new store, and waits for its start line. Its stdout is the file of its name.
func (h roleHost) start(role string) *programProcess {
	h.t.Helper()
	p := commandTo(h.t, h.dir, filepath.Join(h.dir, role), h.command(role+" --init")...)
	p.logs("started: ")
	return p
}

func (h roleHost) startAll(roles ...string) {
	h.t.Helper()
	for _, role := range roles {
		h.start(role)
	}
}

// logs waits for a line of the log with a text, and returns it.
func (p *programProcess) logs(text string) (found string) {
	p.t.Helper()
	p.until(text, func() bool {
		for found = range strings.Lines(p.stderr()) {
			if strings.Contains(found, text) && strings.HasSuffix(found, "\n") {
				return true
			}
		}
		return false
	})
	return found
}

// client starts a client with one value.
func (h roleHost) client(value string) *programProcess {
	h.t.Helper()
	return commandTo(h.t, h.dir, os.DevNull, append([]string{"bash", "-c", `exec "$@" <<<"$0"`, value}, h.command("client --id 1")...)...)
}

func (h roleHost) submit(value string) {
	h.t.Helper()
	if p := h.client(value); p.wait() != cli.ExitOK {
		h.t.Fatalf("the client of %q: %s", value, p.stderr())
	}
}

// learns waits until a learner has printed as many lines as want has, and compares them.
func (h roleHost) learns(learner, want string) {
	h.t.Helper()
	var got string
	waitOutput(h.t, "the values of "+learner, func() bool {
		got = readFile(h.t, filepath.Join(h.dir, learner))
		return strings.Count(got, "\n") >= strings.Count(want, "\n")
	})
	if got != want {
		h.t.Errorf("%s printed %q, want %q", learner, got, want)
	}
}

// run runs another program on the host, and returns its output.
func (h roleHost) run(line string) string {
	h.t.Helper()
	args := slices.Concat(h.within, strings.Fields(line))
	out, err := exec.Command(args[0], args[1:]...).CombinedOutput()
	if err != nil {
		h.t.Fatalf("%s: %v: %s", line, err, out)
	}
	return string(out)
}

func TestAnotherHostCannotReachKeylessRoles(t *testing.T) {
	near, far := twoRoleHosts(t, testConfig)
	contains(t, near.start("acceptor 1").logs("started: "), "interface lo: "+keylessLoopback)
	near.startAll("acceptor 2", "proposer 1", "learner 1")
	far = far.with("--insecure")
	far.startAll("acceptor 1", "acceptor 2", "proposer 1")
	// These make the near host join each group on eth0, so that its kernel takes the far host's datagrams.
	open := near.with("--insecure")
	open.startAll("acceptor 3", "proposer 2", "learner 2")

	far.submit("far")
	open.learns("learner 2", "far\n")
	near.submit("near")
	far.submit("far again")
	open.learns("learner 2", "far\nfar again\n")
	near.submit("near again")
	near.learns("learner 1", "near\nnear again\n")
}

func TestKeylessRolesOpenNoPortToOtherHosts(t *testing.T) {
	needs.Programs(t, "ss")
	for name, config := range map[string]string{
		"multicast": testConfig + "port_check on\n",
		"unicast":   "cluster c\nproposers 127.0.0.1:6001 127.0.0.1:6002\nacceptors 127.0.0.1:7001 127.0.0.2:7002 127.0.0.1:7003\n",
	} {
		t.Run(name, func(t *testing.T) {
			h, _ := twoRoleHosts(t, config)
			h.startAll("acceptor 1", "acceptor 2", "proposer 1", "proposer 2", "learner 1")
			commandTo(t, h.dir, os.DevNull, append([]string{"bash", "-c", `exec "$@" <<<$'1\n2'`, "bash"}, h.command("client --id 1 --timeout 3600")...)...)
			watcher := commandTo(t, h.dir, filepath.Join(h.dir, "status"), h.command("status --watch --timeout 0.1")...)
			watcher.until("a status", func() bool { return readFile(t, filepath.Join(h.dir, "status")) != "" })
			h.learns("learner 1", "1\n")

			sockets := slices.Collect(strings.Lines(h.run("ss --no-header --numeric --all --udp --tcp")))
			if len(sockets) < 7 {
				t.Errorf("7 processes have only these sockets: %q", sockets)
			}
			for _, socket := range sockets { // protocol, state, two queues, local address, peer
				local, _ := netip.ParseAddrPort(strings.Fields(socket)[4])
				if !local.Addr().IsLoopback() && !local.Addr().IsMulticast() {
					t.Errorf("other hosts reach %s", socket)
				}
			}
		})
	}
}

func TestRolesWithAKeyFindEachOtherByTheRoutes(t *testing.T) {
	key := filepath.Join(t.TempDir(), "paxos.key")
	ok(t, os.WriteFile(key, []byte(testKey), 0o600))
	a, b := twoRoleHosts(t, testConfig)
	a, b = a.with("--key-file", key), b.with("--key-file", key, "--insecure")
	contains(t, a.start("acceptor 1").logs("started: "), `network="interface eth0"`)
	a.start("proposer 1")
	b.startAll("acceptor 2", "learner 1")
	b.submit("1")
	b.learns("learner 1", "1\n")
}

func TestAFirewallLeavesATraceInEachMessageAboutSilence(t *testing.T) {
	needs.Programs(t, "iptables")
	h, _ := twoRoleHosts(t, testConfig)
	h.run("iptables -A OUTPUT -p udp -j DROP")
	proposer, client, once := h.start("proposer 1"), h.client("1"), commandTo(t, h.dir, os.DevNull, h.command("learner 1 --init --follow=false")...)
	client.logs("no acknowledgement")
	client.stop()
	once.wait()
	for _, line := range []string{proposer.logs("[WARN]"), client.logs("no acknowledgement"), client.logs("interrupted"), once.logs("no leader confirmed")} {
		contains(t, line, "interface lo: "+keylessLoopback+"; last send error: ")
		contains(t, line, "operation not permitted")
	}
}

func TestKeylessRolesJoinInsecureOnesOnlyWithInsecure(t *testing.T) {
	first, second := twoRoleHosts(t, testConfig)
	near := first.with("--insecure")
	near.startAll("acceptor 1", "proposer 1", "learner 1")
	apart := first.start("learner 3") // beside them, but on lo

	far := second.with("--insecure")
	contains(t, far.start("acceptor 2").logs("NOT AUTHENTICATED"), "eth0") // each majority has both hosts
	far.start("learner 2")
	near.submit("near")
	far.submit("far")
	near.learns("learner 1", "near\nfar\n")
	far.learns("learner 2", "near\nfar\n")

	contains(t, apart.logs("received no datagrams"), keylessLoopback)
	status := commandTo(t, first.dir, os.DevNull, first.command("status")...)
	if status.wait() != cli.ExitFailed {
		t.Errorf("a keyless status has reached the cluster: %s", status.stderr())
	}
	contains(t, status.logs("no acceptor answers"), keylessLoopback)
	apart.stopCleanly()
	first.learns("learner 3", "")
}
