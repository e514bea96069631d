package inspect

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"net"
	"path/filepath"
	"strings"
	"testing"

	"paxos/protocol"
)

// storesOf makes the stores 1 to count of three voters. Instance 1 opens a session.
func storesOf(t *testing.T, count int, fill func(id int, m *maker)) (folders []*Folder) {
	for id := 1; id <= count; id++ {
		m := newMakerOf(t, filepath.Join(t.TempDir(), "store"), protocol.NodeID(id), 64<<10, 1, 2, 3)
		m.checkpoint()
		fill(id, m)
		m.close()
		folders = append(folders, open(t, m.dir))
	}
	return folders
}

// brief returns the verdict, the majority, and the indexes in each value.
func brief(t *testing.T, e Explanation, err error) string {
	t.Helper()
	must(t, err)
	text := fmt.Sprint(e.Instance, " ", e.Verdict, " ", e.Majority)
	for _, p := range e.Values {
		text += map[bool]string{true: " decided:", false: " other:"}[p.Decided]
		for _, c := range p.Commands {
			if c.Index == nil {
				text += "-"
			} else {
				text += fmt.Sprint(*c.Index)
			}
		}
	}
	return text
}

func TestAnInstanceIsDecidedOnlyByAMajorityInOneBallot(t *testing.T) {
	higher := protocol.Ballot{Round: 4, Proposer: 1, Incarnation: 1}
	all := storesOf(t, 3, func(id int, m *maker) {
		first, second := m.values(2), m.values(1)
		m.vote(first)
		m.vote(first) // a copy appends nothing
		if id == 1 {
			m.vote(nil)
			m.vote(nil)
		} else {
			m.commit(&protocol.Voted{Vote: protocol.Vote{Ballot: higher, Instance: 4, Value: second}})
		}
		if id == 2 { // the same value as at server 1, but in another ballot
			m.commit(&protocol.Voted{Vote: protocol.Vote{Ballot: higher, Instance: 5}})
		}
	})
	for _, c := range []struct {
		folders  []*Folder
		instance protocol.Instance
		want     string
	}{
		{all, 2, "2 decided [1 2 3] decided:01"},
		{all, 3, "3 decided [1 2 3] decided:--"},
		{all, 4, "4 decided [2 3] other: decided:2"},
		{all[:2], 4, "4 open [] other: other:-"},
		{[]*Folder{all[1], all[1]}, 4, "4 open [] other:-"},
		{all, 5, "5 open [] other:"},
		{all, 6, "6 not reached []"},
	} {
		e, err := Explain(c.folders, c.instance)
		if got := brief(t, e, err); got != c.want {
			t.Errorf("%s, want %s: %s", got, c.want, e.Reason)
		}
	}
	if e, err := ExplainIndex(all, 2); brief(t, e, err) != "4 decided [2 3] other: decided:2" {
		t.Errorf("index 2: %s", brief(t, e, err))
	}
	if _, err := ExplainIndex(all[:2], 2); !errors.Is(err, ErrNoInstance) {
		t.Errorf("an index that is not proven: %v", err)
	}
}

func TestOneStoreShowsTheIndexesBelowItsCheckpoint(t *testing.T) {
	one := storesOf(t, 1, func(_ int, m *maker) {
		m.decide(m.values(2))
		m.decide(m.values(1))
		m.decide(m.values(protocol.SessionWindow)) // so that the session has forgotten the indexes before
		m.checkpoint()
	})
	if e, err := ExplainIndex(one, 2); brief(t, e, err) != "3 decided [] other:2" || !strings.Contains(e.Reason, "checkpoint of server 1") || len(e.Notes) != 1 {
		t.Errorf("%s: %s", brief(t, e, err), e.Reason)
	}
}

func TestAVoteThatWasNotDecidedGetsNoIndex(t *testing.T) {
	one := storesOf(t, 1, func(_ int, m *maker) {
		m.vote(m.values(1))
		m.seq, m.open = 0, nil // it learns another value from a peer
		m.list.Apply(2, m.values(1), new(protocol.Effects))
		m.checkpoint()
	})
	if e, err := Explain(one, 2); brief(t, e, err) != "2 decided [] other:-" {
		t.Errorf("%s", brief(t, e, err))
	}
}

func TestAnInstanceWithoutVotesBelowACheckpointIsCompacted(t *testing.T) {
	one := storesOf(t, 1, func(_ int, m *maker) {
		m.list.Apply(2, m.values(1), new(protocol.Effects))
		m.checkpoint()
	})
	if e, err := Explain(one, 2); brief(t, e, err) != "2 compacted []" {
		t.Errorf("%s", brief(t, e, err))
	}
	if _, err := ExplainIndex(one, 0); !errors.Is(err, ErrNoInstance) || !strings.Contains(err.Error(), "compacted") {
		t.Errorf("its index: %v", err)
	}
}

func TestTheVotersOfAnInstanceFollowTheDecidedChanges(t *testing.T) {
	all := storesOf(t, 2, func(_ int, m *maker) {
		voters := append(m.list.Members().Voters[:3:3], protocol.Member{ID: 4, Address: "d:1"})
		m.vote(protocol.Value(nil).AppendChange(&protocol.Change{Voters: voters, Next: 5}))
		for _, i := range []protocol.Instance{1 + protocol.Alpha, 2 + protocol.Alpha} {
			m.commit(&protocol.Voted{Vote: protocol.Vote{Ballot: testBallot, Instance: i}})
		}
	})
	for i, want := range map[protocol.Instance]Verdict{1 + protocol.Alpha: VerdictDecided, 2 + protocol.Alpha: VerdictOpen} {
		if e, err := Explain(all, i); err != nil || e.Verdict != want {
			t.Errorf("instance %s is %s (%s, %v), want %s", i, e.Verdict, e.Reason, err, want)
		}
	}
}

func TestACopyGetsNoIndexFromACheckpoint(t *testing.T) {
	all := storesOf(t, 2, func(_ int, m *maker) {
		v := m.values(2)
		m.decide(v)
		m.decide(v)
		m.checkpoint()
	})
	if e, err := Explain(all, 3); brief(t, e, err) != "3 decided [1 2] decided:--" {
		t.Errorf("%s", brief(t, e, err))
	}
}

func TestAVoteOfARunningNodeCountsOnlyOnceItIsDurable(t *testing.T) {
	all := storesOf(t, 2, func(_ int, m *maker) { m.vote(m.values(1)) })
	syncing := open(t, all[1].dir)
	conn, process := net.Pipe()
	go func() { _, _ = io.Copy(process, process) }() // confirms that the view is pinned
	syncing.first.host = &pinningProcess{ctx: t.Context(), conn: conn, reader: bufio.NewReader(conn), durable: all[1].State().Saved.Covers}
	defer func() { syncing.first.host, _ = nil, conn.Close() }()
	if e, err := Explain([]*Folder{all[0], syncing}, 2); brief(t, e, err) != "2 open [] other:-" {
		t.Errorf("%s", brief(t, e, err))
	}
}
