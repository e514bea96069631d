// These tests run in one goroutine: see manualCluster.

//go:build !race

package node

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"

	"paxos/protocol"
	"paxos/storage"
)

// startWith starts the host with other options. If it runs, it is stopped first.
func (h *manualHost) startWith(tune func(*Options, *Env)) *manualHost {
	if h.process != nil {
		must(h.w.t, h.process.Stop())
	}
	h.tune = tune
	h.startAfresh()
	return h
}

func asVersion(n int) func(*Options, *Env) { return func(_ *Options, env *Env) { env.Version = n } }
func heldAt(n int) func(*Options, *Env)    { return func(o *Options, _ *Env) { o.HoldVersion = n } }
func asLatest(*Options, *Env)              {}

func (h *manualHost) currentStatus() Status { return h.process.loop.status(h.process.loop.now()) }

func TestOneHoldKeepsTheWayBackOpen(t *testing.T) {
	w := newManualCluster(t, 1, 3)
	w.quiet = true
	first := w.host(protocol.RoleServer, 1).start()
	w.host(protocol.RoleServer, 2).start()
	holder := w.host(protocol.RoleServer, 3).startWith(heldAt(1))
	must(t, w.await(first.process.Append(payloads("a", "b"))))
	refused := func() {
		t.Helper()
		p := first.process
		for i, c := range []*Call{
			p.AppendAtomic(Atomic{IfLength: new(uint64(99))}, payloads("c")),
			p.TrimList(1),
			p.SetRetention(protocol.Retention{MaxEntries: 1}),
			p.RequireFeatures(),
		} {
			if err := w.await(c); !errors.Is(err, ErrUnsupported) || !strings.Contains(err.Error(), "restart member 3 (server3:1) without --hold-version") {
				t.Errorf("request %d: %v", i, err)
			}
		}
	}
	refused()
	holder.crash()
	refused()
	want := []MemberVersion{{ID: 1, Version: 3}, {ID: 2, Version: 3}, {ID: 3, Version: 3, Hold: 1}}
	if st := first.currentStatus(); st.ClusterVersion != 1 || !slices.Equal(st.Versions, want) {
		t.Errorf("cluster version %d, members %+v", st.ClusterVersion, st.Versions)
	}

	for _, tune := range []func(*Options, *Env){asVersion(1), asLatest} {
		for _, h := range slices.Backward(w.hosts) {
			must(t, w.await(h.startWith(tune).process.Append(payloads("d"))))
		}
	}
	must(t, w.await(first.process.TrimList(1)))
	must(t, first.process.Stop())
	first.tune = asVersion(1)
	if err := first.open(); !errors.Is(err, storage.ErrForeign) {
		t.Errorf("version 1 opens a trimmed list: %v", err)
	}
}

func TestAHoldPermitsTheFeaturesOfItsVersion(t *testing.T) {
	w := newManualCluster(t, 1, 1)
	h := w.host(protocol.RoleServer, 1).startWith(heldAt(2))
	must(t, w.await(h.process.AppendAtomic(Atomic{}, payloads("a"))))

	var log strings.Builder
	h.startWith(func(o *Options, _ *Env) {
		o.HoldVersion = 1
		o.Log = hclog.New(&hclog.LoggerOptions{Output: &log})
	})
	if !strings.Contains(log.String(), "already past the version of the hold: hold=1 cluster_version=2") {
		t.Errorf("a hold that comes too late is not reported:\n%s", &log)
	}
}

func TestAnAcceptorHoldsTheRoles(t *testing.T) {
	w := newManualCluster(t, 1, 1)
	w.host(protocol.RoleAcceptor, 1).startWith(heldAt(1))
	w.host(protocol.RoleProposer, 1).start()
	observer := w.host(protocol.RoleLearner, 99).startWith(func(o *Options, _ *Env) { o.observes = true })
	if err := w.await(observer.process.SetRetention(protocol.Retention{MaxEntries: 5})); !errors.Is(err, ErrUnsupported) {
		t.Errorf("a policy: %v", err)
	}
}

