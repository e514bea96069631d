package storage

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"

	"paxos/internal/folder/datadir"
	"paxos/internal/folder/format"
	"paxos/protocol"
	"paxos/vfs"
)

func opened1(t *testing.T) *world {
	t.Helper()
	w := newWorld(1)
	_, err := w.open(true)
	must(t, err)
	return w
}

func reopened(t *testing.T, w *world) Restored {
	t.Helper()
	w.kill()
	r, err := w.open(false)
	must(t, err)
	return r
}

func TestAVoteIsAPromise(t *testing.T) {
	w := opened1(t)
	must(t, w.commit(vote(7, 1), &protocol.Promised{Ballot: ballot(3)}))
	if r := reopened(t, w); r.Promised != ballot(7) {
		t.Errorf("promised %s in the log", r.Promised)
	}
	c := w.freeze(1)
	c.Promised = ballot(3) // the vote is applied, but still a promise
	must(t, w.save(c))
	if r := reopened(t, w); r.Promised != ballot(7) {
		t.Errorf("promised %s in the checkpoint", r.Promised)
	}
}

func TestACheckpointKeepsWhatItsCallerLeavesOut(t *testing.T) {
	for _, restart := range []bool{false, true} {
		// Up to instance 2, the log stays for the last vote. From 3 on, only the checkpoint has the promise and the round.
		for applied := range protocol.Instance(5) {
			w := opened1(t)
			must(t, w.commit(vote(5, 1), vote(5, 3)))
			must(t, w.commit(&protocol.Promised{Ballot: ballot(7)}, &protocol.Round{Round: 9}))
			must(t, w.commit(&protocol.Promised{Ballot: ballot(6)}, &protocol.Round{Round: 8}))
			if restart {
				reopened(t, w)
			}
			must(t, w.save(Checkpoint{Covers: w.store.Covered(), Applied: applied, Head: []byte("head")}))
			if err := w.matchReference(reopened(t, w)); err != nil {
				t.Errorf("instance %d, after a restart: %t: %v", applied, restart, err)
			}
		}
	}
}

// A checkpoint does not wait for the records in flight, so its promise and round may never reach the log.
func TestACheckpointKeepsThePromiseAndRoundOfTheOneBefore(t *testing.T) {
	w := opened1(t)
	must(t, w.store.DB.Checkpoint(Checkpoint{Covers: w.store.Covered(), Promised: ballot(7), Round: 9}))
	must(t, w.store.DB.Checkpoint(Checkpoint{Covers: w.store.Covered(), Promised: ballot(6), Round: 8}))
	if r := reopened(t, w); r.Promised != ballot(7) || r.Round != 9 {
		t.Errorf("promised %s, round %d", r.Promised, r.Round)
	}
}

func TestAnAppliedVoteIsNotReplayed(t *testing.T) {
	w := opened1(t)
	must(t, w.commit(vote(5, 1)))
	must(t, w.save(Checkpoint{Covers: w.store.Covered(), Applied: 1}))
	if r := reopened(t, w); r.Log.Records != 0 {
		t.Errorf("%d records were replayed", r.Log.Records)
	}
}

func TestACheckpointMayOnlyGoForward(t *testing.T) {
	w := opened1(t)
	must(t, w.commit(vote(7, 1), vote(7, 20), &protocol.Round{Round: 9}, binding(1)))
	counted := func() Checkpoint { c := w.freeze(10); c.ChunkCount = 1; return c }
	must(t, w.save(counted(), 0))
	back := map[string]func(*Checkpoint){
		"rule 7": func(c *Checkpoint) { c.Applied = 9 },
		"chunks": func(c *Checkpoint) { c.ChunkCount-- },
		"rule 10": func(c *Checkpoint) {
			c.Pins = []protocol.StoreBinding{{Acceptor: c.Pins[0].Acceptor, Store: c.Pins[0].Store + 1}}
		},
		"back":    func(c *Checkpoint) { c.Covers = w.store.DB.last.Covers; c.Covers.Offset-- },
		"durable": func(c *Checkpoint) { c.Covers.Offset++ },
	}
	for rule, change := range back {
		c := counted()
		change(&c)
		if got := panicOf(func() { _ = w.store.DB.Checkpoint(c) }); !strings.Contains(got, rule) {
			t.Errorf("%s: %q", rule, got)
		}
	}
	must(t, w.save(counted())) // the store still works
	without := counted()       // the bound acceptor is no longer a member
	without.Pins = nil
	must(t, w.save(without))
}

