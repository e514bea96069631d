package storage

import (
	"encoding/binary"
	"errors"
	"io/fs"

	"paxos/vfs"
)

// OutputName is the name of the note with an index of the list that a learner's output has reached (8 bytes).
const OutputName = "output"

// Output returns that index, and whether the output has ever begun. A damaged note proves only that it has.
// A read that fails for another reason ends the store, so that the next start finds the note as it is.
func (s *Store) Output() (reached uint64, begun bool) {
	content, err := s.loadNote(OutputName)
	if err != nil && !errors.Is(err, ErrCorrupt) && !errors.Is(err, fs.ErrPermission) {
		_ = s.fail("read the position of the output", err) // Options.OnEnd gets it
	}
	if len(content) != binary.Size(reached) {
		return 0, err != nil
	}
	return binary.LittleEndian.Uint64(content), true
}

// SaveOutput makes the note durable. An error is permanent (rule 9).
func (s *Store) SaveOutput(reached uint64) error {
	if err := s.firstErr.get(); err != nil {
		return err
	}
	if err := vfs.RetryTooManyFiles(func() error { return s.writeNote(OutputName, appendFixed(nil, reached)) }); err != nil {
		return s.fail("save the position of the output", err)
	}
	return nil
}
