package storage

import (
	"errors"
	"testing"

	"paxos/protocol"
	"paxos/vfs"
)

func TestAFailedWriteOfTheOutputEndsTheStore(t *testing.T) {
	w := opened1(t)
	w.fsFaults.Arm(vfs.Fault{Kinds: vfs.OpWrite, N: 1, Err: errBoom})
	failed := w.store.Notes.SaveOutput(7)
	if !errors.Is(failed, errBoom) {
		t.Fatalf("SaveOutput: %v", failed)
	}
	if err := w.store.Notes.SaveOutput(7); !errors.Is(err, failed) {
		t.Errorf("a second SaveOutput: %v, want %v", err, failed)
	}
	mustBeOver(t, w, 1)
}

func TestAFailedWriteOfAnotherNoteDoesNotEndTheStore(t *testing.T) {
	for name, save := range map[string]func(*Notes) error{
		"features":  func(n *Notes) error { return n.SaveFeatures([]byte{1}) },
		"founding":  func(n *Notes) error { return n.SaveFounding(protocol.FoundingVote{ID: 1}) },
		"scrub":     func(n *Notes) error { return n.SaveScrub(Scrub{Repairs: 1}) },
		"sightings": func(n *Notes) error { return n.SaveSightings([]protocol.Sighting{{Store: 1}}) },
	} {
		w := opened1(t)
		w.fsFaults.Arm(vfs.Fault{Kinds: vfs.OpWrite, N: 1, Err: errBoom})
		if err := save(&w.store.Notes); !errors.Is(err, errBoom) {
			t.Errorf("%s: %v", name, err)
		}
		if err := w.commit(vote(1, 1)); err != nil {
			t.Errorf("%s: the store has ended: %v", name, err)
		}
	}
}

func TestAVoteForTheFoundingOutlivesARestart(t *testing.T) {
	w := opened1(t)
	want := protocol.FoundingVote{ID: 7, Ballot: ballot(2)}
	must(t, w.store.Notes.SaveFounding(want))
	reopened(t, w)
	if got, err := w.store.Notes.Founding(); err != nil || got != want {
		t.Errorf("the vote is %+v, %v; want %+v", got, err, want)
	}
}