func panicOf(do func()) (text string) {
	defer func() { text = fmt.Sprint(recover()) }()
	do()
	return
}

func TestReplayFromBeforeTheFrozenStateChangesNothing(t *testing.T) {
	w := opened1(t)
	covers := w.store.Covered() // long before the state is frozen
	must(t, w.commit(vote(1, 1), vote(2, 5), binding(1), &protocol.Round{Round: 3}))
	must(t, w.commit(vote(4, 5), vote(4, 9)))
	c := w.freeze(4)
	c.Covers = covers
	must(t, w.save(c))
	must(t, w.matchReference(reopened(t, w)))
}

// commitUnchecked writes records that Store.Commit refuses.
func (w *world) commitUnchecked(records ...protocol.Record) error {
	_, err := w.store.log.Commit(&batchOf(records...).log)
	return err
}

func TestTwoValuesOfOneBallotAreDamage(t *testing.T) {
	w := opened1(t)
	must(t, w.commit(vote(1, 1)))
	must(t, w.commitUnchecked(otherValue(1, 1)))
	w.kill()
	if _, err := w.open(false); !errors.Is(err, ErrCorrupt) || !strings.Contains(err.Error(), "rule 3") {
		t.Errorf("opened: %v", err)
	}
}

// After a downgrade, the error must not advise operators to replace the disk.
func TestARecordOfALaterVersionIsNoDamage(t *testing.T) {
	w := opened1(t)
	var b Batch
	b.log.Add(uint8(protocol.RecordLearnedVotes)+1, []byte("what this version does not know"))
	must(t, w.store.Commit(&b))
	must(t, w.close(nil))
	if _, err := w.open(false); !errors.Is(err, ErrForeign) || errors.Is(err, ErrCorrupt) || !strings.Contains(err.Error(), "later version") {
		t.Error(err)
	}
}

func TestTwoBindingsOfOneAcceptorAreDamage(t *testing.T) {
	w := opened1(t)
	must(t, w.commitUnchecked(binding(1), otherStore(1)))
	w.kill()
	if _, err := w.open(false); !errors.Is(err, ErrCorrupt) || !strings.Contains(err.Error(), "rule 10") {
		t.Errorf("opened: %v", err)
	}
}

func TestChunksAreImmutable(t *testing.T) {
	w := opened1(t)
	must(t, w.putChunks(3))
	must(t, w.store.DB.PutChunks([]Chunk{{Number: 3, Data: []byte("other")}, {Number: 4, Data: []byte("new")}}))
	if got, err := w.store.Chunk(3); err != nil || !bytes.Equal(got, chunksOf([]uint64{3})[0].Data) {
		t.Errorf("chunk 3: %q, %v", got, err)
	}
	if got, err := w.store.Chunk(5); got != nil || err != nil {
		t.Errorf("chunk 5 is not there: %q, %v", got, err)
	}
}

// A fetched chunk is a slice of the received bytes, which must not be overwritten.
func TestOnlyBehindAChunkWithRoomAnythingIsWritten(t *testing.T) {
	w := opened1(t)
	arrived := []byte("one chunk, and another one")
	must(t, w.store.DB.PutChunks([]Chunk{{Number: 0, Data: arrived[:9]}, {Number: 1, Data: slices.Grow([]byte("mine"), ChunkRoom), Room: true}}))
	if string(arrived) != "one chunk, and another one" {
		t.Errorf("the received bytes were changed to %q", arrived)
	}
	for n, want := range []string{"one chunk", "mine"} {
		if got, err := w.store.Chunk(uint64(n)); err != nil || string(got) != want {
			t.Errorf("chunk %d: %q, %v; want %q", n, got, err, want)
		}
	}
}

