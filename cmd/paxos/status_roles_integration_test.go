//go:build integration

package main

import (
	"fmt"
	"io"
	"net"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"paxos/cmd/paxos/internal/cli"
	"paxos/internal/lab/local/process"
	"paxos/protocol"
)

// oneLine replaces all white space with single spaces.
func oneLine(text string) string { return strings.Join(strings.Fields(text), " ") }

// statusIs runs status once. It must have the exit code, and its output must match the pattern.
func (r roleCluster) statusIs(wantCode int, pattern string, args ...string) {
	r.t.Helper()
	code, stdout, stderr := call(r.t, "", append([]string{"status", "--config", r.ConfigPath()}, args...)...)
	if code != wantCode || !regexp.MustCompile(pattern).MatchString(oneLine(stdout+stderr)) {
		r.t.Fatalf("exit code %d\n%s%swant exit code %d and %s", code, stdout, stderr, wantCode, pattern)
	}
}

// watchUntil watches the cluster until it has reached a state that matches the pattern. Whether a single
// query finds all that runs depends on its timeout, so package roles tests that in simulated time.
func (r roleCluster) watchUntil(pattern string, args ...string) {
	r.t.Helper()
	want := regexp.MustCompile(pattern)
	separator := "\n\n"
	if slices.Contains(args, "--json") {
		separator = "\n"
	}
	out := filepath.Join(r.t.TempDir(), "status")
	p := programTo(r.t, r.Dir(), out, append([]string{"status", "--config", r.ConfigPath(), "--watch", "--timeout", "0.5"}, args...)...)
	p.until(pattern, func() bool {
		reports := strings.Split(readFile(r.t, out), separator)
		return slices.ContainsFunc(reports, func(report string) bool { return want.MatchString(oneLine(report)) })
	})
	p.stopCleanly()
}

// sealedUnicast returns a cluster with a key, and addresses for one proposer and four acceptors.
func sealedUnicast(t *testing.T) roleCluster {
	r := prepared(t, "")
	free, err := process.ChoosePorts(5, func(port int) (io.Closer, error) { return net.ListenPacket("udp4", fmt.Sprint("127.0.0.1:", port)) })
	ok(t, err)
	config := fmt.Sprintf("cluster status\nkey_file paxos.key\nacceptor_count 3\nproposers 127.0.0.1:%d\nacceptors", free[0])
	for _, port := range free[1:] {
		config += fmt.Sprint(" 127.0.0.1:", port)
	}
	writeFile(t, r.ConfigPath(), config)
	return r
}

func onBothNetworks(t *testing.T, test func(r roleCluster)) {
	t.Run("multicast", func(t *testing.T) { test(prepared(t, "")) })
	t.Run("sealed unicast", func(t *testing.T) { test(sealedUnicast(t)) })
}

func TestStatusShowsWhichRolesAreMissing(t *testing.T) {
	t.Parallel()
	onBothNetworks(t, func(r roleCluster) {
		const silence = "LAG 1 unknown no - - .* leader: none .* no acceptor answers"
		r.statusIs(cli.ExitFailed, silence, "--timeout", "0.2")
		r.start(protocol.RoleAcceptor, 1)
		r.watchUntil("LAG 1 voter yes 0 0 2 voter no - - 3 voter no - - leader: none")
		second := r.start(protocol.RoleAcceptor, 2)
		r.watchUntil("2 voter yes 0 0 .* leader: none")
		r.start(protocol.RoleProposer, 1)
		r.submit("a\n")
		r.watchUntil(`^{"leader":1,"acceptors":\[{"id":1,"role":"voter","applied":[1-9]\d*,"condition":"ok"},.*,{"id":3,"role":"voter","error":"no answer"}\],"changing":false,"may_fail":0,`+
			`"cluster_version":3,"versions":\[{"id":1,"version":3,"too_old":false},{"id":2,"version":3,"too_old":false}\]}$`, "--json")
		r.statusIs(cli.ExitFailed, silence, "--timeout", "0.2", "--cluster", "other")
		r.statusIs(cli.ExitFailed, silence, "--timeout", "0.2", "--key-file", filepath.Join(r.Dir(), "other.key"))
		second.Kill()
		r.watchUntil("1 voter yes [1-9].* leader: none")
	})
}

func TestStatusFindsAnAcceptorThatHasReplacedAllOthers(t *testing.T) {
	t.Parallel()
	onBothNetworks(t, func(r roleCluster) {
		ok(r.t, r.StartAll(1, 0))
		r.changed("add", "4")
		r.watchUntil("4 joining no - - leader: proposer 1 Healthy voters: 3 of 3; 1 more may fail.$")
		_, err := r.Start(protocol.RoleAcceptor, 4, "--join")
		ok(r.t, err)
		r.settled(1, 2, 3, 4)
		for id := 1; id <= 3; id++ {
			r.changed("remove", fmt.Sprint(id), "--force")
			r.Process(protocol.RoleAcceptor, id).Kill()
		}
		r.watchUntil(`LAG 4 voter yes \S+ 0 leader: proposer 1 Healthy voters: 1 of 1; 0 more may fail\.$`)
		r.statusIs(cli.ExitOK, "leader: proposer 1", "--timeout", "180") // no answer is missing
		r.Process(protocol.RoleProposer, 1).Kill()
		r.watchUntil(`LAG 4 voter yes \S+ 0 leader: none`)
	})
}

func TestStatusWatchesRolesUntilItIsStopped(t *testing.T) {
	t.Parallel()
	r := start(t)
	out := filepath.Join(r.Dir(), "status")
	p := programTo(t, r.Dir(), out, "status", "--config", r.ConfigPath(), "--watch")
	p.until("a leader", func() bool { return strings.Contains(readFile(t, out), "leader: proposer 1") })
	r.Process(protocol.RoleProposer, 1).Kill()
	p.until("no leader", func() bool {
		return strings.HasSuffix(readFile(t, out), "leader: none\n\n")
	})
	p.stopCleanly()
}
