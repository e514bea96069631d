package list

import (
	"bytes"
	"errors"
	"testing"

	"pgregory.net/rapid"

	"paxos/internal/core/large/reference"
	"paxos/protocol"
)

const perChunk = protocol.ChunkEntries

func withValues(count int) *State {
	s := New(Options{})
	appendEntries(s, count, false)
	return s
}

func setPolicy(s *State, p protocol.Retention) {
	apply(s, &protocol.Retain{Epoch: s.Front().Epoch + 1, Policy: &p})
}

func wantFront(t *testing.T, s *State, first, floor uint64) {
	t.Helper()
	if f := s.Front(); f.First != first || f.Floor != floor {
		t.Fatalf("front %+v; want the first value %d and the floor %d", f, first, floor)
	}
}

func TestATrimIsExactAndNeverGoesBackOrBeyondTheEnd(t *testing.T) {
	s := withValues(3 * perChunk)
	if e := apply(s, &protocol.Retain{Before: 3*perChunk + 1}); s.Front() != (Front{}) {
		t.Fatalf("a trim beyond the end: %+v, %+v", s.Front(), e)
	}
	apply(s, &protocol.Retain{Before: perChunk + 5})
	apply(s, &protocol.Retain{Before: 7})
	wantFront(t, s, perChunk+5, 1)
	for from, want := range map[uint64]error{perChunk + 4: ErrTrimmed, perChunk + 5: nil} {
		if err := s.View().ReadValues(from, nil, func(uint64, Entry) error { return nil }); !errors.Is(err, want) {
			t.Errorf("read from %d: %v", from, err)
		}
	}
	apply(s, &protocol.Retain{Before: 3 * perChunk})
	s = restored(t, s.AppendHead(nil), Options{})
	wantFront(t, s, 3*perChunk, 3)
	if index, ok := s.Result(1, 3*perChunk); s.Values() != 3*perChunk || !ok || index != 3*perChunk-1 {
		t.Errorf("%d values; the last command has the index %d, %v", s.Values(), index, ok)
	}
}

func TestCommandsOfAnotherPolicyAreSkipped(t *testing.T) {
	s := withValues(100)
	strict := &protocol.Retain{Epoch: 1, Policy: &protocol.Retention{MaxEntries: 90}}
	apply(s, strict)
	wantFront(t, s, 10, 0)
	setPolicy(s, protocol.Retention{})
	apply(s, strict, &protocol.Retain{Epoch: 1, Before: 50})
	appendEntries(s, 100, false)
	wantFront(t, s, 10, 0)
}

func TestValuesExpireByTheClockInTheLog(t *testing.T) {
	s := withValues(10)
	setPolicy(s, protocol.Retention{MaxAgeSeconds: 10})
	tick := func(ms uint64) { apply(s, &protocol.Retain{Epoch: 1, Clock: ms}) }
	tick(1000)
	appendEntries(s, 5, false)
	tick(2000)
	tick(10_999)
	wantFront(t, s, 0, 0)
	tick(11_000)
	tick(500) // of an earlier leader
	wantFront(t, s, 10, 0)
	tick(12_000)
	wantFront(t, s, 15, 0)
}

func TestTheMarksOfTheAgeAreBounded(t *testing.T) {
	s := New(Options{SessionsOnly: true})
	for _, age := range []uint64{10, 100, 1000, 10_000, 100_000} {
		setPolicy(s, protocol.Retention{MaxAgeSeconds: age})
		for range 2 * ageSteps {
			appendEntries(s, 1, false)
			apply(s, &protocol.Retain{Epoch: s.Front().Epoch, Clock: s.Front().Clock + 1000*age/(3*ageSteps)})
		}
	}
	if n := len(s.ageMarks); n == 0 || n > maxAgeMarks {
		t.Errorf("%d marks", n)
	}
}

