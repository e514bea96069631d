package storage

import (
	"bytes"
	"sync"

	"paxos/internal/base/crc"
	"paxos/protocol"
)

// votePositions records the positions of this process's durable votes in the log, as far as a
// checkpoint may refer to them or must be able to find them again.
type votePositions struct {
	mu  sync.Mutex // guards all fields
	at  map[protocol.Instance]votePosition
	end Position // of the log; at holds all earlier votes, except forgotten ones

	highest highest // of all records before end

	checked map[protocol.Instance]protocol.Vote // the memory of check, which is empty between its calls

	trusted Position // the log before it may be damaged, so no new reference may point there
}

// highest is what remains of a sequence of promises, votes and rounds when its records are dropped.
type highest struct {
	promise protocol.Ballot // a vote is a promise too (rule 2)
	round   uint64
}

// raise adds further records.
func (h *highest) raise(by highest) {
	h.promise = highestBallot(h.promise, by.promise)
	h.round = max(h.round, by.round)
}

func highestBallot(ballots ...protocol.Ballot) (top protocol.Ballot) {
	for _, b := range ballots {
		if top.Less(b) {
			top = b
		}
	}
	return top
}

// open records the restored votes of a log that ends at end, and returns the records of those that are not in it.
func (v *votePositions) open(r *Replay, restored []protocol.Vote, end Position) (missing []protocol.Record) {
	v.at = make(map[protocol.Instance]votePosition)
	v.checked = make(map[protocol.Instance]protocol.Vote)
	v.end = end
	v.highest = highest{promise: r.Promised, round: r.Round}
	for _, vote := range restored {
		if at, found := r.valuePositions[vote.Instance]; found {
			v.at[vote.Instance] = votePosition{ballot: vote.Ballot, value: vote.Value, sum: crc.Of(vote.Value), at: at, from: r.covers}
			continue
		}
		missing = append(missing, &protocol.Voted{Vote: vote})
	}
	return missing
}

// covered returns the end of the log, as far as its votes are recorded.
func (v *votePositions) covered() Position {
	v.mu.Lock()
	defer v.mu.Unlock()
	return v.end
}

// get returns the vote for an instance, or zero.
func (v *votePositions) get(i protocol.Instance) votePosition {
	v.mu.Lock()
	defer v.mu.Unlock()
	return v.at[i]
}

// highestCommitted returns the highest promise and round that were restored or committed.
func (v *votePositions) highestCommitted() highest {
	v.mu.Lock()
	defer v.mu.Unlock()
	return v.highest
}

// distrust makes checkpoints copy the values that are in the log so far.
func (v *votePositions) distrust() {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.trusted = v.end
}

// votePosition is the durable vote of the highest ballot for an instance.
type votePosition struct {
	ballot protocol.Ballot
	value  protocol.Value
	sum    uint32   // CRC-32C of the value
	at     Position // of the value's first byte
	from   Position // a replay from this position includes the vote
}

// check returns an error if a batch has a second value for the highest ballot of an instance (rule 3).
func (v *votePositions) check(b *Batch) error {
	v.mu.Lock()
	defer v.mu.Unlock()
	defer clear(v.checked)
	for _, in := range b.votes {
		old, found := v.checked[in.vote.Instance]
		if !found {
			p := v.at[in.vote.Instance]
			old = protocol.Vote{Ballot: p.ballot, Value: p.value}
		}
		if err := checkOneValue(old, *in.vote); err != nil {
			return err
		}
		if old.Ballot.Less(in.vote.Ballot) {
			v.checked[in.vote.Instance] = *in.vote
		}
	}
	return nil
}

// add records a durable batch that starts at batch and ends at end.
func (v *votePositions) add(b *Batch, batch, end Position) {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.highest.raise(b.highest) // under the same lock as end, or a checkpoint could cover the batch without it
	for _, in := range b.votes {
		if p, found := v.at[in.vote.Instance]; found && in.vote.Ballot.Less(p.ballot) {
			continue
		}
		at := Position{Segment: batch.Segment, Offset: batch.Offset + int64(in.at)}
		v.at[in.vote.Instance] = votePosition{in.vote.Ballot, in.vote.Value, in.sum, at, v.end}
	}
	v.end = end
}

