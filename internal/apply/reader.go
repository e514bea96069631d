package apply

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"

	"paxos/internal/core/large"
	"paxos/internal/core/notes"
	"paxos/internal/node"
	"paxos/list"
	"paxos/protocol"
	"paxos/storage"
)

// Reader passes the list's entries to the machine, in order and each once. It may lag by any amount:
// it reads entries that are no longer in memory from the disk, one chunk at a time.
//
// One goroutine calls Run or CatchUp. The other methods are safe for concurrent use.
type Reader struct {
	node       Source
	machine    Machine
	resumed    bool // the position of a durable machine was counted towards the next image
	log        hclog.Logger
	imageEvery uint64 // minimum bytes of commands between two images
	pieceBytes int    // maximum size of a piece of an image
	results    results
	waiting    []*node.Proposal        // the proposals of the commands that are being applied
	answered   int                     // how many proposals in waiting have their answers
	report     func(index, sum uint64) // reports the machine's checksum to the node; nil: nothing is compared

	dir        string // see Options.Dir
	knownEmpty bool   // checkNeverRestored has succeeded
	positioned bool   // the machine has reported a position above 0, and no Restore has begun since
	use        *Use   // see Remember; may be nil

	notes    notes.State // after the entries before next
	recalled bool        // notes is known; a durable machine begins without it
	onNotes  func(notes.State)
	batch    []Entry // commands that wait for Machine.Batch

	applying   machineLock   // held by Apply and Restore for writing, by Look for reading
	looking    atomic.Int64  // number of callers that wait in look
	next       atomic.Uint64 // index of the next entry; written by the reader's goroutine
	restoreErr error         // why the state must not be read, until a Restore succeeds; guarded by applying
	sinceImage uint64        // bytes of commands applied since the last image
	turns      turns
	turn       Turn // nil: the other nodes are not asked
	deferred   bool // an image is due, but another node had the turn
	demand     demand
	mayPass    func() bool // see Options.MayPass
	position   uint64      // what Machine.Applied returns for the present state

	reach      uint64           // large.Reach, unless Options.Reach is set
	applied    atomic.Uint64    // index after the last applied command, or of the restored image; but see passOwnEntries
	incomplete large.Incomplete // large commands; see large.go
	counted    bool             // incomplete includes the commands that began before the Reader did
	overlap    atomic.Uint64    // bytes of commands since no large command was incomplete, for other goroutines
	dataEnd    atomic.Uint64    // incomplete.End, for other goroutines
	joinChunks *list.ChunkCache // the chunks that join has decoded while a view is read; otherwise nil
	needsImage bool             // data was dropped for an image that must be restored

	provisional  *provisional // nil: there is none; replaced only while writing is not set
	forceImageAt uint64       // incomplete.Read from which a due image is taken even amid recent data; 0: not set

	// background runs write beside the reader, and returns a function that waits for its end. If it
	// is nil, a Snapshotter is used like any other machine.
	background func(write func() error) (wait func())
	writing    atomic.Bool // a Snapshot of the machine is in use
	endWriting func()      // ends that, and waits for it

	checking sync.Once
	checked  chan struct{} // closed when the machine was compared with the cluster's list, and the notes are recalled
	checkErr error         // the result; final once checked is closed

	stalled context.Context // ends when the reader first waits for a repair that takes long
	stall   context.CancelFunc

	images, imageFailures, restores atomic.Uint64 // written, not written, restored

	mu    sync.Mutex
	marks []mark // the Reads that wait until an index is applied
	ended error
}

// New returns a Reader that has not applied anything yet. A node needs Placed and Next in order
// to start, so the Reader gets its node later, through Attach.
func New(o Options) *Reader {
	reach := cmp.Or(o.Reach, large.Reach)
	r := &Reader{
		machine:    o.Machine,
		log:        o.Log,
		dir:        o.Dir,
		applying:   newMachineLock(),
		imageEvery: uint64(o.SnapshotBytes),
		pieceBytes: o.PieceBytes,
		onNotes:    o.OnNotes,
		mayPass:    o.MayPass,
		report:     o.Report,
		turns:      turns{id: o.ID},
		reach:      reach,
		incomplete: large.Incomplete{Reach: reach},
		demand:     demand{wake: make(chan struct{}, 1)},
		checked:    make(chan struct{}),
		endWriting: func() {},
	}
	r.results.next = &r.next
	r.stalled, r.stall = context.WithCancel(context.Background())
	return r
}