func TestAChunkThatTheHeadNeedsMayNotBeMissing(t *testing.T) {
	w := opened1(t)
	c := w.freeze(5)
	c.ChunkCount = 2
	must(t, w.save(c, 0, 1))
	if data, err := w.store.Chunk(2); data != nil || err != nil {
		t.Errorf("chunk 2: %q, %v", data, err)
	}
	w.dbs.Damage(testDB, format.BucketChunks, format.NumberKey(1), lose)
	if _, err := w.store.Chunk(1); !errors.Is(err, ErrCorrupt) || !strings.Contains(err.Error(), "chunk 1") {
		t.Errorf("chunk 1: %v", err)
	}
}

// Chunks are stored as soon as they fill a transaction, so they slightly exceed its limit.
func TestChunksThatJustReachATransactionTakeOne(t *testing.T) {
	w := opened1(t)
	var chunks []Chunk
	for n := range uint64(4) {
		chunks = append(chunks, Chunk{Number: n, Data: bytes.Repeat([]byte{byte(n)}, 300<<10)})
	}
	must(t, w.store.DB.PutChunks(chunks))
	if st := w.store.Stats(); st.Transactions != 1 {
		t.Errorf("%d transactions for %d bytes", st.Transactions, st.SavedBytes)
	}
	for _, c := range chunks {
		if got, err := w.store.Chunk(c.Number); err != nil || !bytes.Equal(got, c.Data) {
			t.Errorf("chunk %d: %d bytes, %v", c.Number, len(got), err)
		}
	}
}

func TestManyChunksTakeSeveralTransactions(t *testing.T) {
	w := opened1(t)
	c := w.freeze(5)
	for n := range uint64(10) {
		c.Chunks = append(c.Chunks, Chunk{Number: n, Data: bytes.Repeat([]byte{byte(n)}, checkpointFactor*300<<10)})
	}
	w.reference.may(c)
	must(t, w.store.DB.Checkpoint(c))
	w.saved(c)
	if st := w.store.Stats(); st.Transactions != 3 || st.Checkpoints != 1 {
		t.Errorf("%+v", st)
	}
	must(t, w.matchReference(reopened(t, w)))
}

func TestACheckpointWithoutAHeadLeavesNone(t *testing.T) {
	w := opened1(t)
	must(t, w.save(w.freeze(4)))
	c := w.freeze(8)
	c.Head = nil
	must(t, w.save(c))
	if applied, head, err := w.store.Reader.Head(); applied != 8 || head != nil || err != nil {
		t.Errorf("head %q at %s, %v", head, applied, err)
	}
	must(t, w.matchReference(reopened(t, w)))
}

func TestTheLogStaysBoundedAndItsFilesAreRecycled(t *testing.T) {
	w := opened1(t)
	for i := range protocol.Instance(300) {
		must(t, w.commit(vote(1, 3*i+1), vote(1, 3*i+2), vote(1, 3*i+3)))
		if i%10 == 9 {
			must(t, w.save(w.freeze(3*i)))
		}
	}
	if st := w.store.Stats().Log; st.Segments > 4 || st.Recycled < 10 || st.DiskBytes > 10*4096 {
		t.Errorf("%+v", st)
	}
	must(t, w.matchReference(reopened(t, w)))
}

func TestACommitTakesOneSync(t *testing.T) {
	w := opened1(t)
	before := w.store.Stats()
	must(t, w.commit(vote(1, 1), vote(1, 2)))
	must(t, w.commit(vote(1, 3)))
	if st := w.store.Stats(); st.Log.Syncs != before.Log.Syncs+2 || st.Log.Commits != 2 || st.Log.Records != 3 {
		t.Errorf("%+v", st.Log)
	}
	must(t, w.save(w.freeze(2), 1, 2))
	must(t, w.putChunks(3))
	if st := w.store.Stats(); st.Checkpoints != 1 || st.Transactions != 2 || st.DatabaseBytes == 0 {
		t.Errorf("%+v", st)
	}
}

