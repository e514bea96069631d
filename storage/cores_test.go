package storage

import (
	"errors"
	"reflect"
	"testing"

	"paxos/acceptor"
	"paxos/list"
	"paxos/proposer"
	"paxos/protocol"
	"paxos/vfs"
)

func TestTheCoresGetAllOfTheirRestoredState(t *testing.T) {
	pins, votes := []protocol.StoreBinding{binding(1).Pin}, []protocol.Vote{vote(5, 9).Vote}
	r := Restored{Promised: ballot(7), Round: 3, Pins: pins, Votes: votes, Applied: 8, Recovering: true, Learned: []protocol.Decision{{Instance: 9}}}
	if got, want := r.Acceptor(), (acceptor.Restored{Promised: ballot(7), Votes: votes, Trim: 8, Pins: pins, Recovering: true}); !reflect.DeepEqual(got, want) {
		t.Errorf("acceptor: %+v", got)
	}
	if got, want := r.Proposer(), (proposer.Restored{Round: 3, Pins: pins, Applied: 8}); !reflect.DeepEqual(got, want) {
		t.Errorf("proposer: %+v", got)
	}
}

// The checkpoint may have the bindings of members that were removed after it, and the log those of their successors.
func TestAnAcceptorStartsWithMoreBindingsThanItKeeps(t *testing.T) {
	var r Restored
	for id := range protocol.NodeID(protocol.MaxAcceptors + 1) {
		r.Pins = append(r.Pins, binding(id+1).Pin)
	}
	self := protocol.Sender{Peer: protocol.Peer{Role: protocol.RoleServer, ID: 1}, Store: r.Pins[0].Store}
	_, err := acceptor.New(acceptor.Config{Self: self}, r.Acceptor())
	must(t, err)
}

func TestARestoredListIsAtTheInstanceOfItsCheckpoint(t *testing.T) {
	head := list.New(list.Options{}).AppendHead(nil)
	for name, c := range map[string]struct {
		restored Restored
		want     error
	}{
		"a new store":       {Restored{}, nil},
		"an empty list":     {Restored{Head: head}, nil},
		"an older head":     {Restored{Head: head, Applied: 1}, ErrCorrupt},
		"a missing head":    {Restored{Applied: 1}, ErrCorrupt},
		"not a list's head": {Restored{Head: []byte("head")}, list.ErrCorrupt},
	} {
		if _, err := c.restored.List(list.Options{}); !errors.Is(err, c.want) {
			t.Errorf("%s: %v, want %v", name, err, c.want)
		}
	}
}

// votingOutput returns an output with one free message, and votes that fill several batches, each with a held message.
func votingOutput() *protocol.Output {
	out := &protocol.Output{Decided: []protocol.Decision{{Instance: 1}}}
	out.Send(protocol.GroupProposers, &protocol.Nack{})
	for i := range protocol.Instance(100) {
		out.PersistOne(vote(1, i+1), protocol.GroupLearners, &protocol.Accepted{})
	}
	return out
}

func TestACommittedOutputSurvivesAPowerCut(t *testing.T) {
	w, out := opened1(t), votingOutput()
	sends, err := w.store.CommitOutput(out)
	if must(t, err); len(sends) != 101 || len(out.Decided) != 1 {
		t.Errorf("%d messages, %d decisions", len(sends), len(out.Decided))
	}
	end := w.store.Covered()
	if again, err := w.store.CommitOutput(out); err != nil || len(again) > 0 || w.store.Covered() != end {
		t.Errorf("a second commit has written, or returned %d messages and %v", len(again), err)
	}
	w.powerCut()
	if r, err := w.open(false); err != nil || len(r.Votes) != 100 {
		t.Errorf("%d votes, %v", len(r.Votes), err)
	}
}

func TestNoMessageLeavesAfterAnError(t *testing.T) {
	fatal := votingOutput()
	fatal.Fail(errBoom)
	if sends, err := opened1(t).store.CommitOutput(fatal); sends != nil || !errors.Is(err, errBoom) {
		t.Errorf("a core has failed: %d messages, %v", len(sends), err)
	}
	for n := 1; ; n++ {
		w := opened1(t)
		w.fsFaults.Arm(vfs.Fault{Kinds: vfs.OpSync, N: n, Err: errBoom})
		sends, err := w.store.CommitOutput(votingOutput())
		if w.fsFaults.Fired() == 0 && n > 2 {
			return
		}
		if sends != nil || !errors.Is(err, errBoom) {
			t.Fatalf("sync %d has failed: %d messages, %v", n, len(sends), err)
		}
	}
}
