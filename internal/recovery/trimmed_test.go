package recovery

import (
	"errors"
	"fmt"
	"path/filepath"
	"testing"

	"paxos/list"
	"paxos/protocol"
)

// trimsAt returns valueOf, with a trim in one instance.
func trimsAt(at protocol.Instance, before uint64) func(protocol.Instance) protocol.Value {
	return func(i protocol.Instance) protocol.Value {
		if i == at {
			return valueOf(i).AppendRetain(&protocol.Retain{Before: before})
		}
		return valueOf(i)
	}
}

// mustRetain checks that the list in a directory has exactly the numbers from first to length-1.
func mustRetain(t *testing.T, dir string, first, length uint64) {
	t.Helper()
	mustVerify(t, dir)
	s, err := OpenStopped(dir)
	must(t, err)
	defer s.Close()
	if err := s.Read(first-1, nil); !errors.Is(err, list.ErrTrimmed) || s.First() != first || s.Images().Kept != first/protocol.ChunkEntries {
		t.Errorf("first %d, chunks from %d; read below it: %v", s.First(), s.Images().Kept, err)
	}
	next := first
	must(t, s.Read(first, func(index uint64, payload []byte) error {
		if index != next || string(payload) != fmt.Sprint(next) {
			t.Fatalf("entry %d is %s, want entry %d", index, payload, next)
		}
		next++
		return nil
	}))
	if next != length {
		t.Errorf("the list ends at %d, want %d", next, length)
	}
}

func TestABackupOfATrimmedListIsRestored(t *testing.T) {
	for _, first := range []uint64{2500, 3900} {
		dir, restored := t.TempDir(), filepath.Join(t.TempDir(), "new")
		makeStoreOf(t, dir, 1, 40, trimsAt(40, first), nil)
		mustRetain(t, dir, first, 3900)
		restoreBackup(t, dir, restored, "127.0.0.1:9")
		mustRetain(t, restored, first, 3900)

		var stores [2]*Stopped
		for i, dir := range []string{dir, restored} {
			s, err := OpenStopped(dir)
			must(t, err)
			defer s.Close()
			stores[i] = s
		}
		if err := compare(stores[0], stores[1]); err != nil && !errors.Is(err, list.ErrTrimmed) {
			t.Error(err)
		}
	}
}

func TestANewClusterHasATrimThatOnlyAVoteHas(t *testing.T) {
	ahead, behind, value := t.TempDir(), t.TempDir(), trimsAt(30, 2500)
	makeStoreOf(t, behind, 2, 5, value, nil)
	makeStoreOf(t, ahead, 1, 40, value, nil, protocol.Vote{Ballot: ballot(2), Instance: 41, Value: trimsAt(41, 3100)(41)})
	_, dir := found(t, true, behind, ahead)
	mustRetain(t, dir, 3100, 4000)
}
