package storage

import (
	"crypto/rand"
	"errors"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"testing"

	"paxos/internal/base/crc"
	"paxos/internal/folder/datadir"
	"paxos/protocol"
	"paxos/vfs"
	"paxos/wal"
)

// votesIn commits a vote for each instance of a range, in separate batches.
func votesIn(t *testing.T, w *world, from, to protocol.Instance) {
	t.Helper()
	for i := from; i <= to; i++ {
		must(t, w.commit(vote(5, i)))
	}
}

func (w *world) segments() int { return w.store.Stats().Log.Segments }

// The event loop may call Covered at any time, even after the disk goroutine has
// made a vote durable and before the store has recorded the vote's position.
func TestAVoteIsCoveredOnlyWhenItsPlaceIsKnown(t *testing.T) {
	w := opened1(t)
	before := w.store.Covered()
	var b Batch
	b.Add(vote(5, 1))
	if _, err := w.store.log.Commit(&b.log); err != nil {
		t.Fatal(err)
	}
	if got := w.store.Covered(); got != before {
		t.Errorf("covered up to %v, want %v: the position of the vote is not recorded yet", got, before)
	}
}

// A program for format 1 would drop log segments that the database refers to.
func TestAProgramOfFormat1RefusesAStoreOfFormat2(t *testing.T) {
	w := opened1(t)
	must(t, w.commit(vote(5, 1)))
	must(t, w.save(w.freeze(1)))
	if st := w.store.DB.last; st.Votes != 0 || st.VotesSum == 0 {
		t.Errorf("%d votes with the sum %x: a program for format 1 would accept the store", st.Votes, st.VotesSum)
	}
}

// A checkpoint with many chunks writes the first ones in separate
// transactions. The segments that these refer to must be kept too.
func TestReferencesOfAllTransactionsKeepTheLog(t *testing.T) {
	w := opened1(t)
	w.store.DB.transactionBytes, w.store.DB.front.logBytes = 1, 1<<20
	votesIn(t, w, 1, 2)
	c := w.freeze(2)
	entries := []protocol.Extract{{Instance: 1, Block: vote(5, 1).Vote.Value}}
	c.Chunks = []Chunk{{Number: 0, InLog: w.store.DB.Find(entries)}, {Number: 1, Data: []byte("first")}, {Number: 2, Data: []byte("second")}}
	must(t, w.store.DB.Checkpoint(c))
	if n := w.store.Stats().Transactions; n != 2 {
		t.Fatalf("the checkpoint took %d transactions, want 2", n)
	}
	votesIn(t, w, 3, 80)
	must(t, w.store.DB.Checkpoint(w.freeze(80)))
	if data, err := w.store.Chunk(0); err != nil || string(data) != string(vote(5, 1).Vote.Value) {
		t.Errorf("chunk 0 has %d bytes, %v", len(data), err)
	}
}

// Instances without entries can still be decided: opened sessions and duplicate commands.
func TestAListThatStandsStillDoesNotKeepTheLog(t *testing.T) {
	w := opened1(t)
	votesIn(t, w, 1, 1)
	last := []protocol.Extract{{Instance: 1, Block: vote(5, 1).Vote.Value}}
	for i := protocol.Instance(2); i < 400; i++ {
		votesIn(t, w, i, i)
		c := w.freeze(i)
		c.HeadTail, c.HeadEntries = 0, last
		must(t, w.store.DB.Checkpoint(c))
	}
	if n, segments := len(w.store.log.votes.at), w.segments(); n > 2 || segments > 6 {
		t.Errorf("%d votes and %d segments are kept for one entry", n, segments)
	}
	if _, head, err := w.store.Reader.Head(); err != nil || len(head) == 0 {
		t.Errorf("a head of %d bytes, %v", len(head), err)
	}
}

// A chunk that temporarily cannot be read may be intact.
// The error must not advise operators to replace the store.
func TestAnErrorOfTheDiskIsNotTakenForDamage(t *testing.T) {
	w := opened1(t)
	votesIn(t, w, 1, 1)
	must(t, w.leave(0, 1))
	w.fsFaults.Arm(vfs.Fault{Kinds: vfs.OpOpen, N: 1, Err: errBoom})
	if _, err := w.store.Chunk(0); !errors.Is(err, errBoom) || errors.Is(err, ErrCorrupt) {
		t.Errorf("a chunk whose segment cannot be opened: %v", err)
	}
}

