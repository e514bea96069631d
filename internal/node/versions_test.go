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

	"paxos/internal/core/control"
	"paxos/internal/node/features"
	"paxos/internal/node/meter"
	"paxos/protocol"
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

// startAs starts the host with a process that reports another version.
func (h *manualHost) startAs(runs control.Version) *manualHost {
	m := h.startWith(asLatest).process.loop.machine
	*m.Features = *features.NewTable(h.peer, control.VersionReport{Runs: runs}, m.List, nil)
	return h
}

func asLatest(*Options, *Env) {}

func (h *manualHost) currentStatus() Status { return h.process.loop.status(h.process.loop.now()) }

func logTo(log *strings.Builder) func(*Options, *Env) {
	return func(o *Options, _ *Env) { o.Log = hclog.New(&hclog.LoggerOptions{Output: log}) }
}

func TestAnAcceptorThatIsTooOldVotesButCannotCatchUp(t *testing.T) {
	w := newManualCluster(t, 1, 3)
	w.quiet = true
	var log strings.Builder
	first := w.host(protocol.RoleAcceptor, 1).startWith(logTo(&log))
	second := w.host(protocol.RoleAcceptor, 2).start()
	old := w.host(protocol.RoleAcceptor, 3).start()
	proposer := w.host(protocol.RoleProposer, 1).start()
	w.until("the proposer leads", proposer.process.Leads)
	w.pass(time.Second)
	old.crash()
	w.client(1, numbered("missed", 3))
	w.until("the values are decided", func() bool { return first.process.List().Length() == 3 })
	w.pass(time.Second)

	old.startAs(control.OldestVersion - 1)
	w.pass(30 * time.Second)
	if length := old.process.List().Length(); length != 0 {
		t.Errorf("it has caught up to %d values", length)
	}
	if st := first.currentStatus(); st.ClusterVersion != 3 || st.Versions[2] != (meter.MemberVersion{ID: 3, Version: 2, TooOld: true}) {
		t.Errorf("cluster version %d, members %+v", st.ClusterVersion, st.Versions)
	}
	if strings.Count(log.String(), `0.3 or earlier: role=acceptor id=3 remedy="`+control.VersionRemedy) != 1 {
		t.Errorf("want one error:\n%s", &log)
	}

	second.crash()
	w.client(2, numbered("needs its vote", 1))
	w.until("the value is decided", func() bool { return first.process.List().Length() == 4 })

	old.startWith(asLatest)
	w.until("it has caught up after its upgrade", func() bool { return old.process.List().Length() == 4 })
	if versions := first.currentStatus().Versions; versions[2].TooOld {
		t.Errorf("members %+v", versions)
	}
}

func TestAProposerThatIsTooOldDoesNotLead(t *testing.T) {
	w := newManualCluster(t, 1, 1)
	w.quiet = true
	var log strings.Builder
	w.host(protocol.RoleAcceptor, 1).startWith(logTo(&log))
	old := w.host(protocol.RoleProposer, 7).startAs(control.OldestVersion - 1)
	w.pass(5 * time.Second) // it may win the election that began before its report
	old.startAs(control.OldestVersion - 1)
	if w.pass(5 * time.Second); old.process.Leads() || !strings.Contains(log.String(), "0.3 or earlier: role=proposer id=7") {
		t.Errorf("it leads: %v; the log:\n%s", old.process.Leads(), &log)
	}
	w.until("it leads after its upgrade", old.startWith(asLatest).process.Leads)
}

func TestAServerThatIsTooOldGetsNoVote(t *testing.T) {
	w := newManualCluster(t, 1, 3)
	leader, _ := w.led(3)
	must(t, w.await(leader.process.AddMember("server4:1")))
	joiner := w.host(protocol.RoleServer, 4).startAs(control.OldestVersion - 1)
	votes := func() bool { return protocol.HasMember(leader.process.Members().Voters, 4) }
	if w.pass(10 * time.Second); votes() {
		t.Fatal("it votes")
	}
	joiner.startWith(asLatest)
	w.until("the upgraded server votes", votes)
}

func TestAServerWithAStateMachineGetsNoVoteInATrimmedList(t *testing.T) {
	w := newManualCluster(t, 1, 3)
	leader, _ := w.led(3)
	must(t, w.await(leader.process.TrimList(1)))
	must(t, w.await(leader.process.AddMember("server4:1")))
	m := w.host(protocol.RoleServer, 4).start().process.loop.machine
	*m.Features = *features.NewTable(m.Self.Peer, control.VersionReport{Runs: control.LatestVersion, Machine: true}, m.List, nil)
	if w.pass(10 * time.Second); protocol.HasMember(leader.process.Members().Voters, 4) || m.List.Applied() == 0 {
		t.Errorf("the voters are %v, and it has applied %s", leader.process.Members().Voters, m.List.Applied())
	}
}

func TestAFounderThatHasNeverRunHoldsUpTrimsAndBatchesButNoNotes(t *testing.T) {
	w := newManualCluster(t, 1, 3)
	w.quiet = true
	p := w.host(protocol.RoleServer, 1).start().process
	w.host(protocol.RoleServer, 2).start()
	must(t, w.await(p.Append(payloads("a", "b"))))
	must(t, w.await(p.EnableNotes()))
	for i, c := range []*Call{p.AppendAtomic(Atomic{}, payloads("c")), p.TrimList(1), p.SetRetention(protocol.Retention{MaxEntries: 1})} {
		if err := w.await(c); !errors.Is(err, ErrUnsupported) || !strings.Contains(err.Error(), "member 3 (server3:1) has never reported") {
			t.Errorf("request %d: %v", i, err)
		}
	}
	if st := w.hosts[0].currentStatus(); st.ClusterVersion != 3 || !slices.Equal(st.Versions, []meter.MemberVersion{{ID: 1, Version: 3}, {ID: 2, Version: 3}}) {
		t.Errorf("cluster version %d, members %+v", st.ClusterVersion, st.Versions)
	}
	w.host(protocol.RoleServer, 3).start()
	must(t, w.await(p.TrimList(1)))
}

func TestANewServerReplaysOnlyAListThatHasHadNothingButAppends(t *testing.T) {
	for name, c := range map[string]struct {
		use     func(*Process) *Call
		replays bool
	}{
		"an append": {use: func(p *Process) *Call { return p.Append(payloads("a")) }, replays: true},
		"a trim":    {use: func(p *Process) *Call { return p.TrimList(1) }},
		"a batch":   {use: func(p *Process) *Call { return p.AppendAtomic(Atomic{}, payloads("a", "b")) }},
		"a note":    {use: (*Process).EnableNotes},
	} {
		w := newManualCluster(t, 1, 3)
		leader, _ := w.led(3)
		must(t, w.await(c.use(leader.process)))
		must(t, w.await(leader.process.AddMember("server4:1")))
		joiner := w.host(protocol.RoleServer, 4).start()
		w.until("it votes", func() bool { return protocol.HasMember(leader.process.Members().Voters, 4) })
		if installed := joiner.process.loop.meter.Installed; (installed == 0) != c.replays {
			t.Errorf("after %s, it has installed %d checkpoints", name, installed)
		}
	}
}
