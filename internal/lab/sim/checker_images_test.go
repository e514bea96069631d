package sim

import (
	"testing"

	"paxos/internal/apply"
	"paxos/internal/core/large"
	"paxos/list"
	"paxos/protocol"
	"paxos/storage"
)

// newImageTest returns a checker with a list of the given length.
func newImageTest(t *testing.T, entries int) *checkerTest {
	c := newCheckerTest(t, ShapeImages)
	c.w.plan.images = imagePlan{state: 100}
	for n := range entries {
		payload := []byte{byte(n), byte(n >> 8)}
		c.reference.entries = append(c.reference.entries, hashOf(payload))
		c.noteSum(payload)
	}
	return c
}

func TestAnOlderImageIsNoticed(t *testing.T) {
	named := func(index, kept uint64) storage.Images {
		return storage.Images{Newest: storage.Image{Index: index}, Kept: kept}
	}
	c := newImageTest(t, 3000)
	s := c.stateOf(c.acceptors[0])
	s.images = named(2100, 1)
	c.checkReplaced(s, named(2100, 1))
	c.checkReplaced(s, named(2200, 2))
	c.wantFailure(checkImages, "had one of 2100", func() { c.checkReplaced(s, named(2099, 1)) })
	c.wantFailure(checkImages, "those from 1 on", func() { c.checkReplaced(s, named(2100, 0)) })
	c.wantFailure(checkImages, "stands for 2101 entries only", func() { c.checkReplaced(s, named(2101, 3)) })
	c.wantFailure(checkImages, "there are only 3000", func() { c.checkReplaced(s, named(3001, 2)) })
}

func TestAMachineInAWrongStateIsNoticed(t *testing.T) {
	c := newImageTest(t, 10)
	h := c.acceptors[0]
	h.process, h.follower = new(process), &follower{h: h, applier: apply.New(apply.Options{})}
	plan := &c.w.plan.images
	if count, sum := c.checkRestoredMachine(h, plan.stateOf(7, c.reference.sums[7])); count != 7 || sum != c.reference.sums[7] {
		t.Errorf("restored %d, %x", count, sum)
	}
	c.wantFailure(checkImages, "were not decided", func() { c.checkRestoredMachine(h, plan.stateOf(7, c.reference.sums[6])) })
	c.wantFailure(checkImages, "were not decided", func() { c.checkRestoredMachine(h, plan.stateOf(11, 1)) })
	c.wantFailure(checkImages, "invalid image", func() { c.checkRestoredMachine(h, plan.stateOf(7, c.reference.sums[7])[1:]) })
}

// A backup is the list at one point in time: every entry must be correct, and the
// length must match.
func TestABackupOfAnotherListIsNoticed(t *testing.T) {
	c := newImageTest(t, 3)
	behind := func(index uint64, view list.View) *backup {
		state := c.w.plan.images.stateOf(index, c.reference.sums[index])
		return &backup{h: c.acceptors[0], view: view, state: state}
	}
	three := viewOf(0, 1, 2)
	for index := range uint64(3) {
		behind(index, three).entries(storage.Image{Index: index})
	}
	c.wantFailure(checkImages, "another state of 2 entries", func() { behind(1, three).entries(storage.Image{Index: 2}) })
	c.wantFailure(checkImages, "another entry 1 than", func() { behind(0, viewOf(0, 2, 2)).entries(storage.Image{}) })
	c.wantFailure(checkImages, "another entry 3 than", func() { behind(0, viewOf(0, 1, 2, 3)).entries(storage.Image{}) })
	c.wantFailure(checkImages, "ends before entry 3, and the list that it reads has 2", func() {
		behind(3, viewOf(0, 1)).entries(storage.Image{Index: 3})
	})
	c.wantFailure(checkImages, "ends before entry 2, and the list that it reads has 3", func() { behind(0, three).ends(2) })
}

// viewOf returns a list with entries like those of newImageTest.
func viewOf(numbers ...byte) list.View {
	var block []byte
	for _, n := range numbers {
		block = protocol.AppendPayload(block, []byte{n, 0})
	}
	s := list.New(list.Options{})
	v := protocol.Value(nil).AppendOpen(protocol.Nonce{1}).AppendRun(protocol.Run{Session: 1, First: 1, Count: len(numbers), Block: block})
	s.Apply(1, v, new(protocol.Effects))
	return s.View()
}

// testMachine and the checker must compute the same checksums.
func TestALedgerAndTheJudgeAgree(t *testing.T) {
	c := newImageTest(t, 100)
	l := testMachine{f: &follower{h: c.acceptors[0]}}
	for n := range 100 {
		l.Apply([]byte{byte(n), byte(n >> 8)})
		if sum, known := c.sumAt(l.count); !known || sum != l.sum {
			t.Fatalf("after %d commands the sum is %x, want %x", l.count, l.sum, sum)
		}
	}
	if _, known := c.sumAt(protocol.ChunkEntries); known {
		t.Error("the checker has a checksum for entries that were not decided")
	}
}

// parts returns a value with consecutive parts of large commands, in the session that openA opens.
func parts(first protocol.Seq, all ...[]byte) protocol.Value {
	r := protocol.Run{Session: 1, First: first, Count: len(all)}
	for _, p := range all {
		r.Block = protocol.AppendPart(r.Block, p)
	}
	return protocol.Value(nil).AppendRun(r)
}

func TestALargeCommandIsCheckedAtItsLastPart(t *testing.T) {
	const data = 3
	begin := func(reach uint64) (*checkerTest, *submitter) {
		c := newCheckerTest(t, ShapeImages)
		c.w.plan.images = imagePlan{reach: reach}
		a := c.newSubmitter("client", protocol.Nonce{})
		c.apply(1, openA)
		c.apply(2, parts(1, large.Data(a.payload(c.begins(a, data*partBytes)), partBytes)...))
		if c.commandsIn(data) != 0 || c.endOf(1) != data+1 {
			t.Errorf("the data counts as %d commands, and the first one would end at %d", c.commandsIn(data), c.endOf(1))
		}
		return c, a
	}
	last := func(indexes ...uint64) protocol.Value { return parts(data+1, large.Last(nil, indexes)) }

	c, a := begin(large.Reach)
	c.apply(3, last(0, 1, 2))
	c.acknowledged(a, 1, data)
	if c.commandsIn(data+1) != 1 || c.endOf(1) != data+1 {
		t.Errorf("%d commands, of which the first ends at %d", c.commandsIn(data+1), c.endOf(1))
	}
	for _, wrong := range [][]uint64{{0, 2}, {0, 1}, {1, 2}} {
		c, _ := begin(large.Reach)
		c.wantFailure(checkValidity, "no client submitted", func() { c.apply(3, last(wrong...)) })
	}
	c, a = begin(data*protocol.MaxPayload - 1)
	c.apply(3, last(0, 1, 2))
	if c.refused(a, 1); !c.reference.void[data] || c.commandsIn(data+1) != 0 {
		t.Error("a last part beyond the reach completes a command")
	}
}
