package storage

import (
	"encoding/binary"
	"errors"
	"io/fs"
	"path/filepath"

	"paxos/internal/folder/datadir"
	"paxos/protocol"
)

// SightingsName is the name of the note with how far the stores of the voters have come.
const SightingsName = datadir.Sightings

// Sightings returns the content of that note, or nil if there is none that can be read.
func (s *Store) Sightings() []protocol.Sighting {
	content := s.readNote(SightingsName)
	list := make([]protocol.Sighting, len(content)/binary.Size(protocol.Sighting{}))
	if _, err := binary.Decode(content, binary.LittleEndian, list); err != nil || len(list) == 0 {
		return nil
	}
	return list
}

// SaveSightings overwrites the note without a sync, because a busy store calls it several times a
// second. A power failure can leave older sightings, or none. An error does not end the store.
func (s *Store) SaveSightings(list []protocol.Sighting) error {
	path := filepath.Join(s.dir, SightingsName)
	file, err := s.fs.Open(path)
	if errors.Is(err, fs.ErrNotExist) {
		file, err = s.fs.Create(path)
	}
	if err != nil {
		return err
	}
	note := s.encodeNote(appendFixed(nil, list))
	if _, err = file.WriteAt(note, 0); err == nil {
		err = file.Truncate(int64(len(note)))
	}
	return errors.Join(err, file.Close())
}
