package node

import (
	"fmt"
	"time"

	"paxos/internal/base/ahead"
	"paxos/internal/base/scratch"
	"paxos/internal/node/catchup"
	"paxos/internal/node/compare"
	"paxos/internal/node/groupcommit"
	"paxos/internal/node/machine"
	"paxos/internal/node/meter"
	"paxos/internal/node/repair"
	"paxos/internal/node/sweep"
	"paxos/list"
	"paxos/protocol"
	"paxos/storage"
)

// workerConfig configures a worker.
type workerConfig struct {
	store       *storage.Store
	disk        *groupcommit.Committer
	meter       *meter.Meter
	failure     *failure
	list        list.Options  // for checking fetched heads
	encoding    list.Encoding // of chunks, unless the worker hurries
	pool        *ahead.Pool   // see catchup.Receiver
	witness     bool
	lateVotes   time.Duration // how long a checkpoint waits for this process's votes to reach the log
	spare       func() int64  // returns the space on the disk that the backlog may take
	optional    func() int64  // returns the free space beyond what a trim needs
	releaseIdle func()        // ends the holds of finished transfers
	wake        func()        // wakes the loop when there are results
}

// worker writes checkpoints, its own and fetched ones, to the database in
// the background, one after the other. In between, it moves old values there.
type worker struct {
	workerConfig
	steps    steps
	jobs     chan job
	results  chan result
	hurried  bool           // the current job prefers quick compression to a small result
	buffer   []byte         // compressed chunks, one after the other
	keeper   scratch.Keeper // decides whether the memory of buffer is kept
	receiver catchup.Receiver
	sweeper  sweep.Sweeper
	backlog  int64 // the store's smallest backlog, in bytes, since the last checkpoint began
	unmoved  int64 // the size of the last step of the move, in bytes, if the disk had no space for it
}

// job is a unit of background work: chunks to store, a checkpoint, or a step of the move, of a repair or of tidying.
type job struct {
	transfer   uint64        // number of its checkpoint transfer; 0: none
	fetched    catchup.Batch // chunks and pieces of an image that a peer has sent
	copies     []catchup.Copy
	frozen     *machine.Frozen // the state to write as a checkpoint
	install    bool            // frozen holds a fetched head
	noTransfer bool            // no transfer was in progress when the state was frozen
	hurried    bool            // values arrive so fast that they are compressed quickly; see hurries
	move       bool            // move old values from the log to the database
	step       stepLimit       // of that move
	repair     *repair.Work
	tidy       bool                   // give back the space of trimmed chunks
	sweep      *sweep.Step            // also with a checkpoint, after which its chunks leave the memory
	features   []byte                 // to be saved
	founding   *protocol.FoundingVote // to be saved
	read       *compare.Read
}

// result is what the worker reports to the loop after a job.
type result struct {
	job
	rejected error              // why the peer's data is invalid; none of it was installed
	moved    uint64             // bytes of values that have moved to the database
	backlog  int64              // the store's backlog after the job, in bytes
	spare    int64              // bytes on the disk beyond the reserve, after a job of a transfer
	retain   *protocol.Retain   // a trim for the loop to propose
	compared *protocol.Compared // a checksum for the loop to report
	unsaved  error              // why the features or the founding were not saved
	tidyMore bool               // tidying has more to do
	tidyHeld bool               // tidying has more to do once a reader has finished
}

// workerDepth limits the fetched chunks that wait to be
// written. The fetcher requests no more while the loop waits.
const workerDepth = 2

func newWorker(c workerConfig) *worker {
	w := &worker{
		workerConfig: c,
		jobs:         make(chan job, workerDepth),
		results:      make(chan result, workerDepth+2),
		backlog:      c.store.DB.Backlog(),
	}
	w.receiver = catchup.Receiver{Store: c.store, Pool: c.pool}
	return w
}

// run does jobs until the channel is closed or one of them fails.
func (w *worker) run() {
	for j := range w.jobs {
		if !w.work(j) {
			return
		}
	}
}

// waits reports whether there is a job to do.
func (w *worker) waits() bool { return len(w.jobs) > 0 }

// workNext does the first waiting job, if any, in place of the goroutine.
func (w *worker) workNext() {
	select {
	case j := <-w.jobs:
		w.work(j)
	default:
	}
}

// workAll does the waiting jobs in place of the goroutine, up to the first failure.
func (w *worker) workAll() {
	for w.waits() && w.failure.reason() == nil {
		w.workNext()
	}
}

// work does a job and leaves its result for the loop. It reports whether to continue.
func (w *worker) work(j job) bool {
	w.steps.Add(1) // odd while a job runs, so that a disk that hangs is noticed
	defer w.steps.Add(1)
	res := result{job: j}
	var err error
	switch {
	case j.repair != nil:
		err = j.repair.Run()
	case j.features != nil:
		res.unsaved = w.store.Notes.SaveFeatures(j.features)
	case j.founding != nil:
		res.unsaved = w.store.Notes.SaveFounding(*j.founding)
	case j.read != nil:
		// A chunk that was dropped or is damaged is not compared. The store reports its errors itself.
		if compared, err := j.read.Run(w.store); err == nil {
			res.compared = &compared
		}
	case j.tidy: // all of its work follows below
	case j.move:
		res.moved, err = w.moveStep(j.step)
	default:
		res.rejected, err = w.do(j)
	}
	if err == nil {
		err = w.tidy(&res)
	}
	if err != nil {
		w.failure.fail(err)
		return false
	}
	res.backlog = w.store.DB.Backlog()
	if j.transfer != 0 {
		res.spare = w.spare()
	}
	w.results <- res // before the loop is woken, or it could find nothing and wait again
	w.wake()
	return true
}

