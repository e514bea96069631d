package list

import (
	"bytes"
	"testing"

	"paxos/protocol"
)

// partOf returns count commands of a batch, from first on.
func partOf(b protocol.Batch, id protocol.SessionID, first protocol.Seq, count int) protocol.Run {
	r := runOf(id, first, count)
	r.Batch = b
	return r
}

func withSessions() *State {
	s := New(Options{})
	apply(s, nonceOf(1), nonceOf(2))
	return s
}

func wantLength(t *testing.T, s *State, want uint64) {
	t.Helper()
	if view := s.View(); s.Length() != want || view.Length() != want {
		t.Fatalf("length %d, in a view %d; want %d", s.Length(), view.Length(), want)
	}
}

// again returns what a restart makes of a state.
func again(t *testing.T, s *State) *State {
	t.Helper()
	head := s.AppendHead(nil)
	r := restored(t, head, Options{})
	if !bytes.Equal(r.AppendHead(nil), head) {
		t.Fatal("the restored state has another head")
	}
	return r
}

func TestABatchAppearsWithItsLastPartAlsoAfterARestart(t *testing.T) {
	s, b := withSessions(), protocol.Batch{First: 1, Count: 5}
	apply(s, partOf(b, 1, 1, 2))
	apply(s)
	apply(s, nonceOf(3), partOf(b, 1, 3, 2))
	wantLength(t, s, 0)
	s = again(t, s)
	if e := apply(s, partOf(b, 1, 5, 1)); len(e.Advanced) != 1 || e.Advanced[0].Through != 5 {
		t.Errorf("effects %+v", e)
	}
	plain := withSessions()
	apply(plain, runOf(1, 1, 5))
	got, err := contents(s, 0, nil)
	want, _ := contents(plain, 0, nil)
	if err != nil || len(got) != 5 || [5]string(got) != [5]string(want) {
		t.Errorf("the list is %q, %v; want %q", got, err, want)
	}
}

func TestABatchThatIsCutShortLeavesNothingAndCanBeSentAgain(t *testing.T) {
	b := protocol.Batch{First: 1, Count: 3}
	for name, between := range map[string]protocol.Run{
		"another session":     runOf(2, 1, 1),
		"an unknown session":  runOf(9, 1, 1),
		"another batch":       partOf(protocol.Batch{First: 1, Count: 2}, 2, 1, 1),
		"a part out of order": partOf(b, 1, 3, 1),
	} {
		t.Run(name, func(t *testing.T) {
			s := withSessions()
			apply(s, partOf(b, 1, 1, 1))
			apply(s, between)
			before := s.Length()
			if e := apply(s, partOf(b, 1, 2, 2)); len(e.Skipped) != 1 || len(e.Advanced) != 0 {
				t.Errorf("effects %+v", e)
			}
			wantLength(t, s, before)
			apply(s, partOf(b, 1, 1, 2), partOf(b, 1, 3, 1))
			apply(s, partOf(b, 1, 1, 3)) // a copy
			wantLength(t, s, before+3)
		})
	}
}

func TestOneRivalWinsAndBothKeepTheirAnswers(t *testing.T) {
	s := withSessions()
	apply(s, runOf(2, 1, 1))
	winner := partOf(protocol.Batch{First: 1, Count: 2, Conditional: true, Length: 1}, 1, 1, 2)
	loser := partOf(protocol.Batch{First: 2, Count: 2, Conditional: true, Length: 1}, 2, 2, 2)
	early := partOf(protocol.Batch{First: 4, Count: 1, Conditional: true, Length: 4}, 2, 4, 1)
	apply(s, winner, loser, early)
	apply(s, runOf(2, 5, 1))
	apply(s, early) // a retry at the length that it wanted
	apply(s, &protocol.Retain{Before: 4})
	s = again(t, s)
	wantLength(t, s, 4)
	if index, ok := s.Result(1, 2); !ok || index != 2 {
		t.Errorf("the winner's last index: %d, %v", index, ok)
	}
	for seq, want := range map[protocol.Seq]bool{1: false, 2: true, 3: true, 4: true, 5: false} {
		_, appended := s.Result(2, seq)
		if length, failed := s.Failed(2, seq); failed != want || appended == want || failed && length != 3 {
			t.Errorf("command %d: appended %v, failed %v at length %d", seq, appended, failed, length)
		}
	}
}

func TestOnlyAListWithBatchesHasTheirFormat(t *testing.T) {
	s := withSessions()
	apply(s, runOf(1, 1, 1))
	before := s.AppendHead(nil)[4]
	e := apply(s, partOf(protocol.Batch{First: 1, Count: 1}, 2, 1, 1))
	if after := s.AppendHead(nil)[4]; before != headVersion || after != batchVersion || !e.Retained {
		t.Errorf("versions %d and %d; a checkpoint is requested: %v", before, after, e.Retained)
	}
}
