package storage

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"reflect"
	"slices"

	"paxos/internal/lab/testutil/ensure"
	"paxos/protocol"
	"paxos/storage/kv"
	"paxos/vfs"
	"paxos/wal"
)

// must ends the test if an error is not nil.
var must = ensure.NoError

const testDir = "/data/acceptor-1"

var testIdentity = Identity{Cluster: 7, Role: protocol.RoleAcceptor, ID: 1}

// world is a simulated disk that can fail and lose
// power, a store on it, and the store's reference model.
type world struct {
	fs        *vfs.Mem
	dbs       *kv.Memory
	fsFaults  *vfs.Faulty
	dbFaults  *kv.Faulty
	store     *Store
	reference referenceModel
	drawn     protocol.StoreID
	mark      int64 // a log offset recorded by a test

	real         string // a directory on a real disk, used with bbolt instead of the simulated disk
	segmentBytes int64
	head         []byte // the first head of new stores
}

func newWorld(seed uint64) *world {
	w := &world{fs: vfs.NewMem(seed), dbs: kv.NewMemory()}
	w.reference.chunks = map[uint64][]byte{}
	w.armFaults(vfs.Fault{}, kv.Fault{})
	return w
}

// armFaults connects the disks again, with the given faults.
func (w *world) armFaults(f vfs.Fault, d kv.Fault) {
	w.fsFaults, w.dbFaults = vfs.NewFaulty(w.fs, f), kv.NewFaulty(w.dbs.Open, d)
}

// powerCut leaves the disks in the state after a power failure, without faults.
func (w *world) powerCut() {
	w.fs, w.dbs, w.store = w.fs.Crash(), w.dbs.Crash(), nil
	w.armFaults(vfs.Fault{}, kv.Fault{})
}

// kill leaves the disks in the state after kill -9, without faults.
func (w *world) kill() {
	w.fs.Kill()
	w.dbs.Kill()
	w.store = nil
	w.armFaults(vfs.Fault{}, kv.Fault{})
}

func (w *world) options(init bool) Options {
	if w.real != "" {
		return Options{Dir: w.real, Want: testIdentity, Init: init, Head: w.head, SegmentBytes: w.segmentBytes}
	}
	return Options{
		Dir: testDir, Want: testIdentity, Init: init, Head: w.head, FS: w.fsFaults, OpenDB: w.dbFaults.Open, SegmentBytes: 4096,
		RandomStore: func() protocol.StoreID { w.drawn++; return w.drawn }, LogBytes: 3 * 4096,
	}
}

func (w *world) open(init bool) (Restored, error) {
	s, r, err := Open(w.options(init))
	if err == nil {
		s.DB.shortHead = 0
	}
	w.store = s
	return r, err
}

// referenceModel has the state that the store must restore, in the simplest form: every
// record ever committed. A commit or checkpoint in flight may or may not have taken effect.
type referenceModel struct {
	acked      []protocol.Record
	inFlight   []protocol.Record
	checkpoint Checkpoint
	maybe      *Checkpoint
	chunks     map[uint64][]byte
}

// may records a checkpoint in flight.
func (t *referenceModel) may(c Checkpoint) {
	c = whole(c)
	t.maybe = &c
}

func (t *referenceModel) all() []protocol.Record { return slices.Concat(t.acked, t.inFlight) }

// expected returns the state after the records are applied to a checkpoint.
func expected(records []protocol.Record, c Checkpoint) Restored {
	r := Restored{Applied: c.Applied, Head: c.Head}
	votes, bindings := map[protocol.Instance]protocol.Vote{}, map[protocol.NodeID]protocol.StoreBinding{}
	promise := func(b protocol.Ballot) {
		if r.Promised.Less(b) {
			r.Promised = b
		}
	}
	for _, rec := range records {
		switch rec := rec.(type) {
		case *protocol.Promised:
			promise(rec.Ballot)
		case *protocol.Voted:
			promise(rec.Vote.Ballot)
			if old, found := votes[rec.Vote.Instance]; !found || old.Ballot.Less(rec.Vote.Ballot) {
				votes[rec.Vote.Instance] = rec.Vote
			}
		case *protocol.Round:
			r.Round = max(r.Round, rec.Round)
		case *protocol.StoreBound:
			bindings[rec.Pin.Acceptor] = rec.Pin
		}
	}
	for _, i := range slices.Sorted(maps.Keys(votes)) {
		if i > c.Applied {
			r.Votes = append(r.Votes, votes[i])
		}
	}
	for _, id := range slices.Sorted(maps.Keys(bindings)) {
		r.Pins = append(r.Pins, bindings[id])
	}
	return r
}