// Attach sets the list that the Reader reads, and asks a durable machine for its position.
// It must be called once, before Run or CatchUp. turn may be nil.
func (r *Reader) Attach(source Source, turn Turn) {
	r.node = source
	r.turn = turn
	if r.machine.Applied != nil {
		r.next.Store(r.machine.Applied())
	}
	r.advance(r.next.Load())
	r.positioned = r.next.Load() > 0
	r.recalled = r.next.Load() == 0
	r.counted = r.next.Load() == 0 // a durable machine may begin amid large commands
}

// Remember makes the Reader reset a machine that an earlier one has used, and lets later ones
// do so. It must be called before Attach. It fails if an earlier Reader may still change the machine.
func (r *Reader) Remember(use *Use) error {
	// A database belongs to its store, whichever value stands for it.
	if r.machine.Applied != nil && (use.folderBusy || use.busy) {
		return fmt.Errorf("%w: an earlier engine may still change its database: wait for that engine's Done", ErrMachine)
	}
	if use.busy {
		return fmt.Errorf("%w: an earlier engine is still in a call of it: wait for that engine's Done, or pass a new machine", ErrMachine)
	}
	r.use = use
	return nil
}

// WriteInBackground makes the Reader use Machine.Prepare. run must run write beside the Reader, end
// the node if it fails, and return a function that waits for it.
func (r *Reader) WriteInBackground(run func(write func() error) (wait func())) { r.background = run }

// Next returns the index of the entry that the machine applies next.
func (r *Reader) Next() uint64 { return r.next.Load() }

// Placed registers proposals whose commands have reached the list, so that they get their results.
func (r *Reader) Placed(proposals []*node.Proposal) { r.results.placed(proposals) }

// Busy reports whether too many commands wait for the machine.
func (r *Reader) Busy() bool { return r.results.busy() }

// Overlap returns the bytes of commands since the last position at which no large command was incomplete.
func (r *Reader) Overlap() uint64 { return r.overlap.Load() }

// Writing reports whether a snapshot is being written in the background.
func (r *Reader) Writing() bool { return r.writing.Load() }

// Stalled returns a context that ends when the Reader first waits for a repair that takes long.
func (r *Reader) Stalled() context.Context { return r.stalled }

// Counts returns the Reader's counters.
func (r *Reader) Counts() Counts {
	r.mu.Lock()
	defer r.mu.Unlock()
	return Counts{
		Waiting:       uint64(r.results.count.Load()),
		Reads:         uint64(len(r.marks)),
		Images:        r.images.Load(),
		ImageFailures: r.imageFailures.Load(),
		Restores:      r.restores.Load(),
	}
}

// Run reads until ctx ends, the node ends, or an error occurs.
func (r *Reader) Run(ctx context.Context, server Server) error {
	if r.use != nil {
		defer r.use.run(ctx)()
	}
	defer r.passOnInitial()
	err := ErrExited // unless follow returns
	defer func() { r.finish(err) }()
	r.unmarkRestored()
	defer r.unmarkRestored()
	err = r.follow(ctx, server)
	return err
}

// follow checks the machine's position, and then calls CatchUp whenever there is work.
func (r *Reader) follow(ctx context.Context, server Server) error {
	err := r.checkApplied(ctx, server)
	if errors.Is(err, ErrMachine) {
		r.refuseAccess(err)
	}
	if err != nil {
		return err
	}
	var idle idleWatch
	for {
		changed := server.Changed() // before CatchUp takes its view, so that no change is missed
		var retry <-chan time.Time
		if err := r.CatchUp(ctx); storage.IsDamage(err) {
			r.stall()
			r.passed()    // the damage may have interrupted a block
			changed = nil // further commands do not help before the repair
			retry = time.After(retryDamage)
		} else if err != nil {
			return err
		} else if r.deferred {
			retry = time.After(retryTurn)
		}
		idle.set(r)
		select {
		case <-idle.timer:
			idle.fired(r)
		case <-r.demand.wake:
		case <-changed:
		case <-retry:
		case <-ctx.Done():
			return node.ErrStopped
		case <-server.Failed():
			return node.ErrStopped
		}
	}
}

