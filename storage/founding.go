package storage

import (
	"encoding/binary"

	"paxos/internal/folder/datadir"
	"paxos/protocol"
	"paxos/vfs"
)

// FoundingName is the name of the note with a list server's protocol.FoundingVote: the id (8 bytes), and the
// round (8), proposer (4) and incarnation (8) of the ballot. Earlier releases ignore the note.
const FoundingName = datadir.Founding

// Founding returns the content of that note, or zero if there is none. Only a volume that does not answer ends the store.
func (s *Store) Founding() (v protocol.FoundingVote, err error) {
	content, err := s.loadNote(FoundingName)
	if content != nil {
		_, err = binary.Decode(content, binary.LittleEndian, &v)
	}
	return v, err
}

// SaveFounding makes the note durable. An error does not end the store.
func (s *Store) SaveFounding(v protocol.FoundingVote) error {
	content, err := binary.Append(nil, binary.LittleEndian, v)
	if err != nil {
		return err
	}
	return s.writeNote(FoundingName, content)
}

// ReadFounding returns the founding that the store id in dir belongs to, or 0 if that is unknown.
// The zero Identity stands for the store that has written the note.
func ReadFounding(dir string, id Identity) protocol.FoundingID {
	s := Store{storeFiles: newStoreFiles(vfs.OS{}, dir, id)}
	vote, _ := s.Founding() // zero if the note is damaged
	return vote.Decided()
}
