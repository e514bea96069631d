package storage

import (
	"encoding/binary"
	"fmt"
	"path/filepath"

	"paxos/protocol"
	"paxos/wal"
)

// The bound lets a voter whose log is damaged promise a ballot above all that it has forgotten (rule 14).
// Peers could not supply such a ballot: a candidate may hold a promise for one that no peer has seen.
//
// Invariant: if the note with the bound is intact, the store has never promised a higher round.
//
// The database cannot prove that. bbolt silently undoes its last transaction if the newer meta page is
// damaged, and earlier releases write to the log without keeping a bound. They do delete the note.

// boundName is the note with the bound.
var boundName = filepath.Join(LogName, wal.NoteName)

// promiseReach is how far the bound is set above a round that exceeds it. So a commit writes the
// bound only once in this many elections.
const promiseReach = 100

// promiseBound is the content of that note.
type promiseBound struct {
	round  uint64
	proven bool  // the note is intact
	damage error // why it is not, if it exists
}

// readBound reads the note.
func (s *Store) readBound() promiseBound {
	content, err := s.loadNote(boundName)
	if len(content) != 8 {
		return promiseBound{damage: err}
	}
	return promiseBound{round: binary.LittleEndian.Uint64(content), proven: true}
}

// keepBound keeps the invariant before ballot b is promised. Unless the bound
// is proven, b must be at least as high as all ballots that the store has promised.
func (s *Store) keepBound(b protocol.Ballot) error {
	withinBound := s.bound.proven && b.Round <= s.bound.round
	if !s.identity.Role.Votes() || withinBound {
		return nil
	}
	round := max(b.Round, b.Round+promiseReach) // the sum may overflow
	if err := s.writeNote(boundName, binary.LittleEndian.AppendUint64(nil, round)); err != nil {
		return err
	}
	s.bound = promiseBound{round: round, proven: true}
	return nil
}

// coverPromise keeps the promise in the database within promiseReach rounds of ballot b, which is about
// to be written to the log. After a downgrade, release 1e35144e takes that for its bound.
func (s *Store) coverPromise(b protocol.Ballot) error {
	if b.Round <= s.promisedRound.Load()+promiseReach {
		return nil
	}
	s.databaseMu.Lock()
	defer s.databaseMu.Unlock()
	if s.last.Promised.Less(b) { // a checkpoint may have been faster
		next := s.last
		next.Promised = b
		return s.writeState(fmt.Sprintf("record the promise of ballot %s", b), next)
	}
	return nil
}