// The program that embeds the store may briefly reach its limit of open files.
func TestTooManyOpenFilesAreWaitedFor(t *testing.T) {
	w := opened1(t)
	votesIn(t, w, 1, 1)
	must(t, w.leave(0, 1))
	w.fsFaults.Arm(vfs.Fault{Kinds: vfs.OpOpen, N: 1, Err: syscall.EMFILE})
	if data, err := w.store.Chunk(0); err != nil || len(data) == 0 {
		t.Errorf("a chunk of %d bytes, %v", len(data), err)
	}
}

// A process that inspects a running store reads its files directly.
func TestAPinKeepsWhatItsViewRefersTo(t *testing.T) {
	w := onDisk(t, filepath.Join(t.TempDir(), "store"))
	votesIn(t, w, 1, 1)
	must(t, w.leave(0, 1))
	needed := wal.SegmentPath(filepath.Join(w.real, datadir.Log), w.store.DB.front.references[0].segment)
	pin, err := w.store.DB.Pin()
	must(t, err)
	must(t, w.shortenAll())
	for i := protocol.Instance(2); w.segments() < 4 && i < 3000; i++ {
		votesIn(t, w, i, i)
	}
	must(t, w.save(w.freeze(3000)))
	if _, err := os.Stat(needed); err != nil {
		t.Error(err)
	}
	pin.Release()
	must(t, w.save(w.freeze(3001)))
	if _, err := os.Stat(needed); err == nil {
		t.Errorf("%s is still there", needed)
	}
	must(t, w.close(nil))
}

// A start indexes no vote that the checkpoint has applied, so only the head's own reference keeps the segment.
func TestAHeadKeepsItsSegmentAfterARestart(t *testing.T) {
	w := opened1(t)
	w.store.DB.front.logBytes = 1 << 20
	votesIn(t, w, 1, 80)
	value := vote(5, 1).Vote.Value
	c := w.freeze(80)
	c.Head, c.HeadTail, c.HeadEntries = []byte("<>"), 1, []protocol.Extract{{Instance: 1, Block: value}}
	must(t, w.store.DB.Checkpoint(c))
	if w.store.DB.last.Covers.Segment < 2 {
		t.Fatal("the replay begins in the head's segment")
	}
	for range 2 { // the second start finds what the first one has left
		reopened(t, w)
		_, err := w.store.DB.ReleaseSpace()
		must(t, err)
		if _, head, err := w.store.Reader.Head(); err != nil || string(head) != "<"+string(value)+">" {
			t.Fatalf("a head of %d bytes, %v", len(head), err)
		}
	}
}

func TestAPinThatMakesTheLogTooLongIsLost(t *testing.T) {
	w := onDisk(t, filepath.Join(t.TempDir(), "store"))
	w.store.DB.front.logBytes = 2 * w.segmentBytes
	pin, err := w.store.DB.Pin()
	must(t, err)
	for i := protocol.Instance(1); i <= 8; i++ {
		voted := vote(5, i)
		voted.Vote.Value = make([]byte, w.segmentBytes/2)
		must(t, w.commit(voted))
	}
	must(t, w.save(w.freeze(8)))
	if w.store.DB.Pinned() {
		t.Errorf("the pin keeps %d segments", w.segments())
	}
	pin.Release()
	must(t, w.close(nil))
}

func TestTheExcessIsTheOldestChunksBeyondTheLimit(t *testing.T) {
	w := opened1(t)
	for i := protocol.Instance(1); i <= 3; i++ {
		votesIn(t, w, i, i)
		must(t, w.leave(uint64(i-1), i))
	}
	for i := protocol.Instance(4); w.store.DB.Backlog() == 0; i++ {
		if votesIn(t, w, i, i); i > 3000 || w.store.DB.Backlog() == 0 && w.store.DB.FirstExcess(math.MaxInt) != nil {
			t.Fatalf("after %d votes there is no backlog, and the excess is %v", i, w.store.DB.FirstExcess(math.MaxInt))
		}
	}
	votesIn(t, w, 3001, 3001)
	must(t, w.leave(3, 3001))
	if some, all := w.store.DB.FirstExcess(2), w.store.DB.FirstExcess(math.MaxInt); !slices.Equal(some, []uint64{0, 1}) || !slices.Equal(all, []uint64{0, 1, 2}) {
		t.Errorf("the first two are %v, and all are %v", some, all)
	}
}

