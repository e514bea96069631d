package storage

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"

	"paxos/internal/base/crc"
	"paxos/internal/folder/datadir"
	"paxos/internal/folder/diskread"
	"paxos/vfs"
)

// A note is a small file that a store can do without. It consists of the store's ID, because
// one that is left from an earlier store does not count, its content, and a CRC-32C of both.

const (
	noteHeader   = 8
	maxNoteBytes = 4 << 10
)

// readNote returns the content of a note, or nil if there is no valid one.
func (s *Store) readNote(name string) []byte {
	content, _ := s.loadNote(name)
	return content
}

// loadNote returns the content of a note, nil if this store has none, or why it cannot be read.
// A volume that does not answer ends the store.
func (s *Store) loadNote(name string) ([]byte, error) {
	path := filepath.Join(s.dir, name)
	data, err := readFile(s.fs, path, maxNoteBytes)
	end := len(data) - sumBytes
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil, nil
	case diskread.IsOutage(err): // the store must not continue as if it had no such note
		return nil, s.fail("read a note", err)
	case err != nil:
		return nil, err
	case end < noteHeader || binary.LittleEndian.Uint32(data[end:]) != crc.Of(data[:end]):
		return nil, fmt.Errorf("%w: %s: wrong checksum", ErrCorrupt, path)
	case s.identity.Store != 0 && binary.LittleEndian.Uint64(data) != uint64(s.identity.Store):
		return nil, nil
	}
	return data[noteHeader:end], nil
}

func (f *storeFiles) writeNote(name string, content []byte) error {
	return vfs.Replace(f.fs, filepath.Join(f.dir, name), f.encodeNote(content))
}

func (f *storeFiles) encodeNote(content []byte) []byte {
	b := append(binary.LittleEndian.AppendUint64(nil, uint64(f.identity.Store)), content...)
	return binary.LittleEndian.AppendUint32(b, crc.Of(b))
}

// FeaturesName is the name of the note with what the other members last reported to support.
const FeaturesName = datadir.Features

// Features returns the content of that note, or nil if there is none that can be read.
func (s *Store) Features() []byte { return s.readNote(FeaturesName) }

// SaveFeatures makes the note durable. An error does not end the store.
func (s *Store) SaveFeatures(content []byte) error { return s.writeNote(FeaturesName, content) }
