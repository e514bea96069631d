package storage

import (
	"math"
	"testing"

	"paxos/protocol"
)

// decidedOf returns decisions for the values that ballot 5 proposes.
func decidedOf(from, to protocol.Instance) (all []protocol.Decision) {
	for i := from; i <= to; i++ {
		all = append(all, protocol.Decision{Instance: i, Value: vote(5, i).Vote.Value})
	}
	return all
}

func (w *world) expectDecisions(t *testing.T, from, to protocol.Instance, most int, want []protocol.Decision) {
	t.Helper()
	got, err := w.store.Reader.Decisions(protocol.Span{First: from, Last: to}, most)
	must(t, err)
	if len(got) != len(want) {
		t.Fatalf("from instance %d to %d, %d bytes: %d decisions, want %d", from, to, most, len(got), len(want))
	}
	for n := range want {
		if got[n].Instance != want[n].Instance || string(got[n].Value) != string(want[n].Value) {
			t.Errorf("decision %d is %v, want %v", n, got[n], want[n])
		}
	}
}

func TestOnlyDecidedValuesAreHandedOutOfTheLog(t *testing.T) {
	w := opened1(t)
	votesIn(t, w, 1, 7)
	w.expectDecisions(t, 1, 7, 1<<20, nil) // these votes are not decided yet
	c := w.freeze(6)
	c.Decided = decidedOf(1, 6)
	c.Decided[2].Value = vote(4, 3).Vote.Value // not the value of the local vote
	must(t, w.save(c))
	w.expectDecisions(t, 1, 7, 1<<20, decidedOf(1, 2))
	w.expectDecisions(t, 3, 7, 1<<20, nil)
	w.expectDecisions(t, 4, 7, 1<<20, decidedOf(4, 6))
	w.expectDecisions(t, 4, 5, 1<<20, decidedOf(4, 5))
	w.expectDecisions(t, 4, 7, 1, decidedOf(4, 4))
	w.expectDecisions(t, 4+maxDecided, 5+maxDecided, 1<<20, nil)
}

func TestTheRingOfDecisionsGrowsBeforeItForgets(t *testing.T) {
	var d decidedPositions
	const last = 2*maxDecided + 5
	for i := protocol.Instance(1); i <= last; i++ {
		d.put(decidedPosition{i, ref{bytes: int(i)}})
		if i == 5*leastDecided && len(d.find(protocol.Span{First: 1, Last: i}, math.MaxInt)) != 5*leastDecided {
			t.Error("the first decisions are forgotten although there is space for them")
		}
	}
	if got := d.find(protocol.Span{First: last - maxDecided + 1, Last: last}, math.MaxInt); len(got) != maxDecided || got[0].bytes != last-maxDecided+1 {
		t.Errorf("%d decisions are recorded, want %d", len(got), maxDecided)
	}
}

func TestDecisionsGoWithTheirSegments(t *testing.T) {
	w := opened1(t)
	last := protocol.Instance(0)
	for range 300 {
		votesIn(t, w, last+1, last+1)
		last++
		c := w.freeze(last)
		c.HeadEntries, c.Decided = nil, decidedOf(last, last)
		must(t, w.save(c))
	}
	if n := w.segments(); n > 4 {
		t.Fatalf("%d segments, want old ones dropped", n)
	}
	w.expectDecisions(t, 1, last, 1<<20, nil)
	w.expectDecisions(t, last, last, 1<<20, decidedOf(last, last))
}

// The log may not have synced the local vote yet when the checkpoint is made.
func TestAVoteThatIsDurableLateIsFoundWithTheNextCheckpoint(t *testing.T) {
	w := opened1(t)
	votesIn(t, w, 1, 1)
	c := w.freeze(2)
	c.Decided = decidedOf(1, 2)
	must(t, w.save(c))
	w.expectDecisions(t, 1, 2, 1<<20, decidedOf(1, 1))
	votesIn(t, w, 2, 3)
	c = w.freeze(3)
	c.Decided = decidedOf(3, 3)
	must(t, w.save(c))
	w.expectDecisions(t, 1, 3, 1<<20, decidedOf(1, 3))
}