// shortenAll moves all chunks out of the log.
func (w *world) shortenAll() error {
	var chunks []Chunk
	for n, data := range w.reference.chunks {
		chunks = append(chunks, Chunk{Number: n, Data: data})
	}
	return w.store.DB.MoveChunks(chunks)
}

func TestWhatWasDecidedInThePlaceOfOurVoteIsNotLookedForInIt(t *testing.T) {
	w := opened1(t)
	votesIn(t, w, 1, 2)
	mine := vote(5, 1).Vote.Value
	for what, x := range map[string]protocol.Extract{
		"another value":     {Instance: 1, Block: vote(4, 1).Vote.Value},
		"another place":     {Instance: 1, Offset: 1, Block: mine},
		"another instance":  {Instance: 2, Block: mine},
		"no vote":           {Instance: 3, Block: mine},
		"an unknown origin": {Block: mine},
		"a longer one":      {Instance: 1, Block: append(mine[:len(mine):len(mine)], 0)},
	} {
		if w.store.DB.Find([]protocol.Extract{x}) != nil {
			t.Errorf("%s was found", what)
		}
	}
	if w.store.DB.Find([]protocol.Extract{{Instance: 1, Block: mine}}) == nil {
		t.Error(fmt.Errorf("the vote's own value was not found"))
	}
}

// longVote commits a vote for instance 1 in a new store, and returns its value.
func longVote(t *testing.T) (*world, protocol.Value) {
	w, voted := onDisk(t, t.TempDir()), vote(5, 1)
	t.Cleanup(func() { must(t, w.close(nil)) })
	voted.Vote.Value = make(protocol.Value, 3*longBlock)
	rand.Read(voted.Vote.Value)
	must(t, w.commit(voted))
	return w, voted.Vote.Value
}

func TestAChecksumIsTheSameWithAndWithoutTheVote(t *testing.T) {
	w, voted := longVote(t)
	other := slices.Clone(voted)
	other[len(other)/2]++
	for n, v := range []protocol.Value{voted, slices.Clone(voted), other} {
		for _, from := range []int{0, 1, longBlock, 2 * longBlock, 2*longBlock + 1} {
			for _, to := range []int{len(v), len(v) - 1} {
				for _, i := range []protocol.Instance{1, 2} { // there is no vote for 2
					if got, want := w.store.DB.Extend(7, i, v[from:to]), crc.Extend(7, v[from:to]); got != want {
						t.Errorf("value %d, instance %d, bytes %d to %d: %x, want %x", n, i, from, to, got, want)
					}
				}
			}
		}
	}
}

func TestTheEndOfAVoteIsNotReadAgain(t *testing.T) {
	w, voted := longVote(t)
	want := crc.Of(voted[9:])
	voted[longBlock]++
	if got := w.store.DB.Extend(0, 1, voted[9:]); got != want {
		t.Errorf("%x, want %x, the checksum of the bytes in the log", got, want)
	}
}

func TestAHeadWithLongEntriesMatchesItsChecksum(t *testing.T) {
	w, voted := longVote(t)
	for _, w.store.DB.shortHead = range []int{1, 1 << 20} { // as references, and as a copy
		c := w.freeze(1)
		c.Head, c.HeadTail, c.HeadEntries = []byte("<>"), 1, []protocol.Extract{{Instance: 1, Offset: 9, Block: voted[9:]}}
		must(t, w.store.DB.Checkpoint(c))
		if _, head, err := w.store.Reader.Head(); err != nil || string(head) != "<"+string(voted[9:])+">" {
			t.Errorf("a head of %d bytes, %v", len(head), err)
		}
	}
}
