// These tests run in one goroutine: see manualCluster.

//go:build !race

package node

import (
	"bytes"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"

	"paxos/protocol"
)

// slowConditions are disks and links that take longer than the default timeouts.
var slowConditions = map[string]struct{ sync, far time.Duration }{
	"700 ms for a sync":   {sync: 700 * time.Millisecond},
	"2 s for a sync":      {sync: 2 * time.Second},
	"4 s for a sync":      {sync: 4 * time.Second},
	"2 s of round trip":   {far: time.Second},
	"2 s of each of them": {sync: 2 * time.Second, far: time.Second},
}

// slowServers starts three servers that hand over when they hang, and appends a value.
func slowServers(t *testing.T, seed uint64, sync, far time.Duration, log hclog.Logger) *manualCluster {
	w := newManualCluster(t, seed, 3)
	w.quiet, w.sync, w.far = true, sync, far
	for id := range protocol.NodeID(3) {
		h := w.host(protocol.RoleServer, id+1)
		h.tune = func(o *Options, _ *Env) { o.HandOver, o.Log = true, log }
		h.start()
	}
	w.appendAll([]string{"first"})
	return w
}

func TestSlowServersElectALeaderAndKeepIt(t *testing.T) {
	for name, c := range slowConditions {
		t.Run(name, func(t *testing.T) {
			for seed := range uint64(2) {
				w := slowServers(t, seed, c.sync, c.far, hclog.NewNullLogger())
				t.Logf("the first value took %v", time.Duration(w.now))
				leader, follower := leaders(w.hosts)
				before := candidacies(w.hosts)
				w.appendAll(numbered("v", 4))
				read := follower.process.Read()
				w.until("a read is answered", read.Done)
				must(t, read.Err())
				w.expectNoElection(leader, before)

				leader.crash()
				began := w.now
				w.appendAll([]string{"after"})
				t.Logf("the fail-over took %v", w.now.Sub(began))
			}
		})
	}
}

func TestSlowRolesElectALeaderAndKeepIt(t *testing.T) {
	for name, c := range slowConditions {
		t.Run(name, func(t *testing.T) {
			w := newManualCluster(t, 1, 3)
			w.quiet, w.sync, w.far = true, c.sync, c.far
			for id := range protocol.NodeID(3) {
				w.host(protocol.RoleAcceptor, id+1).start()
			}
			proposers := []*manualHost{w.host(protocol.RoleProposer, 1).start(), w.host(protocol.RoleProposer, 2).start()}
			first := w.client(1, []string{"first"})
			w.until("a value is acknowledged", func() bool { return first.core.Acked() == 1 })
			before := candidacies(proposers)
			second := w.client(2, []string{"second"})
			w.until("another value is acknowledged", func() bool { return second.core.Acked() == 1 })
			if after := candidacies(proposers); after != before {
				t.Errorf("%d new ballots", after-before)
			}
		})
	}
}

// The leader's patience follows its measurements, so it does not outlast the slowness.
func TestALeaderThatIsCutOffStepsDownSoonOnceTheLinksAreFastAgain(t *testing.T) {
	w := slowServers(t, 1, 0, time.Second, hclog.NewNullLogger())
	w.far = 0
	w.pass(5 * time.Second)
	leader, _ := leaders(w.hosts)
	for _, h := range w.hosts {
		if h != leader {
			h.crash()
		}
	}
	w.pass(time.Second)
	if leader.process.Leads() {
		t.Error("it still leads")
	}
}

func TestAVoterIsRemovedOverSlowLinks(t *testing.T) {
	w := slowServers(t, 1, 0, 1100*time.Millisecond, hclog.NewNullLogger())
	leader, follower := leaders(w.hosts)
	removal := leader.process.RemoveMember(follower.peer.ID)
	w.until("the removal is answered", removal.Done)
	must(t, removal.Err())
}

func TestRepeatedFailedElectionsAreLogged(t *testing.T) {
	for sync, want := range map[time.Duration]bool{0: false, 2 * time.Second: true} {
		var log bytes.Buffer
		slowServers(t, 1, sync, 0, hclog.New(&hclog.LoggerOptions{Output: &log})).pass(2 * statusEvery)
		if got := strings.Contains(log.String(), "no leader after repeated elections"); got != want {
			t.Errorf("%v for a sync: warned: %t, want %t", sync, got, want)
		}
	}
}