// matchReference checks that got is a possible state, and makes it the state of the model.
func (w *world) matchReference(got Restored) error {
	got.Log = wal.Report{}
	t := &w.reference
	after := t.checkpoint
	if t.maybe != nil {
		after = *t.maybe
	}
	without, with := expected(t.acked, t.checkpoint), expected(t.all(), after)
	switch {
	case reflect.DeepEqual(got, with):
		t.acked, t.checkpoint = t.all(), after
	case !reflect.DeepEqual(got, without):
		return fmt.Errorf("restored %s\nwant     %s\nor       %s", show(got), show(without), show(with))
	}
	t.inFlight, t.maybe = nil, nil
	return w.checkChunks()
}

func show(r Restored) string {
	var votes []string
	for _, v := range r.Votes {
		votes = append(votes, fmt.Sprintf("%s@%s:%d bytes", v.Instance, v.Ballot, len(v.Value)))
	}
	return fmt.Sprintf("promised %s round %d pins %v applied %s head %x votes %v", r.Promised, r.Round, r.Pins, r.Applied, r.Head, votes)
}

func (w *world) checkChunks() error {
	for _, n := range slices.Sorted(maps.Keys(w.reference.chunks)) {
		data, err := w.store.Chunk(n)
		if err != nil || !bytes.Equal(data, w.reference.chunks[n]) {
			return fmt.Errorf("chunk %d: %d bytes instead of %d, %w", n, len(data), len(w.reference.chunks[n]), err)
		}
	}
	applied, head, err := w.store.Reader.Head()
	if c := w.reference.checkpoint; err != nil || applied != c.Applied || !bytes.Equal(head, c.Head) {
		return fmt.Errorf("head %x at %s, want %x at %s, %w", head, applied, c.Head, c.Applied, err)
	}
	return nil
}

func (w *world) commit(records ...protocol.Record) error {
	w.reference.inFlight = records
	var b Batch
	for _, rec := range records {
		b.Add(rec)
	}
	if err := w.store.Commit(&b); err != nil {
		return err
	}
	w.reference.acked, w.reference.inFlight = w.reference.all(), nil
	return nil
}

// freeze returns a checkpoint of the state after the given instance was applied.
func (w *world) freeze(applied protocol.Instance) Checkpoint {
	applied = max(applied, w.reference.checkpoint.Applied)
	now := expected(w.reference.acked, Checkpoint{Applied: applied})
	c := Checkpoint{
		Covers: w.store.Covered(), Promised: now.Promised, Round: now.Round, Pins: now.Pins,
		Applied: applied, Head: fmt.Appendf(nil, "head at %s", applied),
	}
	if applied%2 == 1 { // a caller may leave these to the store
		c.Promised, c.Round = protocol.Ballot{}, 0
	}
	if n := len(now.Votes); n > 0 { // the list ends with the value of the last vote
		v := now.Votes[n-1]
		c.HeadTail, c.HeadEntries = len(c.Head)/2, []protocol.Extract{{Instance: v.Instance, Offset: 2, Block: v.Value[2:]}}
	}
	return c
}

// whole returns a checkpoint as it is restored.
func whole(c Checkpoint) Checkpoint {
	if c.Head != nil {
		c.Head = slices.Concat(c.headParts()...)
	}
	c.HeadEntries = nil
	return c
}

// leave stores a chunk that stays in the log. Its entries are the
// values of votes in ballot 5, without the first byte of each.
func (w *world) leave(number uint64, instances ...protocol.Instance) error {
	before := fmt.Appendf(nil, "chunk %d", number)
	var entries []protocol.Extract
	for _, i := range instances {
		entries = append(entries, protocol.Extract{Instance: i, Offset: 1, Block: vote(5, i).Vote.Value[1:]})
	}
	in := w.store.DB.Find(entries)
	if in == nil {
		return fmt.Errorf("the log does not have the votes for instances %v", instances)
	}
	in.Before, in.After = before, []byte("its end")
	data := append(protocol.JoinExtracts(before, entries), in.After...)
	if err := w.store.DB.PutChunks([]Chunk{{Number: number, InLog: in}}); err != nil {
		return err
	}
	w.stored([]Chunk{{Number: number, Data: data}})
	return nil
}

// shorten moves chunks out of the log if it is too long.
func (w *world) shorten() error {
	var chunks []Chunk
	for _, n := range w.store.DB.FirstExcess(2) {
		chunks = append(chunks, Chunk{Number: n, Data: w.reference.chunks[n]})
	}
	if len(chunks) == 0 {
		return nil
	}
	return w.store.DB.MoveChunks(chunks)
}

