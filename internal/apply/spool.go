package apply

import (
	"bytes"
	"io"
	"os"
)

// spoolMemory is how many bytes a spool keeps in memory at most.
const spoolMemory = 1 << 20

// spool keeps any number of bytes for as long as it is reachable. What exceeds spoolMemory goes to a temporary
// file. That file is not beside the store, whose volume must be free to unmount when the engine has stopped.
type spool struct {
	file  *os.File // has the first bytes, and no name; the garbage collector closes it
	filed int64    // size of file
	rest  []byte   // the bytes after those in file
	err   error    // why the bytes are lost
}

// add appends p. A failure matters only to a later reader.
func (s *spool) add(p []byte) {
	if s.err != nil {
		return
	}
	if len(s.rest)+len(p) <= spoolMemory {
		s.rest = append(s.rest, p...)
		return
	}
	if err := s.moveToFile(p); err != nil {
		_ = s.file.Close() // it may have filled its volume
		*s = spool{err: err}
	}
}

// moveToFile appends rest and then p to the file.
func (s *spool) moveToFile(p []byte) (err error) {
	if s.file == nil {
		if s.file, err = os.CreateTemp("", "paxos-initial-"); err != nil {
			return err
		}
		if err := os.Remove(s.file.Name()); err != nil { // at once, so that a crash leaves no copy
			return err
		}
	}
	for _, part := range [][]byte{s.rest, p} {
		if _, err := s.file.Write(part); err != nil {
			return err
		}
		s.filed += int64(len(part))
	}
	s.rest = s.rest[:0]
	return nil
}

// reader returns all bytes that were added, if err is nil.
func (s *spool) reader() io.Reader {
	return io.MultiReader(io.NewSectionReader(s.file, 0, s.filed), bytes.NewReader(s.rest))
}
