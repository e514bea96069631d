package recovery

import (
	"errors"
	"path/filepath"
	"testing"

	"paxos/storage"
)

func TestTheHeadOfAnotherCheckpointIsNotASource(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "store")
	s, _, err := open(dir, identity(1), true)
	must(t, err)
	must(t, s.Close(&storage.Checkpoint{Covers: s.Covered(), Applied: 1, Head: newList().AppendHead(nil)}))
	if _, err := OpenStopped(dir); !errors.Is(err, storage.ErrCorrupt) {
		t.Errorf("OpenStopped returned %v, want %v", err, storage.ErrCorrupt)
	}
}
