package main

import (
	"fmt"
	"io"
	"net"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"paxos/cmd/paxos/internal/cli"
	"paxos/internal/local/ports"
	"paxos/protocol"
)

// waitStatus repeats status until it has the exit code, and its output matches
// the pattern. All white space in the output counts as one space.
func (r roleCluster) waitStatus(wantCode int, pattern string, args ...string) {
	r.t.Helper()
	want := regexp.MustCompile(pattern)
	var last string
	for timeout := 0.2; timeout < 30; timeout *= 2 { // a busy machine answers late
		code, stdout, stderr := call(r.t, "", append([]string{"status", "--config", r.ConfigPath(), "--timeout", fmt.Sprint(timeout)}, args...)...)
		if code == wantCode && want.MatchString(strings.Join(strings.Fields(stdout+stderr), " ")) {
			return
		}
		last = fmt.Sprintf("exit code %d\n%s%s", code, stdout, stderr)
	}
	r.t.Fatalf("%swant exit code %d and %s", last, wantCode, pattern)
}

// sealedUnicast returns a cluster with a key, and addresses for one proposer and four acceptors.
func sealedUnicast(t *testing.T) roleCluster {
	r := prepared(t, "")
	free, err := ports.Choose(5, func(port int) (io.Closer, error) { return net.ListenPacket("udp4", fmt.Sprint("127.0.0.1:", port)) })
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
		const silence = "VERSION 1 unknown no - - .* leader: none .* no acceptor answers"
		r.waitStatus(cli.ExitFailed, silence)
		r.start(protocol.RoleAcceptor, 1)
		r.waitStatus(cli.ExitFailed, "VERSION 1 voter yes 0 0 3 2 voter no - - - 3 voter no - - - leader: none .* no majority")
		second := r.start(protocol.RoleAcceptor, 2)
		r.waitStatus(cli.ExitFailed, "2 voter yes 0 0 .* start a proposer")
		r.start(protocol.RoleProposer, 1)
		r.submit("a\n")
		r.waitStatus(cli.ExitOK, `^{"leader":1,"acceptors":\[{"id":1,"role":"voter","applied":[1-9]\d*},.*,{"id":3,"role":"voter","error":"no answer"}\],"changing":false,`+
			`"cluster_version":1,"versions":\[{"id":1,"version":3,"too_old":false},{"id":2,"version":3,"too_old":false}\]}$`, "--json")
		r.waitStatus(cli.ExitFailed, silence, "--cluster", "other")
		r.waitStatus(cli.ExitFailed, silence, "--key-file", filepath.Join(r.Dir(), "other.key"))
		second.Kill()
		r.waitStatus(cli.ExitFailed, "1 voter yes [1-9].* leader: none .* no majority")
	})
}

func TestStatusFindsAnAcceptorThatHasReplacedAllOthers(t *testing.T) {
	t.Parallel()
	onBothNetworks(t, func(r roleCluster) {
		ok(r.t, r.StartAll(1, 0))
		r.changed("add", "4")
		r.waitStatus(cli.ExitOK, "4 joining no - - - leader: proposer 1 Cluster version: 1 [^.]*.$")
		_, err := r.Start(protocol.RoleAcceptor, 4, "--join")
		ok(r.t, err)
		r.settled(1, 2, 3, 4)
		for id := 1; id <= 3; id++ {
			r.changed("remove", fmt.Sprint(id), "--force")
			r.Process(protocol.RoleAcceptor, id).Kill()
		}
		r.waitStatus(cli.ExitOK, `VERSION 4 voter yes \S+ 0 3 leader: proposer 1 Cluster version: 1 [^.]*\.$`)
		r.Process(protocol.RoleProposer, 1).Kill()
		r.waitStatus(cli.ExitFailed, `VERSION 4 voter yes \S+ 0 3 leader: none .* start a proposer`)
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
		return strings.HasSuffix(readFile(t, out), "leader: none\nCluster version: 1 (the lowest that a member can run).\n\n")
	})
	p.stopCleanly()
}

func TestStatusTakesOneKindOfCluster(t *testing.T) {
	for args, want := range map[string]string{
		"status":                        "name one cluster",
		"status servers --config c":     "name one cluster",
		"status servers --key-file k":   "--key-file is only for the multicast roles",
		"status --config c --tls":       "--tls is only for list servers",
		"status --config c --timeout 0": "--timeout 0",
	} {
		failsWith(t, cli.ExitUsage, strings.Fields(args), want)
	}
}