func TestTheFloorPassesFragmentsOnlyBehindTheFence(t *testing.T) {
	s := withValues(perChunk)
	appendEntries(s, 1, true)
	appendEntries(s, 3*perChunk, false)
	apply(s, &protocol.Retain{Before: 3 * perChunk})
	wantFront(t, s, 3*perChunk, 1)
	apply(s, &protocol.Retain{Fence: 3, Floor: 3}) // its sender has not seen the fence
	wantFront(t, s, 3*perChunk, 1)
	apply(s, &protocol.Retain{Floor: 3})
	wantFront(t, s, 3*perChunk, 3)

	for entry, want := range map[uint64]error{perChunk + 1: ErrTrimmed, 2 * perChunk: nil} {
		if index, err := restored(t, s.AppendHead(nil), Options{}).View().ValueIndex(entry, nil); !errors.Is(err, want) || err == nil && index != entry-1 {
			t.Errorf("entry %d has the index %d, %v", entry, index, err)
		}
	}

	late := append([]byte(reference.Magic), 2, 0, 0, 0, 0, 0x80, 0x08) // its fragment is entry 1024
	length := s.Length()
	e := apply(s, runOf(1, protocol.Seq(length+1), 1), protocol.Run{Session: 1, First: protocol.Seq(length + 2), Count: 1, Block: protocol.AppendPayload(nil, late)})
	if _, open := s.Session(1); open || len(e.Expired) != 1 || len(e.Advanced) != 0 || s.Length() != length+1 {
		t.Errorf("a value without its data: session open: %v, %+v, %d more entries", open, e, s.Length()-length)
	}
}

func TestARestartChangesNothingInATrimmedList(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		steady, restarted := New(Options{}), New(Options{})
		for range rapid.IntRange(1, 20).Draw(t, "steps") {
			count, fragments := rapid.SampledFrom([]int{1, 1023, 2500}).Draw(t, "count"), rapid.Bool().Draw(t, "fragments")
			c := &protocol.Retain{
				Before: rapid.Uint64Range(0, steady.Values()).Draw(t, "before"), Clock: steady.Front().Clock + rapid.Uint64Range(0, 900).Draw(t, "ms"),
				Fence: rapid.Uint64Range(0, 30).Draw(t, "fence"), Floor: rapid.Uint64Range(0, 30).Draw(t, "floor"),
			}
			if rapid.Bool().Draw(t, "policy") {
				c.Epoch, c.Policy = steady.Front().Epoch+1, &protocol.Retention{MaxEntries: rapid.Uint64Range(0, 3000).Draw(t, "entries"), MaxAgeSeconds: 1}
			}
			for _, s := range []*State{steady, restarted} {
				appendEntries(s, count, fragments)
				apply(s, c)
			}
			head := restarted.AppendHead(nil)
			if f, v := steady.Front(), steady.View(); !bytes.Equal(head, steady.AppendHead(nil)) || v.ValuesBefore(f.Floor) > f.First {
				t.Fatalf("fronts %+v and %+v", f, restarted.Front())
			}
			restarted = restored(t, head, Options{})
		}
	})
}

func TestACommandOfAnUnknownKindIsReported(t *testing.T) {
	if e := apply(New(Options{}), "\x63"); !errors.Is(e.Unknown, protocol.ErrUnknownCommand) {
		t.Errorf("effects: %+v", e)
	}
}

func TestAToolTrimsTheValuesWhoseDataWasDropped(t *testing.T) {
	s := withValues(perChunk)
	appendEntries(s, 1, true)
	appendEntries(s, perChunk+10, false)
	large := append([]byte(reference.Magic), 2, 0, 0, 0, 0, 0x80, 0x08) // its fragment is entry 1024
	apply(s, protocol.Run{Session: 1, First: protocol.Seq(s.Length() + 1), Count: 1, Block: protocol.AppendPayload(nil, large)})
	appendEntries(s, 5, false)
	s.TrimBelow(1, nil)
	wantFront(t, restored(t, s.AppendHead(nil), Options{}), perChunk, 1)
	s.TrimBelow(2, nil)
	wantFront(t, restored(t, s.AppendHead(nil), Options{}), s.Values()-5, 2)
}
