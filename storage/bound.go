package storage

import (
	"encoding/binary"
	"fmt"
	"path/filepath"

	"paxos/internal/folder/datadir"
	"paxos/internal/folder/format"
	"paxos/protocol"
	"paxos/wal"
)

// The bound lets a voter whose log is damaged promise a ballot above all that it has forgotten (rule 14).
// Peers could not supply such a ballot: a candidate may hold a promise for one that no peer has seen.
//
// Invariant: if the note with the bound is intact, the store has never promised a higher round.
//
// The database cannot prove that. bbolt silently undoes its last transaction if the newer meta page is
// damaged. A store of release 0.3 or earlier has no bound until this release opens it.

// boundName is the note with the bound.
var boundName = filepath.Join(datadir.Log, wal.NoteName)

// promiseReach is how far the bound is set above a round that exceeds it. So a commit writes the
// bound only once in this many elections.
const promiseReach = 100

// promiseBound is that note. No lock guards it: after Open, it belongs to the goroutine that calls Commit.
type promiseBound struct {
	round  uint64 // in the note
	proven bool   // the note is intact
	damage error  // why Open has found it not to be, if it exists
}

// open takes the result of Notes.load for the note.
func (p *promiseBound) open(content []byte, damage error) {
	if len(content) != 8 {
		p.damage = damage
		return
	}
	p.round = binary.LittleEndian.Uint64(content)
	p.proven = true
}

// keep keeps the invariant before ballot b is promised. Unless the bound
// is proven, b must be at least as high as all ballots that the store has promised.
func (p *promiseBound) keep(files *storeFiles, b protocol.Ballot) error {
	withinBound := p.proven && b.Round <= p.round
	if !files.identity.Role.Votes() || withinBound {
		return nil
	}
	round := max(b.Round, b.Round+promiseReach) // the sum may overflow
	if err := files.writeNote(boundName, binary.LittleEndian.AppendUint64(nil, round)); err != nil {
		return err
	}
	p.round = round
	p.proven = true
	return nil
}

// refuseSalvage returns the error for a voter whose log has the given damage, and whose bound is not proven. Open adds the remedy.
func (p *promiseBound) refuseSalvage(damage error) error {
	if p.damage != nil {
		damage = fmt.Errorf("%w: %w", damage, p.damage)
	}
	return fmt.Errorf("%w; the lost promises have no known bound, because %s is missing or damaged", damage, boundName)
}

// salvageBallot returns the ballot that voter id promises after a salvage: one above the
// highest that is left in its log, and above all that it may have lost. The bound must be proven.
func (p *promiseBound) salvageBallot(left protocol.Ballot, id protocol.NodeID) protocol.Ballot {
	return protocol.Ballot{Round: max(left.Round, p.round) + 1, Proposer: id, Incarnation: format.SalvageIncarnation}
}
