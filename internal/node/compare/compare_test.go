package compare

import (
	"fmt"
	"slices"
	"testing"

	"paxos/internal/base/crc"
	"paxos/protocol"
)

const chunk = protocol.ChunkEntries

// block returns count entries from index first on.
func block(first uint64, count int) (b []byte) {
	for i := range uint64(count) {
		b = protocol.AppendPayload(b, fmt.Append(nil, first+i))
	}
	return b
}

// sumsOf adds the entries from first to before last, at most most at a time, and returns the checksums by index.
func sumsOf(c *Chunks, first, last uint64, most int) map[uint64]uint64 {
	for first < last {
		n := int(min(uint64(most), last-first))
		c.Add(first, n, block(first, n))
		first += uint64(n)
	}
	sums := map[uint64]uint64{}
	for _, x := range c.Take() {
		sums[x.Index] = x.Sum
	}
	return sums
}

func TestTheSumOfAChunkDependsOnItsEntriesAlone(t *testing.T) {
	want := sumsOf(&Chunks{Extend: crc.Extend}, 0, 5*chunk+7, 1)
	if len(want) != 5 || want[chunk] == want[2*chunk] {
		t.Fatalf("%d sums: %v", len(want), want)
	}
	for _, most := range []int{3, chunk - 1, chunk, chunk + 1, 4 * chunk} {
		got := sumsOf(&Chunks{Extend: crc.Extend}, 0, 5*chunk+7, most)
		for index := uint64(chunk); index <= 5*chunk; index += chunk {
			if got[index] != want[index] {
				t.Errorf("%d entries at a time: the sum at %d is %x, want %x", most, index, got[index], want[index])
			}
		}
	}
}

func TestAChunkThatWasNotSeenFromItsStartHasNoSum(t *testing.T) {
	c, want := &Chunks{Extend: crc.Extend}, sumsOf(&Chunks{Extend: crc.Extend}, 0, 6*chunk, 100)
	got := sumsOf(c, 5, 2*chunk+100, 100) // after a restart
	for index, sum := range sumsOf(c, 3*chunk+1, 5*chunk+100, 100) {
		got[index] = sum
	}
	for index, sum := range sumsOf(c, 5*chunk+200, 6*chunk, 100) { // after a checkpoint of the same chunk
		got[index] = sum
	}
	if len(got) != 2 || got[2*chunk] != want[2*chunk] || got[5*chunk] != want[5*chunk] {
		t.Errorf("%v, want those at %d and %d of %v", got, 2*chunk, 5*chunk, want)
	}
}

var three = []protocol.Member{{ID: 1}, {ID: 2}, {ID: 3}}

func listSum(index, sum uint64) protocol.Compared {
	return FromChecksum(&protocol.Checksum{Index: index * chunk, Sum: sum})
}

func TestTheOddOneOutIsFoundInWhateverOrderTheSumsArrive(t *testing.T) {
	sums := map[protocol.NodeID]uint64{1: 5, 2: 5, 3: 6}
	for _, order := range [][]protocol.NodeID{{1, 2, 3}, {1, 3, 2}, {2, 1, 3}, {2, 3, 1}, {3, 1, 2}, {3, 2, 1}} {
		for self := range sums {
			r, odd, differing := NewReplicas(self), false, []protocol.NodeID(nil)
			for _, from := range order {
				if d := r.Add(from, listSum(1, sums[from]), three); d != nil {
					odd = odd || d.Odd
					differing = append(differing, d.New...)
				}
			}
			slices.Sort(differing)
			want := []protocol.NodeID{3}
			if self == 3 {
				want = []protocol.NodeID{1, 2}
			}
			if s := r.Stats(); odd != (self == 3) || !slices.Equal(differing, want) || s.Differences != uint64(len(want)) {
				t.Errorf("order %v at %d: odd %t, differs from %v, %+v", order, self, odd, differing, s)
			}
		}
	}
}

func TestWithoutAMajorityNobodyIsOdd(t *testing.T) {
	r := NewReplicas(1)
	r.Add(1, listSum(1, 5), three[:2])
	d := r.Add(2, listSum(1, 6), three[:2])
	if d == nil || d.Odd || r.Stats() != (Stats{Differences: 1}) || d.Own != listSum(1, 5) {
		t.Errorf("%+v, %+v", d, r.Stats())
	}
	if d := r.Add(2, listSum(1, 6), three[:2]); d != nil {
		t.Errorf("a repeated checksum shows %+v", d)
	}
	r.Add(2, listSum(2, 7), three[:2])
	if d := r.Add(1, listSum(2, 7), three[:2]); d != nil || r.Stats() != (Stats{Agreed: 1, Differences: 1}) {
		t.Errorf("at the next position: %+v, %+v", d, r.Stats())
	}
}

// A learner compares itself with the voters, but no voter with a learner.
func TestOnlyVotersCount(t *testing.T) {
	learner, voter := NewReplicas(4), NewReplicas(1)
	var d *Difference
	for _, x := range []report{{4, 6}, {5, 6}, {1, 5}, {2, 5}} {
		d = learner.Add(x.from, listSum(1, x.sum), three)
		if v := voter.Add(x.from, listSum(1, x.sum), three); v != nil && v.Odd {
			t.Error("the voter is the odd one out")
		}
	}
	if d == nil || !d.Odd {
		t.Errorf("the learner finds %+v", d)
	}
}

func TestTheListAndTheMachineAreComparedSeparately(t *testing.T) {
	r := NewReplicas(1)
	r.Add(1, listSum(1, 5), three)
	for id := protocol.NodeID(2); id <= 3; id++ {
		if d := r.Add(id, FromChecksum(&protocol.Checksum{Machine: true, Index: chunk, Sum: 6}), three); d != nil {
			t.Errorf("%+v", d)
		}
	}
	if d := r.Add(1, FromChecksum(&protocol.Checksum{Machine: true, Index: chunk, Sum: 5}), three); d == nil || !d.Odd || d.Own.Point.Subject != protocol.CompareMachine {
		t.Errorf("%+v", d)
	}
}

func TestAReplicaMayBeLateByTheRememberedPositions(t *testing.T) {
	r := NewReplicas(1)
	for index := uint64(1); index <= remembered+1; index++ {
		r.Add(2, listSum(index, 6), three)
		r.Add(3, listSum(index, 6), three)
	}
	if d := r.Add(1, listSum(1, 5), three); d != nil {
		t.Errorf("a position that was forgotten shows %+v", d)
	}
	if d := r.Add(1, listSum(2, 5), three); d == nil || !d.Odd {
		t.Errorf("the oldest remembered position shows %+v", d)
	}
}
