package storage

import (
	"errors"
	"io/fs"
	"strings"
	"testing"

	"paxos/protocol"
)

func otherValue(round uint64, i protocol.Instance) *protocol.Voted {
	v := vote(round, i)
	v.Vote.Value = protocol.Value("another value")
	return v
}

func otherStore(id protocol.NodeID) *protocol.StoreBound {
	b := binding(id)
	b.Pin.Store++
	return b
}

func TestCommitRefusesWhatOpenWouldRefuse(t *testing.T) {
	long := make(protocol.Value, protocol.MaxValue+1)
	for name, records := range map[string][]protocol.Record{
		"vote for instance 0":       {vote(5, 0)},
		"vote without a ballot":     {&protocol.Voted{Vote: protocol.Vote{Instance: 2}}},
		"long vote":                 {&protocol.Voted{Vote: protocol.Vote{Ballot: ballot(5), Instance: 2, Value: long}}},
		"promise without a ballot":  {&protocol.Promised{}},
		"round 0":                   {&protocol.Round{}},
		"empty pin":                 {&protocol.StoreBound{}},
		"decision of instance 0":    {&protocol.Learned{}},
		"long decision":             {&protocol.Learned{Decision: protocol.Decision{Instance: 1, Value: long}}},
		"empty mark":                {&protocol.LearnedVotes{}},
		"second value of a vote":    {otherValue(5, 1)},
		"two values in a batch":     {vote(5, 2), vote(4, 2), vote(5, 3), otherValue(5, 2)},
		"two values above the vote": {vote(6, 1), otherValue(6, 1)},
		"second store of a pin":     {otherStore(1)},
		"two stores in a batch":     {binding(2), otherStore(2)},
	} {
		for _, before := range []string{"nothing", "restart", "checkpoint and restart"} {
			t.Run(name+" after "+before, func(t *testing.T) {
				w := newWorld(1)
				o := w.options(true)
				o.SegmentBytes, o.LogBytes = 4*protocol.MaxValue, 0 // a long value fits
				var err error
				w.store, _, err = Open(o)
				must(t, err)
				must(t, w.commit(vote(5, 1), binding(1)))
				if strings.Contains(before, "checkpoint") {
					must(t, w.save(w.freeze(0)))
				}
				if strings.Contains(before, "restart") {
					w.kill()
					o.FS, o.OpenDB = w.fsFaults, w.dbFaults.Open
					w.store, _, err = Open(o)
					must(t, err)
				}

				b := batchOf(append(records[:len(records):len(records)], &protocol.Promised{Ballot: ballot(900)}, binding(3))...)
				if err := w.store.Commit(b); !errors.Is(err, fs.ErrInvalid) {
					t.Errorf("Commit returned %v", err)
				}
				b.Reset()
				must(t, w.store.Commit(b))
				must(t, w.commit(vote(5, 4), otherStore(3))) // the refused batch has left no trace
				if err := w.matchReference(reopened(t, w)); err != nil {
					t.Error(err)
				}
			})
		}
	}
}

func TestCommitAcceptsRepeatedRecordsAndOtherValuesOfOtherBallots(t *testing.T) {
	w := opened1(t)
	for range 2 {
		must(t, w.commit(vote(5, 1), vote(5, 1), otherValue(4, 1), binding(1), binding(1)))
	}
	must(t, w.commit(otherValue(6, 1), vote(7, 1)))
	if err := w.matchReference(reopened(t, w)); err != nil {
		t.Error(err)
	}
}

func TestACheckpointThatOpenWouldRefuseIsNotWritten(t *testing.T) {
	w := opened1(t)
	covers := w.store.Covered()
	must(t, w.commit(binding(1)))
	for name, c := range map[string]Checkpoint{
		"promise without a proposer": {Promised: protocol.Ballot{Round: 1}},
		"empty pin":                  {Pins: []protocol.StoreBinding{{}}},
		"repeated pin":               {Pins: []protocol.StoreBinding{binding(2).Pin, binding(2).Pin}},
		"pin against the log":        {Pins: []protocol.StoreBinding{otherStore(1).Pin}},
	} {
		c.Covers = covers
		if got := panicOf(func() { _ = w.store.DB.Checkpoint(c) }); !strings.HasPrefix(got, "storage: ") {
			t.Errorf("%s: %s", name, got)
		}
	}
	must(t, w.store.DB.Checkpoint(Checkpoint{Covers: covers, Pins: []protocol.StoreBinding{binding(4).Pin}}))
	if err := w.store.Commit(batchOf(otherStore(4))); !errors.Is(err, fs.ErrInvalid) {
		t.Errorf("a pin against the checkpoint: %v", err)
	}
	reopened(t, w)
}