func TestAnUnknownVersionIsRefused(t *testing.T) {
	for _, tune := range []func(*Options, *Env){heldAt(-1), heldAt(99), asVersion(99)} {
		h := newManualCluster(t, 1, 1).host(protocol.RoleServer, 1)
		h.tune = tune
		if err := h.open(); err == nil || !strings.Contains(err.Error(), "unknown version") {
			t.Errorf("open: %v", err)
		}
	}
}

func TestAMemberThatIsTooOldIsNamed(t *testing.T) {
	w := newManualCluster(t, 1, 3)
	w.quiet = true
	var log strings.Builder
	first := w.host(protocol.RoleServer, 1).startWith(func(o *Options, _ *Env) { o.Log = hclog.New(&hclog.LoggerOptions{Output: &log}) })
	w.host(protocol.RoleServer, 2).start()
	old := w.host(protocol.RoleServer, 3).start()
	w.pass(3 * time.Second)
	old.crash()
	must(t, w.await(first.process.AppendAtomic(Atomic{}, payloads("a"))))
	old.startWith(asVersion(1))
	w.pass(30 * time.Second)
	if st := first.currentStatus(); st.ClusterVersion != 2 || st.Versions[2] != (MemberVersion{ID: 3, Version: 1, TooOld: true}) {
		t.Errorf("cluster version %d, members %+v", st.ClusterVersion, st.Versions)
	}
	if strings.Count(log.String(), "cannot catch up: member=3 version=1 cluster_version=2") != 1 {
		t.Errorf("want one warning:\n%s", &log)
	}
	old.startWith(asVersion(2))
	w.until("it has caught up", func() bool { return old.process.List().Length() == 1 && !first.currentStatus().Versions[2].TooOld })
}

// Version 1 would take the trim from a Promise, get it chosen, and skip it.
func TestAnOpenVoteCountsForTheVersionOfTheCluster(t *testing.T) {
	w := newManualCluster(t, 1, 3)
	w.quiet = true
	leader, _ := w.led(3)
	leader.process.SetRetention(protocol.Retention{MaxEntries: 1})
	w.until("the policy is proposed", func() bool { return len(leader.process.loop.machine.Acceptor.VotesAbove(leader.process.Applied())) > 0 })
	others := slices.DeleteFunc(slices.Clone(w.hosts), func(h *manualHost) bool { return h == leader })
	for _, h := range others {
		h.crash()
	}
	w.pass(2 * time.Second)
	if st := leader.currentStatus(); st.ClusterVersion != 2 {
		t.Errorf("cluster version %d", st.ClusterVersion)
	}
	m := leader.process.loop.machine
	ballot := protocol.Ballot{Round: 1000, Proposer: others[0].peer.ID, Incarnation: 1}
	m.Disconnected(w.now, ballot.Proposer) // it may come back with any version
	m.Step(w.now, protocol.Sender{Peer: others[0].peer, Store: m.Pins.Store(ballot.Proposer)}, &protocol.Prepare{Ballot: ballot, From: 1})
	if m.Promised() == ballot {
		t.Error("a candidate of an unknown version gets the vote")
	}
}

func TestAWitnessThatWentBackToVersion1StillHelpsToElect(t *testing.T) {
	w := newManualCluster(t, 1, 1)
	w.quiet = true
	server := w.servers(1)[0]
	must(t, w.await(server.process.AddMemberAs("witness:1", protocol.KindWitness)))
	witnessOf := func(version int) func(*Options, *Env) {
		return func(o *Options, env *Env) {
			o.Witness = true
			env.Version = version
		}
	}
	witness := w.host(protocol.RoleServer, 2).startWith(witnessOf(3))
	w.until("the witness votes", func() bool { return len(server.process.Members().Voters) == 2 })
	w.pass(2 * time.Second)
	witness.startWith(witnessOf(1))
	must(t, w.await(server.startWith(asLatest).process.Append(payloads("a"))))
	if versions := server.currentStatus().Versions; versions[1].Version != 1 {
		t.Errorf("versions %+v", versions)
	}
}
