package features

import (
	"errors"
	"maps"
	"strings"
	"testing"
	"time"

	"paxos/internal/core/control"
	"paxos/internal/core/version"
	"paxos/list"
	"paxos/protocol"
)

var (
	members = []protocol.Member{{ID: 1}, {ID: 2}, {ID: 3, Address: "n3:5000"}}
	latest  = version.Report{Runs: version.Latest}
	old     = version.Report{Runs: version.V1}
	held    = version.Report{Runs: version.Latest, Hold: version.V1}
	machine = version.Report{Runs: version.V2, Machine: true}
)

func server(id protocol.NodeID) protocol.Peer {
	return protocol.Peer{Role: protocol.RoleServer, ID: id}
}

func emptyList() *list.State { return list.New(list.Options{Members: list.FirstMembers(members)}) }

func withPolicy(l *list.State) *list.State {
	l.Apply(1, protocol.Value{}.AppendRetain(&protocol.Retain{Epoch: 1, Policy: &protocol.Retention{MaxEntries: 1}}), new(protocol.Effects))
	return l
}

func TestAMemberCountsWithItsOwnAnswerOrElseTheLowestMemory(t *testing.T) {
	type answers = []version.Reports // of the members 1, 2 and 3
	for name, c := range map[string]struct {
		answers answers
		want    string
	}{
		"all answer":              {answers: answers{{1: latest, 3: old}, {2: latest}, {3: latest}}},
		"one is old":              {answers: answers{{1: latest, 3: latest}, {2: latest}, {3: old}}, want: "need version 2: upgrade member 3 (n3:5000)"},
		"one is remembered":       {answers: answers{{1: latest}, {2: latest, 3: latest}}},
		"one was downgraded":      {answers: answers{{1: latest, 3: old}, {2: latest, 3: latest}}, want: "upgrade member 3"},
		"one has never been seen": {answers: answers{{1: latest}, {2: latest}}, want: "member 3 (n3:5000) has never reported"},
		"two hold":                {answers: answers{{1: held, 3: latest}, {2: latest, 3: held}}, want: "restart member 1, member 3 (n3:5000) without --hold-version"},
		"one has a machine":       {answers: answers{{1: latest, 3: latest}, {2: machine}}, want: "member 2 has a state machine"},
	} {
		check := NewCheck(version.Retention)
		for i, answer := range c.answers {
			check.Add(protocol.NodeID(i+1), answer)
		}
		if err := check.Result(members); (err == nil) != (c.want == "") || err != nil && (!errors.Is(err, ErrUnsupported) || !strings.Contains(err.Error(), c.want)) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestATableNoticesADowngrade(t *testing.T) {
	table := NewTable(server(1), latest, emptyList(), control.EncodeReports(version.Reports{2: latest, 9: latest}))
	table.Hear(1, server(3), latest)
	if answer := control.Decode(1, table.Answer()).(control.VersionAnswer); answer.Reports[3] != latest {
		t.Fatalf("answer: %+v", answer)
	}
	for i, after := range []time.Duration{time.Second, longestPause} {
		var out protocol.Output
		if table.Ask(protocol.Time(after), &out); len(out.Now) != i+1 {
			t.Errorf("after %v: %d questions, want %d", after, len(out.Now), i+1)
		}
	}
	table.Hear(2, server(3), old)
	if saved := control.DecodeReports(table.TakeUnsaved()); !maps.Equal(saved, version.Reports{1: latest, 2: latest, 3: old}) || table.TakeUnsaved() != nil {
		t.Errorf("saved %v", saved)
	}
}

func TestAnAcceptorIsAskedAgainOnceAVersionIsRequired(t *testing.T) {
	other := protocol.Peer{Role: protocol.RoleAcceptor, ID: 2}
	table := NewTable(protocol.Peer{Role: protocol.RoleAcceptor, ID: 1}, latest, withPolicy(emptyList()), nil)
	for _, want := range []bool{false, true} { // its first report may be from before a downgrade
		table.Hear(1, other, latest)
		if got := table.Admits(other, ClusterVersion(table.list), new(protocol.Output)); got != want {
			t.Errorf("admitted: %v, want %v", got, want)
		}
	}
}

func TestAMemberIsAdmittedByWhatItRunsNotByWhatItPermits(t *testing.T) {
	table := NewTable(server(1), latest, withPolicy(emptyList()), nil)
	for r, want := range map[version.Report]bool{old: false, held: true, machine: true} {
		table.Hear(1, server(2), r)
		if got := table.Admits(server(2), ClusterVersion(table.list), new(protocol.Output)); got != want {
			t.Errorf("%+v is admitted: %v", r, got)
		}
	}
}

func TestAHoldIsNeverBelowTheVersionOfTheCluster(t *testing.T) {
	if own := NewTable(server(1), held, withPolicy(emptyList()), nil).Own(); own.Hold != version.V2 {
		t.Errorf("report %+v", own)
	}
}
