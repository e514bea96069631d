package storage

import (
	"cmp"
	"fmt"
	"slices"

	"paxos/internal/base/crc"
	"paxos/internal/core/section"
	"paxos/internal/folder/format"
	"paxos/protocol"
	"paxos/storage/kv"
)

// Checkpoint is a state of the process that replaces the front of the log.
//
// Invariant: a checkpoint erases no committed promise or round, and no committed vote above
// Applied (rules 2, 3 and 7). The store keeps these itself, so the caller may leave them out.
type Checkpoint struct {
	// Covers is the result of Store.Covered when the state was frozen. Pins reflects all
	// records before it, and possibly later ones.
	Covers Position
	// Promised and Round are raised to the highest that the store has.
	Promised protocol.Ballot
	Round    uint64
	// Pins replaces the bindings before Covers, and must have all that still count (rule 10). One that is
	// left out is erased on purpose: that is how a store forgets an acceptor that has left the cluster.
	Pins []protocol.StoreBinding
	// Applied is the instance up to which Head has the list. The votes up to it are erased; the others remain in the log.
	Applied protocol.Instance
	// Decided holds the decisions applied since the last checkpoint, for Reader.Decisions.
	Decided []protocol.Decision
	// Head is the head of the list at Applied, or nil for none. HeadEntries are not part of Head;
	// they belong at its offset HeadTail.
	Head        []byte
	HeadTail    int
	HeadEntries []protocol.Extract
	// Chunks holds the chunks completed since the last checkpoint.
	Chunks []Chunk
	// ChunkCount is the number of chunks that the head needs, numbered from 0. They must be
	// stored already or be in Chunks; a missing one is damage unless it is trimmed, or an image covers it.
	ChunkCount uint64
	// Floor is the number of chunks that are trimmed from the list. The checkpoint
	// deletes some of them, and ReleaseSpace the others. It may exceed ChunkCount: PutChunks stores later chunks.
	Floor uint64
	// Image, if not nil, holds the pieces of an image that this checkpoint installs. It covers
	// the entries of the list below ImageIndex, which need not be stored.
	Image      *ImageWriter
	ImageIndex uint64
	// Recovered ends Restored.Recovering. No vote that the store has lost may matter above Applied (rule 14).
	Recovered bool
}

// Chunk is an immutable part of the list, as it is stored and sent.
type Chunk struct {
	Number uint64
	// Data is the result of list.EncodeChunk, and empty only if InLog is set. The store
	// does not check it: the Raw bytes of a list.Chunk are accepted, and fail only when they are read.
	Data []byte
	// InLog, if not nil, is the result of Database.Find for the chunk.
	InLog *InLog
	// Room reports that the memory between the length and the capacity of Data is unused. If the
	// checksum fits there, Data is not copied.
	Room bool

	known section.Index // set by NewChunk; nil: the index is made when the chunk is written
}

// Checkpoint makes c durable in one transaction of the database; large numbers of chunks are
// written in earlier ones. It then drops the log that c covers and prepares the next
// segment. Commit may run concurrently. An error is permanent (rule 9). Checkpoint panics if
// c.Covers, c.Applied or c.ChunkCount is behind the last checkpoint, if c.Covers is beyond
// the durable log, if c.Promised or a pin is invalid, or if c.Pins contradicts an earlier pin.
func (d *Database) Checkpoint(c Checkpoint) error {
	if err := d.checkpoint(c); err != nil || c.Image == nil {
		return err
	}
	// What the image replaces is deleted last, in short transactions between which others get the lock.
	return d.dropUnneeded()
}

// checkpoint takes the steps of Checkpoint that no other transaction may come between.
func (d *Database) checkpoint(c Checkpoint) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	if err := d.firstErr.get(); err != nil {
		return err
	}
	p := d.planCheckpoint(c)
	// A crash among these transactions leaves extra chunks, which the previous checkpoint ignores.
	rest, err := d.writeFullTransactions(c.Chunks)
	if err != nil {
		return err
	}
	// The commit point. A crash before it leaves the previous checkpoint, whose log is still whole.
	doing := fmt.Sprintf("write the checkpoint at instance %s", c.Applied)
	if err := d.update(doing, func(tx kv.Tx) error { return d.writeCheckpoint(tx, p, rest) }); err != nil {
		return err
	}
	// Only from here on may the store give up what the checkpoint replaces (rule 7): first in memory, then on disk.
	d.checkpointed(p)
	if replacesUnread := d.unread && c.Recovered; replacesUnread {
		d.unread = false
		if err := d.releaseJournal(); err != nil {
			return err
		}
	}
	return d.dropFront("checkpoint")
}

