package storage

import (
	"encoding/binary"

	"paxos/internal/folder/datadir"
	"paxos/vfs"
)

// OutputName is the name of the note with an index of the list that a learner's output has reached (8 bytes).
const OutputName = datadir.Output

// ReadOutput returns that index, and whether the output has ever begun. If
// the note is damaged or unreadable, it proves only that, and lost is the reason.
func (s *Store) ReadOutput() (reached uint64, begun bool, lost error) {
	content, err := s.loadNote(OutputName)
	if len(content) != binary.Size(reached) {
		return 0, err != nil, err
	}
	return binary.LittleEndian.Uint64(content), true, nil
}

// Output is ReadOutput without the reason.
func (s *Store) Output() (reached uint64, begun bool) {
	reached, begun, _ = s.ReadOutput()
	return reached, begun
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