// forget drops the votes up to an applied instance, with two exceptions. Votes with the last
// entries of the list are kept, because the next head, or the chunk that it becomes, may refer to
// them. Votes for late decisions are kept for the lookup at the next checkpoint. Votes before
// segment first are always dropped, so that a list that does not grow does not retain the log.
func (v *votePositions) forget(applied protocol.Instance, last []protocol.Extract, late []protocol.Decision, first uint64) {
	needed := make(map[protocol.Instance]bool, len(last))
	for _, x := range last {
		needed[x.Instance] = true
	}
	for _, d := range late {
		needed[d.Instance] = true
	}
	v.mu.Lock()
	defer v.mu.Unlock()
	for i, p := range v.at {
		if i <= applied && (!needed[i] || p.at.Segment < first) {
			delete(v.at, i)
		}
	}
}

// firstSegment returns the first segment that holds a vote, or most if that is lower.
func (v *votePositions) firstSegment(most uint64) uint64 {
	v.mu.Lock()
	defer v.mu.Unlock()
	for _, p := range v.at {
		most = min(most, p.at.Segment)
	}
	return most
}

// replayStart returns the position, at or before from, where replay must start to find all votes above
// an instance. A vote that is not recorded is not durable yet and will be written after from.
func (v *votePositions) replayStart(from Position, above protocol.Instance) Position {
	v.mu.Lock()
	defer v.mu.Unlock()
	for i, p := range v.at {
		if i > above && p.from.Less(from) {
			from = p.from
		}
	}
	return from
}

// find returns the positions of the votes for the instances of entries, or nil if one is missing.
func (v *votePositions) find(entries []protocol.Extract) []votePosition {
	v.mu.Lock()
	defer v.mu.Unlock()
	places := make([]votePosition, 0, len(entries))
	for _, x := range entries {
		p, found := v.at[x.Instance]
		if !found || p.at.Less(v.trusted) {
			return nil
		}
		places = append(places, p)
	}
	return places
}

// ref refers to a part of the value.
func (p *votePosition) ref(from, to int) ref {
	r := ref{segment: p.at.Segment, offset: p.at.Offset + int64(from), bytes: to - from}
	if to == len(p.value) && from < r.bytes { // usually; then the longer part need not be read
		r.sum = crc.Join(crc.Of(p.value[:from]), p.sum, r.bytes)
	} else {
		r.sum = crc.Of(p.value[from:to])
	}
	return r
}

// longBlock is the size, in bytes, from which joining two checksums is faster than computing one.
const longBlock = 8 << 10

// Extend extends a CRC-32C by a block of an instance's value. If the block is long and is the end of this
// process's durable vote, Extend uses the checksum that was computed for the log, and need not read it.
// The result then describes the bytes on disk, even if their copy in memory was damaged after the vote.
func (d *Database) Extend(sum uint32, i protocol.Instance, block []byte) uint32 {
	if len(block) < longBlock {
		return crc.Extend(sum, block)
	}
	p := d.log.votes.get(i)
	if !bytes.HasSuffix(p.value, block) { // takes no time if both are the same memory
		return crc.Extend(sum, block)
	}
	return crc.Join(sum, p.ref(len(p.value)-len(block), len(p.value)).sum, len(block))
}

// minMeanRef is the minimum mean size, in bytes, of the data behind a reference. Smaller
// pieces are copied to the database.
const minMeanRef = 64

// Find returns references to entries of the list in the log, to be stored instead of a copy. It
// returns nil if the pieces are too small or too many, or if an entry is in no vote with a known,
// trusted position. Of the votes before the last start, only those above the restored checkpoint
// have one. A learner has no votes, so its checkpoints copy all values.
func (d *Database) Find(entries []protocol.Extract) *InLog {
	if len(entries) == 0 || len(entries) > maxRefs || protocol.ExtractBytes(entries) < minMeanRef*len(entries) {
		return nil
	}
	places := d.log.votes.find(entries)
	if places == nil {
		return nil
	}
	v := &InLog{refs: make([]ref, 0, len(entries)), entries: entries}
	for i, x := range entries {
		p, end := places[i], x.Offset+len(x.Block)
		if end > len(p.value) || !bytes.Equal(p.value[x.Offset:end], x.Block) {
			return nil // the decided value is not the one this process voted for
		}
		v.refs = append(v.refs, p.ref(x.Offset, end))
	}
	return v
}