// retryDamage is the interval at which the reader tries a damaged part again, while the node repairs it.
const retryDamage = 100 * time.Millisecond

// retryTurn is the interval at which an idle reader checks whether it may write its image.
const retryTurn = 25 * time.Millisecond

// CatchUp applies everything that the list currently contains. After a storage.Damage, it may be called again.
func (r *Reader) CatchUp(ctx context.Context) error {
	if !r.resumed {
		if err := r.resume(); err != nil {
			return err
		}
		r.resumed = true
	}
	if r.awaitsImage() {
		r.refuseAccess(errAwaitsImage)
		return nil
	}
	for {
		view := r.node.View()
		next := r.next.Load()
		if mayNeedImage := r.needsImage || r.restoreErr != nil || r.lacksCommands(); mayNeedImage {
			if done, err := r.restore(ctx); err != nil {
				return err
			} else if done {
				continue
			}
		}
		if err := r.checkNeverRestored(); err != nil {
			r.refuseAccess(err)
			return err
		}
		if err := r.rewind(ctx); err != nil {
			return err
		}
		// A durable machine keeps its position across a restart, but not the time and term there.
		if recallDue := !r.recalled && next <= view.Length(); recallDue {
			if err := r.recall(ctx, view); err != nil {
				return err
			}
			continue
		}
		r.endCheck(nil)
		if next >= view.Length() {
			return r.takeLateImage(ctx)
		}
		if err := r.keepInitial(ctx, beforeCommand); err != nil {
			return err
		}
		each := func(first uint64, count int, block []byte) error { return r.apply(ctx, first, count, block) }
		if r.machine.Batch != nil {
			each = gather(view.Length(), each)
		}
		err := view.Read(next, KeptChunks{Source: r.node}, each)
		r.joinChunks = nil // an idle machine must not keep them in memory
		if errors.Is(err, errImageDue) {
			err = r.takeDueImage(ctx)
		} else if errors.Is(err, errProvisionalDecided) {
			err = r.endProvisional()
		}
		if err != nil && !errors.Is(err, errDropped) { // after errDropped, the next round restores the image
			return err
		}
	}
}

// lacksCommands reports whether the list no longer has the next
// command, or may have an image that replaces the first ones.
func (r *Reader) lacksCommands() bool {
	next := r.next.Load()
	return next == 0 || next < r.node.Images().Kept*protocol.ChunkEntries
}

// Stored returns how many commands the machine can apply, or
// receive in an image, without the other nodes.
func (r *Reader) Stored() uint64 {
	length := r.node.View().Length()
	if r.lacksCommands() { // after a crash, the image may be ahead of the list
		length = max(length, r.node.Images().Newest.Index)
	}
	return length
}

// KeptChunks provides the chunks that no image covers.
type KeptChunks struct{ Source Source }

// errDropped is returned when an image has replaced
// a chunk: a peer's, because this node was behind.
var errDropped = errors.New("chunk replaced by an image")

// Chunk implements list.ChunkSource.
func (k KeptChunks) Chunk(n uint64) ([]byte, error) {
	encoded, err := k.Source.Chunk(n)
	if err == nil && encoded == nil {
		err = errDropped
	}
	return encoded, err
}

// errImageDue interrupts the reading of a view, so that an image is written.
var errImageDue = errors.New("time for an image")

// errProvisionalDecided interrupts the reading of a view, so that a provisional image is named or discarded.
var errProvisionalDecided = errors.New("provisional image decided")

// apply passes consecutive entries to the machine. The proposals
// that wait for them were registered before the view contained them.
func (r *Reader) apply(ctx context.Context, first uint64, count int, block []byte) error {
	r.waiting = r.results.take(r.waiting[:0], first+uint64(count))
	r.answered = 0
	if err := r.applyAll(ctx, first, block); err != nil {
		return err
	}
	r.sinceImage += uint64(len(block)) + uint64(count)*commandCost
	r.publishIncomplete()
	r.passOwnEntries()
	r.passed()
	if r.provisionalDecided() {
		return errProvisionalDecided
	}
	if r.imageDue() {
		return errImageDue
	}
	return nil
}

// commandCost is added to the size of each command, so
// that even empty ones eventually lead to an image.
const commandCost = 16