// plannedCheckpoint is a Checkpoint with what the store adds to it. It is valid while Database.mu stays locked.
type plannedCheckpoint struct {
	Checkpoint
	next      state
	headInLog *InLog // nil: the head is copied
	named     Images
	trims     bool // Floor has raised named.Kept
}

// planCheckpoint determines what checkpoint c writes. It does not use the disk.
func (d *Database) planCheckpoint(c Checkpoint) *plannedCheckpoint {
	if end := d.log.End(); end.Less(c.Covers) {
		panic(fmt.Sprintf("storage: rule 7: a checkpoint covers the log up to %v, but it is durable up to %v only", c.Covers, end))
	}
	p := &plannedCheckpoint{Checkpoint: c}
	p.next = d.nextState(&p.Checkpoint)
	p.headInLog = d.findHead(&p.Checkpoint)
	p.named, p.trims = d.images.prepare(&p.Checkpoint)
	return p
}

// writeCheckpoint fills the transaction of a checkpoint. chunks are those that no earlier transaction has taken.
func (d *Database) writeCheckpoint(tx kv.Tx, p *plannedCheckpoint, chunks []Chunk) error {
	if err := d.writeChunks(tx, chunks); err != nil {
		return err
	}
	if d.metaDamaged.Swap(false) {
		if err := d.files.rewriteMeta(tx, p.named); err != nil {
			return err
		}
	}
	if p.trims { // in the same transaction, so that a policy costs no further sync
		trimmed := d.images.chunksBelow(tx, p.named.Kept, trimKeys, d.diskLow.Load())
		if err := d.deleteChunks(tx, trimmed); err != nil {
			return err
		}
	}
	return p.write(tx, &p.next, p.headInLog, p.named)
}

// checkpointed updates the store's memory for a checkpoint that is durable.
func (d *Database) checkpointed(p *plannedCheckpoint) {
	d.setLast(p.next)
	d.log.pins.add(p.Pins)
	d.front.setHead(p.headInLog)
	d.late = d.reader.decided.add(d.late, p.Decided, &d.log.votes) // first: it looks up the votes that the next step forgets
	d.log.votes.forget(p.Applied, p.HeadEntries, d.late, d.front.firstAllowed(d.log.Log))
	d.images.checkpointed(&p.Checkpoint, p.named)
	saved := uint64(len(p.Head)) + chunkBytes(p.Chunks)
	if p.headInLog == nil {
		saved += uint64(protocol.ExtractBytes(p.HeadEntries))
	}
	d.counters.add(Stats{Checkpoints: 1, SavedBytes: saved})
}

// nextState returns the state that checkpoint c makes durable. The caller holds mu.
func (d *Database) nextState(c *Checkpoint) state {
	next := c.state()
	d.addHeadEntries(&next, c)
	// The votes above Applied are only in the log, so a replay must begin before the oldest of them (rule 7).
	next.Covers = d.log.votes.replayStart(c.Covers, c.Applied)
	needsUnread := d.unread && !c.Recovered
	if needsUnread { // the unread blocks may have the only copies of votes
		d.keepUnread(&next)
	}
	next.recovering = d.last.recovering && !c.Recovered
	// Rules 2 and 3. The last state counts too, because it may have come from records that never reached the log.
	committed := d.log.votes.highestCommitted()
	next.Promised = highestBallot(next.Promised, d.last.Promised, committed.promise)
	next.Round = max(next.Round, d.last.Round, committed.round)
	next.mustFollow(&d.last)
	// A pin may be left out when its acceptor leaves the membership (rule 13), but never replaced.
	_, malformed := decodeState(next.encode())
	if err := cmp.Or(malformed, d.log.pins.check(next.bindings)); err != nil {
		panic(fmt.Sprintf("storage: Open would refuse the checkpoint: %v", err))
	}
	return next
}

// trimKeys limits the trimmed chunks that a checkpoint deletes. It exceeds the chunks of a usual one.
const trimKeys = 16 * dropKeys

// chunkBytes returns the size of the chunks in the database.
func chunkBytes(chunks []Chunk) (n uint64) {
	for _, c := range chunks {
		n += uint64(len(c.Data))
	}
	return n
}

// newState returns the state of an empty checkpoint.
func newState(covers Position) state {
	return state{stateFixed: stateFixed{Covers: covers, VotesSum: noVotes}}
}

// state returns the state of c, without its HeadEntries.
func (c *Checkpoint) state() state {
	st := newState(c.Covers)
	st.Promised = c.Promised
	st.Round = c.Round
	st.Applied = c.Applied
	st.ChunkCount = c.ChunkCount
	st.bindings = slices.SortedFunc(slices.Values(c.Pins), func(p, q protocol.StoreBinding) int { return cmp.Compare(p.Acceptor, q.Acceptor) })
	st.setHead(c.Head)
	return st
}