// lateVotes is how long a checkpoint waits for this process's votes. The others may have decided
// values first, and a chunk with a single value that is not in the log yet has to be copied.
// On a disk at its limit, these copies would keep the log behind for good, with its queue in memory.
const lateVotes = time.Second

// do stores a part of a peer's checkpoint, or writes a checkpoint: this process's own, or a fetched one.
// rejected is why a peer's data is invalid, which ends only its transfer. err ends the process.
func (w *worker) do(j job) (rejected, err error) {
	w.hurried = j.hurried
	if j.hurried {
		w.store.Reader.EvictDatabase()
	}
	switch {
	case len(j.copies) > 0:
		return w.receiver.Copy(j.transfer, j.copies)
	case j.frozen == nil:
		return w.receiver.Put(j.transfer, j.fetched)
	case j.install:
		if rejected = w.checkHead(j); rejected != nil {
			return rejected, w.receiver.DropImage()
		}
	case j.noTransfer: // an image that is still open belongs to a transfer that has failed
		if err := w.receiver.DropImage(); err != nil {
			return nil, err
		}
	}
	if err := w.limitBacklog(); err != nil {
		return nil, err
	}
	w.disk.Await(w.lateVotes) // not for safety: a value that has reached the log need not be copied
	defer w.meter.Checkpointed(w.meter.Begin())
	c, err := w.finish(j.frozen)
	if err != nil {
		return nil, err
	}
	if installsImage := j.install && j.frozen.Image != nil; installsImage {
		c.Image = w.receiver.TakeImage()
		c.ImageIndex = j.frozen.Image.Index
	}
	return nil, w.store.DB.Checkpoint(c)
}

// checkHead verifies a fetched head before it replaces the current one.
func (w *worker) checkHead(j job) error {
	if err := w.receiver.Complete(j.transfer, j.frozen.Image); err != nil {
		return err
	}
	state, err := list.RestoreState(j.frozen.Checkpoint.Head, w.list)
	if err != nil {
		return fmt.Errorf("fetched head: %w", err)
	}
	if w.witness { // the head must show that its store has no list
		j.frozen.Checkpoint.Head = state.AppendHead(nil)
	}
	return nil
}

// aheadBytes is the size of the compressed chunks that are held before they are written,
// ahead of the checkpoint whose head needs them. That is safe because chunks never change.
const aheadBytes = 4 << 20

// finish finds the closed chunks in the log and compresses those that are not
// there. This is the slow part of a checkpoint, which is kept out of the loop. It
// writes the compressed chunks ahead of the checkpoint, except for the last few.
func (w *worker) finish(f *machine.Frozen) (storage.Checkpoint, error) {
	c := f.Checkpoint
	if err := w.makeRoom(); err != nil {
		return c, err
	}
	w.resetBuffer()
	var raw []byte
	for _, closed := range f.Closed {
		if closed.Number < c.Floor { // trimmed before it was ever stored
			continue
		}
		// The own votes usually have the entries. The database then refers to them instead of holding a copy.
		if in := w.store.DB.Find(closed.Entries); in != nil {
			in.Before, in.After = closed.FrameOf(in.Extend)
			c.Chunks = append(c.Chunks, storage.Chunk{Number: closed.Number, InLog: in})
			continue
		}
		raw = closed.Raw(raw[:0])
		c.Chunks = append(c.Chunks, w.encoded(closed.Number, raw))
		if len(w.buffer) < aheadBytes {
			continue
		}
		if err := w.store.DB.PutChunks(c.Chunks); err != nil {
			return c, err
		}
		c.Chunks = c.Chunks[:0]
		w.resetBuffer()
	}
	return c, nil
}

// encode appends the compressed form of a chunk to dst.
func (w *worker) encode(dst, raw []byte) []byte { return w.encoder(w.hurried)(dst, raw) }

// encoder returns the compression for a job. Any goroutine may use it.
func (w *worker) encoder(hurried bool) catchup.Encoder {
	e := w.encoding
	e.Brief = e.Brief || hurried
	return e.Append
}

// encoded returns a chunk that is compressed into the buffer.
func (w *worker) encoded(number uint64, raw []byte) storage.Chunk {
	start := len(w.buffer)
	w.buffer = w.encode(w.buffer, raw)
	end := len(w.buffer)
	w.buffer = append(w.buffer, make([]byte, storage.ChunkRoom)...)
	c := storage.NewChunk(number, w.buffer[start:end:len(w.buffer)], raw)
	c.Room = true
	return c
}

// resetBuffer empties the buffer after its chunks were written to the database.
func (w *worker) resetBuffer() { w.buffer = w.keeper.Recycle(w.buffer) }
