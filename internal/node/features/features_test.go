package features

import (
	"errors"
	"maps"
	"slices"
	"strings"
	"testing"

	"paxos/internal/core/control"
	"paxos/list"
	"paxos/protocol"
)

var (
	members = []protocol.Member{{ID: 1}, {ID: 2}, {ID: 3, Address: "n3:5000"}}
	latest  = control.VersionReport{Runs: control.LatestVersion}
	old     = control.VersionReport{Runs: 1}
	machine = control.VersionReport{Runs: control.LatestVersion, Machine: true}
)

func server(id protocol.NodeID) protocol.Peer {
	return protocol.Peer{Role: protocol.RoleServer, ID: id}
}

func emptyList() *list.State { return list.New(list.Options{Members: list.FirstMembers(members)}) }

func TestAMemberCountsWithItsOwnAnswerOrElseTheLowestMemory(t *testing.T) {
	type answers = []control.VersionReports // of the members 1, 2 and 3
	for name, c := range map[string]struct {
		answers answers
		want    string
	}{
		"all answer":                       {answers: answers{{1: latest, 3: old}, {2: latest}, {3: latest}}},
		"one is old":                       {answers: answers{{1: latest, 3: latest}, {2: latest}, {3: old}}, want: "policies: upgrade member 3 (n3:5000)"},
		"one is remembered":                {answers: answers{{1: latest}, {2: latest, 3: latest}}},
		"one is remembered with version 2": {answers: answers{{1: latest, 3: {Runs: 2}}, {2: latest}}},
		"one was downgraded":               {answers: answers{{1: latest, 3: old}, {2: latest, 3: latest}}, want: "upgrade member 3"},
		"one has never been seen":          {answers: answers{{1: latest}, {2: latest}}, want: "member 3 (n3:5000) has never reported"},
		"one has a machine":                {answers: answers{{1: latest, 3: latest}, {2: machine}}, want: "member 2 has a state machine"},
	} {
		check := NewCheck(control.FeatureRetention)
		for i, answer := range c.answers {
			check.Add(protocol.NodeID(i+1), answer)
		}
		if err := check.Result(members); (err == nil) != (c.want == "") || err != nil && (!errors.Is(err, ErrUnsupported) || !strings.Contains(err.Error(), c.want)) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestATableAsksUntilEachMemberHasAVersionThatIsSupported(t *testing.T) {
	table := NewTable(server(1), latest, emptyList(), control.EncodeReports(control.VersionReports{2: latest, 9: latest}))
	now := protocol.Time(0)
	wantQuestions := func(want int) {
		t.Helper()
		var out protocol.Output
		now = now.Add(longestPause)
		if table.Ask(now, &out); len(out.Now) != want {
			t.Errorf("%d questions, want %d", len(out.Now), want)
		}
	}
	wantQuestions(2)
	table.Hear(server(2), latest)
	table.Hear(server(3), old)
	wantQuestions(1)
	if saved := control.DecodeReports(table.TakeUnsaved()); !maps.Equal(saved, control.VersionReports{1: latest, 2: latest, 3: old}) || table.TakeUnsaved() != nil {
		t.Errorf("saved %v", saved)
	}
	table.Hear(server(3), machine)
	wantQuestions(0)
	if answer := control.Decode(1, table.Answer()).(control.VersionAnswer); answer.Reports[3] != machine {
		t.Errorf("answer: %+v", answer)
	}
	table.Disconnected(3)
	wantQuestions(1)
}

func TestAReportCountsOnceItsSenderIsAMember(t *testing.T) {
	l := list.New(list.Options{Members: list.FirstMembers(members[:2])})
	table := NewTable(server(1), latest, l, nil)
	if table.Hear(server(3), machine); len(table.Reports()) != 1 {
		t.Errorf("before: %v", table.Reports())
	}
	l.Refound(list.FirstMembers(members))
	if table.Ask(0, new(protocol.Output)); table.Reports()[3] != machine {
		t.Errorf("afterwards: %v", table.Reports())
	}
}

func TestOnlyACurrentReportRefusesAProcess(t *testing.T) {
	table := NewTable(server(1), latest, emptyList(), control.EncodeReports(control.VersionReports{2: old}))
	want := func(p protocol.Peer, admitted, asked bool, why string) {
		t.Helper()
		var out protocol.Output
		if got := table.Admits(p, &out); got != admitted || (len(out.Now) > 0) != asked {
			t.Errorf("%s: admitted: %v, %d questions", why, got, len(out.Now))
		}
	}
	want(server(2), true, true, "a saved report")
	want(server(3), true, true, "no report")
	table.Hear(server(2), old)
	table.Hear(server(2), old)
	want(server(2), false, true, "a current report")
	table.Disconnected(2)
	want(server(2), true, true, "a report of an earlier connection")
	table.Hear(server(2), latest)
	want(server(2), true, false, "an upgrade")

	learner := protocol.Peer{Role: protocol.RoleLearner, ID: 2}
	table.Hear(learner, old) // as a learner of release 0.7 answers
	want(learner, true, false, "a learner")
	if refused := table.TakeRefused(); !slices.Equal(refused, []protocol.Peer{server(2)}) || table.TakeRefused() != nil {
		t.Errorf("refused %v", refused)
	}
}

func TestAServerMayHaveAMachineUntilItsPresentConnectionDeniesThat(t *testing.T) {
	table := NewTable(server(1), latest, emptyList(), control.EncodeReports(control.VersionReports{2: latest}))
	want := func(may bool, why string) {
		t.Helper()
		if table.MayHaveMachine(server(2)) != may {
			t.Errorf("after %s, want %v", why, may)
		}
	}
	want(true, "a saved report")
	table.Hear(server(2), machine)
	want(true, "a report with a machine")
	table.Hear(server(2), latest)
	want(false, "a report without one")
	table.Disconnected(2)
	want(true, "the end of the connection")
	if table.MayHaveMachine(server(1)) || table.MayHaveMachine(protocol.Peer{Role: protocol.RoleAcceptor, ID: 2}) {
		t.Error("the process itself, or an acceptor, would never get to change the members")
	}
}

func TestATableIsBounded(t *testing.T) {
	table := NewTable(server(1), latest, emptyList(), nil)
	for id := range protocol.NodeID(3 * maxCurrent) {
		if table.Hear(protocol.Peer{Role: protocol.RoleProposer, ID: id}, latest); len(table.current) > maxCurrent {
			t.Fatalf("%d reports", len(table.current))
		}
	}
}