func TestAfterCloseEverythingReportsIt(t *testing.T) {
	w := opened1(t)
	final := w.freeze(3)
	must(t, w.close(&final))
	var b Batch
	_, _, errHead := w.store.Reader.Head()
	for i, err := range []error{w.store.Commit(&b), w.store.DB.Checkpoint(final), w.store.DB.PutChunks(nil), errHead, w.store.Close(nil)} {
		if !errors.Is(err, ErrClosed) {
			t.Errorf("call %d: %v", i, err)
		}
	}
	r, err := w.open(false)
	must(t, err)
	if !r.Log.Clean {
		t.Errorf("report %+v after a clean end", r.Log)
	}
	must(t, w.matchReference(r))
}

func TestAStoreThatFailedReportsItWhenItIsClosed(t *testing.T) {
	w := opened1(t)
	w.dbFaults.Arm(kvCommitFault)
	first := w.save(w.freeze(1))
	if err := w.store.Close(nil); !errors.Is(first, errBoom) || err != first { //nolint:errorlint // the identical error
		t.Errorf("close: %v, want %v", err, first)
	}
}

func TestTheFirstErrorIsTheOne(t *testing.T) {
	var e firstError
	first := e.end(errBoom)
	if got := e.end(errors.New("second")); got != first || e.get() != first { //nolint:errorlint // the identical error
		t.Errorf("%v, then %v", first, got)
	}
}

func TestAnUnreadableChunkEndsTheStore(t *testing.T) {
	w := opened1(t)
	must(t, w.putChunks(1, 2))
	w.dbs.Damage(testDB, format.BucketChunks, format.NumberKey(1), flipLast)
	_, first := w.store.Chunk(1)
	if !errors.Is(first, ErrCorrupt) || !strings.Contains(first.Error(), datadir.Database) {
		t.Errorf("chunk 1: %v", first)
	}
	if _, err := w.store.Chunk(2); err != first { //nolint:errorlint // the identical error
		t.Errorf("chunk 2: %v", err)
	}
}

// These goroutines run concurrently in a node. Run this test with -race.
func TestCommitCheckpointAndReadersRunBesideEachOther(t *testing.T) {
	w := opened1(t)
	var wg sync.WaitGroup
	covers := make(chan Checkpoint, 1)
	wg.Go(func() { // the background writer
		for c := range covers {
			must(t, w.store.DB.Checkpoint(c))
			must(t, w.store.DB.PutChunks(chunksOf([]uint64{500 + uint64(c.Applied)})))
		}
	})
	done := make(chan struct{})
	for range 2 {
		wg.Go(func() { // a transfer to a peer
			for {
				select {
				case <-done:
					return
				default:
				}
				applied, head, err := w.store.Reader.Head()
				must(t, err)
				if head != nil && string(head) != fmt.Sprintf("head at %s", applied) {
					t.Errorf("head %q at %s", head, applied)
				}
				if data, err := w.store.Chunk(uint64(applied)); err != nil || applied > 0 && data == nil {
					t.Errorf("chunk %s: %q, %v", applied, data, err)
				}
				w.store.Stats()
			}
		})
	}
	for i := range protocol.Instance(200) { // the event loop and the disk goroutine in one
		must(t, w.commit(vote(1, i+1)))
		select {
		case covers <- Checkpoint{
			Covers: w.store.Covered(), Promised: ballot(1), Applied: i, Head: fmt.Appendf(nil, "head at %s", i),
			Chunks: chunksOf([]uint64{uint64(i)}),
		}:
		default:
		}
	}
	close(covers)
	close(done)
	wg.Wait()
}

func TestTheSizeOfTheStateIsFixed(t *testing.T) {
	st := newState(Position{})
	st.bindings = []protocol.StoreBinding{binding(1).Pin, binding(2).Pin, binding(3).Pin}
	if got, want := len(st.encode()), 85+3*12; got != want {
		t.Errorf("%d bytes, want %d", got, want)
	}
}

func TestACommitSyncsThroughTheOption(t *testing.T) {
	o, fails := newWorld(1).options(true), false
	o.Sync = func(f vfs.File) error {
		if fails {
			return errBoom
		}
		return f.Sync()
	}
	s, _, err := Open(o)
	must(t, err)
	defer s.Close(nil)
	var b Batch
	b.Add(&protocol.Round{Round: 1})
	if fails = true; !errors.Is(s.Commit(&b), errBoom) {
		t.Error("the commit did not call Options.Sync")
	}
}