// addHeadEntries makes the length and checksum of the head in st cover the entries of c.
func (d *Database) addHeadEntries(st *state, c *Checkpoint) {
	if len(c.HeadEntries) == 0 {
		return // HeadTail need not be set
	}
	sum := crc.Of(c.Head[:c.HeadTail])
	for _, x := range c.HeadEntries {
		sum = d.Extend(sum, x.Instance, x.Block)
		st.HeadLen += uint64(len(x.Block))
	}
	st.HeadSum = crc.Extend(sum, c.Head[c.HeadTail:])
}

// headParts returns the parts of the head, with its entries inserted.
func (c *Checkpoint) headParts() [][]byte {
	if len(c.HeadEntries) == 0 {
		return [][]byte{c.Head}
	}
	parts := [][]byte{c.Head[:c.HeadTail]}
	for _, x := range c.HeadEntries {
		parts = append(parts, x.Block)
	}
	return append(parts, c.Head[c.HeadTail:])
}

// minHeadInLog is the minimum size, in bytes, of the head's entries for them to stay in the log.
const minHeadInLog = 64 << 10

// findHead returns the head with references to its entries in the log, or nil if the
// entries are short or not in the log.
func (d *Database) findHead(c *Checkpoint) *InLog {
	if protocol.ExtractBytes(c.HeadEntries) < d.shortHead {
		return nil
	}
	v := d.Find(c.HeadEntries)
	if v != nil {
		v.Before = c.Head[:c.HeadTail]
		v.After = c.Head[c.HeadTail:]
	}
	return v
}

// write writes the checkpoint, without its chunks, in transaction tx.
func (c *Checkpoint) write(tx kv.Tx, st *state, head *InLog, named Images) error {
	if err := tx.Clear(format.BucketVotes); err != nil { // format 1 kept its votes there
		return err
	}
	if err := c.writeHead(tx, head); err != nil {
		return err
	}
	if c.Image != nil {
		if err := c.Image.writeLast(tx); err != nil {
			return err
		}
	}
	if c.Image != nil || c.Floor > 0 {
		if err := named.write(tx); err != nil {
			return err
		}
	}
	return put(tx, format.BucketMeta, []byte(format.KeyState), st.encode())
}

func (c *Checkpoint) writeHead(tx kv.Tx, in *InLog) error {
	switch {
	case c.Head == nil:
		return tx.Delete(format.BucketMeta, []byte(format.KeyHead))
	case in != nil:
		return putInLog(tx, format.BucketMeta, []byte(format.KeyHead), in)
	}
	return put(tx, format.BucketMeta, []byte(format.KeyHead), slices.Concat(c.headParts()...))
}

// PutChunks makes chunks fetched from a peer durable before the checkpoint whose head needs them.
// Existing chunks are kept. An error is permanent (rule 9).
func (d *Database) PutChunks(chunks []Chunk) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	if len(chunks) == 0 {
		return d.firstErr.get()
	}
	last, err := d.writeFullTransactions(chunks)
	if err == nil {
		err = d.commitChunks(last)
	}
	if err == nil {
		d.counters.add(Stats{SavedBytes: chunkBytes(chunks)})
	}
	return err
}

// commitChunks writes at least one chunk, in a transaction of its own. An error is permanent.
func (d *Database) commitChunks(chunks []Chunk) error {
	doing := fmt.Sprintf("write %d chunks from number %d on", len(chunks), chunks[0].Number)
	return d.update(doing, func(tx kv.Tx) error { return d.writeChunks(tx, chunks) })
}

// defaultTransactionBytes limits the size of the chunks in one transaction; the last one may
// exceed it. A transaction holds its chunks in memory twice: with their checksums,
// and in the pages of the database.
const defaultTransactionBytes = 1 << 20

// checkpointFactor makes the transactions of a checkpoint larger than others, so that a usual checkpoint
// fits into a single one. Each takes two syncs, which a learner or a new member would otherwise pay for every MiB.
const checkpointFactor = 4

// writeFullTransactions writes chunks in transactions of checkpointFactor times the usual size until the rest fits into
// one, and returns the rest. Chunks never change, so it is safe to store them before the head that needs them.
func (d *Database) writeFullTransactions(chunks []Chunk) (last []Chunk, err error) {
	first, size := 0, 0
	for n, c := range chunks {
		size += len(c.Data)
		hasRoom := size/checkpointFactor < d.transactionBytes
		isLast := n+1 == len(chunks)
		if hasRoom || isLast {
			continue
		}
		if err := d.commitChunks(chunks[first : n+1]); err != nil {
			return nil, err
		}
		first, size = n+1, 0
	}
	return chunks[first:], nil
}
