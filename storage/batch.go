package storage

import (
	"paxos/internal/folder/format"
	"paxos/protocol"
	"paxos/wal"
)

// Batch collects records that one fdatasync makes durable. The zero value is an empty batch.
// Reset keeps the memory, so that Add does not allocate in steady use. A Batch must not be used
// concurrently: the node loop fills one while the disk goroutine commits another.
type Batch struct {
	log     wal.Batch
	scratch []byte
	votes   []votedIn
	pins    []protocol.StoreBinding
	invalid protocol.Record   // the first record that Open could not decode
	highest highest           // the promise and the round of the records
	learned protocol.Instance // the highest instance that the records show as decided
}

// votedIn is a vote in a batch.
type votedIn struct {
	vote *protocol.Vote
	at   int    // offset of its value from the start of the batch
	sum  uint32 // CRC-32C of its value
}

// Add appends a copy of a record. The value of a vote is not copied and must not be
// modified afterwards: the store refers to it until a checkpoint covers it.
// Store.Commit refuses the batch if a record is not valid.
func (b *Batch) Add(rec protocol.Record) {
	if b.invalid == nil && !protocol.ValidRecord(rec) {
		b.invalid = rec
	}
	switch rec := rec.(type) {
	case *protocol.Voted:
		b.addVote(rec)
		return
	case *protocol.Learned:
		b.addLearned(rec, rec.Decision.Instance)
		return
	case *protocol.LearnedVotes:
		b.addLearned(rec, rec.Mark.Last)
		return
	case *protocol.Promised:
		b.highest.raise(highest{promise: rec.Ballot})
	case *protocol.Round:
		b.highest.raise(highest{round: rec.Round})
	case *protocol.StoreBound:
		b.pins = append(b.pins, rec.Pin)
	}
	b.scratch = rec.AppendTo(b.scratch[:0])
	b.log.Add(uint8(rec.Type()), b.scratch)
}

// addLearned adds a record of decisions. A program that skips it learns them again from its peers.
// In the log it has the type of the identity, which every release skips, and its own type in the first byte.
func (b *Batch) addLearned(rec protocol.Record, last protocol.Instance) {
	b.learned = max(b.learned, last)
	b.scratch = format.AppendSkippable(b.scratch[:0], rec)
	b.log.Add(format.RecordFormatted, b.scratch)
}

func (b *Batch) addVote(v *protocol.Voted) {
	b.highest.raise(highest{promise: v.Vote.Ballot})
	b.scratch = v.AppendHead(b.scratch[:0])
	b.log.AddShared(uint8(v.Type()), b.scratch, v.Vote.Value)
	b.votes = append(b.votes, votedIn{&v.Vote, b.log.Payload() + len(b.scratch), b.log.PartSum()})
}

// Len returns the number of records.
func (b *Batch) Len() int { return b.log.Len() }

// Bytes returns the size of the records in the log; see Store.MaxBatchBytes.
func (b *Batch) Bytes() int { return b.log.Bytes() }

// Reset empties the batch, whether or not it was committed.
func (b *Batch) Reset() {
	b.log.Reset()
	clear(b.votes) // release the values
	b.votes = b.votes[:0]
	b.pins = b.pins[:0]
	b.invalid = nil
	b.highest = highest{}
	b.learned = 0
}