func (w *world) save(c Checkpoint, chunks ...uint64) error {
	c.Chunks = chunksOf(chunks)
	w.reference.may(c)
	if err := w.store.DB.Checkpoint(c); err != nil {
		return err
	}
	w.saved(c)
	return nil
}

func (w *world) saved(c Checkpoint) {
	w.reference.checkpoint, w.reference.maybe = whole(c), nil
	w.stored(c.Chunks)
}

func (w *world) putChunks(numbers ...uint64) error {
	chunks := chunksOf(numbers)
	if err := w.store.DB.PutChunks(chunks); err != nil {
		return err
	}
	w.stored(chunks)
	return nil
}

func (w *world) stored(chunks []Chunk) {
	for _, c := range chunks {
		w.reference.chunks[c.Number] = c.Data
	}
}

func (w *world) close(final *Checkpoint) error {
	if final != nil {
		w.reference.may(*final)
	}
	if err := w.store.Close(final); err != nil {
		return err
	}
	if final != nil {
		w.saved(*final)
	}
	return nil
}

// bigChunk is the number of the first chunk that takes a transaction of its own.
const bigChunk = 1000

// chunksOf returns the chunks with these numbers.
// The contents of a chunk depend only on its number.
func chunksOf(numbers []uint64) []Chunk {
	var chunks []Chunk
	for _, n := range numbers {
		size := 50 + int(n)
		if n >= bigChunk {
			size = defaultTransactionBytes*2/3 + int(n)
		}
		chunks = append(chunks, Chunk{Number: n, Data: bytes.Repeat([]byte{byte(n) + 1}, size)})
	}
	return chunks
}

func ballot(round uint64) protocol.Ballot {
	return protocol.Ballot{Round: round, Proposer: protocol.NodeID(1 + round%2), Incarnation: 9}
}

// vote returns a vote. Each ballot has only one value for an instance.
func vote(round uint64, i protocol.Instance) *protocol.Voted {
	v := bytes.Repeat([]byte{byte(round), byte(i)}, 40+int(i)%50)
	return &protocol.Voted{Vote: protocol.Vote{Ballot: ballot(round), Instance: i, Value: v}}
}

func binding(id protocol.NodeID) *protocol.StoreBound {
	return &protocol.StoreBound{Pin: protocol.StoreBinding{Acceptor: id, Store: protocol.StoreID(100 + id)}}
}

// anyRecord returns a random record for an instance near i.
func anyRecord(rng *rand.Rand, i protocol.Instance) protocol.Record {
	round := 1 + rng.Uint64N(5)
	switch rng.IntN(8) {
	case 0:
		return &protocol.Promised{Ballot: ballot(round)}
	case 1:
		return &protocol.Round{Round: round}
	case 2:
		return binding(protocol.NodeID(1 + rng.IntN(4)))
	}
	return vote(round, i+protocol.Instance(rng.IntN(10)))
}

// script formats a store, uses it, closes it cleanly, and does
// so again without formatting. It stops at the first error.
func (w *world) script() error {
	if _, err := w.open(true); err != nil {
		return err
	}
	if err := w.busy(1); err != nil {
		return err
	}
	w.store.DB.transactionBytes = defaultTransactionBytes / 2 / checkpointFactor // less than a big chunk
	if err := w.save(w.freeze(38), bigChunk, bigChunk+1); err != nil {
		return err
	}
	final := w.freeze(40)
	if err := w.close(&final); err != nil {
		return err
	}
	if r, err := w.open(false); err != nil {
		return err
	} else if err := w.matchReference(r); err != nil {
		return err
	}
	if err := w.busy(2); err != nil {
		return err
	}
	return w.close(nil)
}

// busy commits records, stores chunks, and writes
// checkpoints that are older than the end of the log.
func (w *world) busy(seed uint64) error {
	rng := rand.New(rand.NewPCG(seed, 1))
	for n := range uint64(4) {
		at := protocol.Instance(10*n + 1)
		if err := w.commit(anyRecord(rng, at), anyRecord(rng, at), vote(3, at)); err != nil {
			return err
		}
		if err := w.putChunks(10*seed+2*n, 10*seed+2*n+1); err != nil {
			return err
		}
		frozen := w.freeze(at + 2)
		for range 8 {
			if err := w.commit(vote(4, at+1), vote(4, at+2), vote(5, at+9), anyRecord(rng, at)); err != nil {
				return err
			}
		}
		if err := w.leave(200+10*seed+n, at+9, at+9); err != nil {
			return err
		}
		if err := w.save(frozen, 10*seed+2*n, 10*seed+2*n+1, 100+n); err != nil {
			return err
		}
		if err := w.shorten(); err != nil {
			return err
		}
	}
	return nil
}

var errBoom = errors.New("boom")
