package engine

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"
	"golang.org/x/sync/semaphore"

	"paxos/engine/internal/apply"
	"paxos/internal/core/notes"
	"paxos/internal/peers/discovery"
	"paxos/internal/sys/config"
	"paxos/internal/sys/logger"
	"paxos/list"
	"paxos/node"
	"paxos/protocol"
	"paxos/storage"
	"paxos/transport"
	"paxos/transport/stream"
)

// Engine is a running node. Start creates it, and Stop
// ends it. All methods are safe for concurrent use.
type Engine struct {
	options    Options // complete, and never changed
	identity   *discovery.Identity
	log        hclog.Logger
	transport  peerTransport
	node       *node.Server
	members    *discovery.Tracker
	reader     *apply.Reader // nil if there is no machine
	rebuilder  *rebuilder    // nil without Options.AutoRebuild
	leaders    watched[Leader]
	memberList watched[[]Member] // as the node last reported them
	sender     sender
	peers      *peerListener // nil if the caller serves PeerHandler
	backups    chan struct{} // limits backups over HTTP

	clock *clock // nil unless the machine is a Batcher
	terms terms
	notes atomic.Pointer[notes.State] // its term and metadata are current

	joined     chan struct{}      // closed when the node runs; until then, callers must not use the fields that open sets
	joining    sync.RWMutex       // keeps joined open while a caller looks at the machine
	life       context.Context    // of the goroutines
	cancel     context.CancelFunc // ends life
	goroutines sync.WaitGroup
	failure    error         // of applyCommands or joinLater, for end
	ended      chan struct{} // closed when everything has ended
	ending     atomic.Bool   // end has been called
	failed     atomic.Bool   // an error is ending it, or has
	logged     sync.Once     // see logFailure
	mu         sync.Mutex
	err        error // the first reason; guarded by mu, final after ended
}

// Start starts a node and returns when its machine has everything that this node's disk shows to
// be decided: it is restored from the newest image, unless it is Durable, and has applied the
// commands after it. See Look for what may be missing. Start does not wait for the other nodes,
// except with Join (at most 20 s; see JoinLater): operations that need a majority wait for it, within their own
// context. If the machine needs a damaged part of the store, Start waits 5 s for a copy from a peer.
// It then returns, and the machine continues after the repair. If the newest commands in the store are damaged,
// Start waits 20 s for a copy from one of the Peers. With AutoRebuild, it may wait until ctx ends.
//
// If ctx ends first, Start stops the node and returns ctx's error, at most 5 s later: if the machine
// is still in a call by then, the store remains locked until that returns. The caller must Stop the
// Engine.
//
// Errors are ErrNotMember, ErrMachine, those of the store (ErrNoStore,
// ErrWrongStore, ErrLocked, ErrDamaged, ErrDiverged), and those of listening.
func Start(ctx context.Context, o Options) (*Engine, error) {
	if err := o.choosePort(); err != nil {
		return nil, err
	}
	e, err := launch(ctx, o)
	if err != nil {
		if o.Listener != nil && !o.Mount {
			_ = o.Listener.Close() // again, in some cases
		}
		return nil, o.reword(err)
	}
	if err := e.awaitMachine(ctx); err != nil {
		e.options.endLog() // a machine that hangs keeps the engine from ending
		return nil, err
	}
	return e, nil
}

// launch is Start without the wait for the machine.
func launch(ctx context.Context, o Options) (*Engine, error) {
	first, err := o.complete()
	if err != nil {
		return nil, optionsError{err}
	}
	if err := checkMethods(o.Machine, o.Log); err != nil {
		o.endLog()
		return nil, err
	}
	o.Peers = slices.Clone(o.Peers)
	e := &Engine{
		options:    o,
		sender:     newSender(),
		backups:    make(chan struct{}, maxBackups),
		ended:      make(chan struct{}),
		joined:     make(chan struct{}),
		terms:      terms{claiming: semaphore.NewWeighted(1)},
		memberList: watched[[]Member]{clone: slices.Clone[[]Member]},
	}
	e.life, e.cancel = context.WithCancel(context.Background())
	e.notes.Store(new(notes.State))
	if _, ok := o.Machine.(Batcher); ok {
		e.clock = &clock{checked: make(chan struct{})}
	}
	if _, err = storage.ReadIdentity(o.Dir); o.JoinLater && errors.Is(err, storage.ErrNotFormatted) {
		err = e.joinLater(first)
	} else {
		err = e.start(ctx, first)
	}
	if err != nil {
		e.cancel()
		o.endLog()
		return nil, err
	}
	logger.Flush(o.Log)
	return e, nil
}

// start starts a node that knows its cluster, or waits until it does.
func (e *Engine) start(ctx context.Context, first config.Servers) error {
	if err := e.openRepaired(ctx, first); err != nil {
		return errors.Join(err, e.peers.close())
	}
	e.run()
	e.servePeers(e.log)
	return nil
}

// creation is how a start creates the store if the folder has none.
type creation uint8

const (
	notCreated creation = iota // the start fails with ErrNoStore
	byInit                     // for one of the first members
	byPreload                  // for the only first member, with the machine's state as its image
	byJoin                     // for a member that was added to a running cluster
	byRebuild                  // for the member that replaces the node's earlier one
)

// creation returns the creation that the options ask for.
func (o *Options) creation() creation {
	switch {
	case o.Join: // also with Init
		return byJoin
	case o.Init && o.Preloaded:
		return byPreload
	case o.Init:
		return byInit
	}
	return notCreated
}

// attempt describes one attempt to open the store. After a rebuild, it differs from what the options ask for.
type attempt struct {
	first     config.Servers // from Options.Peers
	creation  creation
	discovery discovery.Options
}

// openStore finds out which member this node is, and starts it on its store. It can be called again after an error.
func (e *Engine) openStore(ctx context.Context, a attempt) (err error) {
	if err := e.identify(ctx, a); err != nil {
		return err
	}
	if e.peers == nil && !e.options.Mount {
		if e.peers, err = listenForPeers(&e.options); err != nil {
			return err
		}
	}
	if e.identity.IsNew && a.creation == byPreload {
		if err := e.createPreloaded(ctx); err != nil {
			return err
		}
	}
	return e.open(ctx, a)
}

// identify finds out which member this node is.
func (e *Engine) identify(ctx context.Context, a attempt) (err error) {
	if e.identity, err = discovery.Identify(ctx, a.discovery, a.first); err != nil {
		return err
	}
	e.log = e.options.Log.Named(e.nameOf(e.identity.ID))
	if e.identity.IsNew && !e.options.JoinLater { // joinLater has checked it
		return e.options.checkNew(a.creation)
	}
	return nil
}

// startGrace is how long a Start whose context has ended waits for the machine to return.
const startGrace = 5 * time.Second

// awaitMachine waits until the machine has everything that was in the store at the start.
func (e *Engine) awaitMachine(ctx context.Context) error {
	if !e.hasJoined() || e.reader == nil {
		return nil
	}
	// With Mount, the peers that have a copy can answer only after Start has returned.
	waiting, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(e.reader.Stalled(), cancel)()
	err := e.reader.Wait(waiting, e.node, e.reader.Stored())
	// A machine that is ahead of the list is checked against a majority. Where that needs no peer, as after a restore, the
	// check must come first: the program's commands would lengthen the list until a wrong machine passes.
	if err == nil && e.reader.Next() > e.node.View().Length() && len(e.Members()) == 1 {
		err = e.reader.AwaitCheck(waiting)
	}
	if err == nil || e.reader.Stalled().Err() != nil {
		return nil
	}
	select {
	case <-e.ended:
		return cmp.Or(e.Stop(), ErrStopped)
	case <-ctx.Done():
	}
	grace, endGrace := context.WithTimeout(context.WithoutCancel(ctx), startGrace)
	defer endGrace()
	return errors.Join(fmt.Errorf("start: the state machine was not restored in time: %w", context.Cause(ctx)), e.Shutdown(grace))
}

// open opens the store, and starts the node.
func (e *Engine) open(ctx context.Context, a attempt) (err error) {
	if e.transport, err = e.connect(); err != nil {
		return err
	}
	if e.options.Machine != nil {
		e.reader = e.newReader()
	}
	if e.node, err = e.startNode(a.creation); err != nil {
		return errors.Join(err, e.transport.Close())
	}
	e.members = discovery.NewTracker(a.discovery, e.identity, e.node, e.transport, e.log)
	if e.reader != nil {
		if err := e.reader.Remember(e.machineUse(a.creation)); err != nil {
			return errors.Join(err, e.node.Stop())
		}
		if err := apply.CheckRefusal(e.options.Dir, resolve(e.options.Machine)); err != nil {
			return errors.Join(err, e.node.Stop())
		}
		e.reader.Attach(e.node, e.members)
	}
	if err := e.members.ForgetMove(); err != nil {
		return errors.Join(err, e.node.Stop())
	}
	// Otherwise the program may listen only after Start, or behind a proxy that is not ready before that.
	if o := &e.options; !o.Mount && o.Listener == nil && o.Dial == nil {
		if err := e.members.CheckAddress(ctx); err != nil {
			return errors.Join(err, e.node.Stop())
		}
	}
	if err := e.checkPreloaded(a.creation); err != nil {
		return errors.Join(err, e.node.Stop())
	}
	if e.options.Machine == nil && e.node.Images().Newest.Index > 0 {
		err := fmt.Errorf("%w: the store in %s has state machine images: set Options.Machine", ErrMachine, e.options.Dir)
		return errors.Join(err, e.node.Stop())
	}
	return nil
}

// newReader returns the reader for the machine. It uses the node only once it runs.
func (e *Engine) newReader() *apply.Reader {
	r := apply.New(apply.Options{
		Dir:           e.options.Dir,
		Machine:       e.watchTime(resolve(e.options.Machine)),
		Log:           e.log,
		ID:            e.identity.ID,
		SnapshotBytes: e.options.SnapshotBytes,
		PieceBytes:    list.MaxRawPiece,
		OnNotes:       e.onNotes,
		MayPass:       e.imagesMayPass,
		Report:        func(index, sum uint64) { e.node.ReportChecksum(index, sum) },
	})
	r.WriteInBackground(e.inBackground)
	return r
}

// machineUse returns what later starts must know of this one.
func (e *Engine) machineUse(c creation) *apply.Use {
	o := &e.options
	origin := apply.Founded
	switch {
	case resolve(o.Machine).Applied != nil || c == byPreload:
		origin = apply.Positioned
	case !e.identity.IsNew || c == byRebuild:
		origin = apply.Continued
	case c == byJoin:
		origin = apply.Joined
	}
	return apply.NewUse(o.Machine, o.Dir, e.identity.Cluster, origin)
}

// peerTransport connects a node with the others of its cluster.
type peerTransport interface {
	transport.Connected
	SetPeers(addresses map[protocol.NodeID]string)
	Peers() []PeerStatus
	LastHeader(protocol.NodeID) http.Header // with which a node has last connected to this one
	Handler() http.Handler                  // accepts their connections
}

// connect returns this node's own transport, or its part of those of the Host.
func (e *Engine) connect() (peerTransport, error) {
	if e.options.host != nil {
		return e.options.host.join(e)
	}
	dial := e.identity.Dial(e.options.dialAt)
	return stream.New(stream.Options{
		Self: e.self(), Cluster: e.identity.Cluster, Log: e.log, Dial: byName(dial),
		Header: http.Header{formatHeader: {format}}, AddHeader: e.identity.Introduce, Authorize: e.authorizePeer,
		DialBack: e.options.dialBack(e.peers, dial),
	}), nil
}

func (e *Engine) self() protocol.Peer {
	return protocol.Peer{Role: protocol.RoleServer, ID: e.identity.ID}
}

func (e *Engine) startNode(c creation) (*node.Server, error) {
	quorum, err := protocol.NewQuorum(discovery.IDs(e.identity.First)...)
	if err != nil {
		return nil, fmt.Errorf("%w: the first members: %w", ErrNotMember, err)
	}
	var placed func([]*node.Proposal)
	var machineAt func() uint64
	if e.reader != nil {
		placed, machineAt = e.reader.Placed, e.reader.Next
	}
	return node.StartServer(node.Options{
		Self: e.self(), Cluster: e.identity.Cluster, Quorum: quorum, Members: e.identity.First, Address: e.identity.Self, Moved: e.identity.Moved, Seeds: e.identity.Seeds(),
		OnMembers: e.onMembers,
		OnLeader:  e.onLeader,
		Images:    e.options.Machine != nil,
		Witness:   e.options.Witness,
		Placed:    placed,
		Compare:   true, HandOver: true, Priority: e.options.Priority, MachineAt: machineAt,
		Transport: e.transport, Log: e.log, DataDir: e.options.Dir, Init: c != notCreated,
		SegmentBytes: e.options.host.segmentBytes(), Journal: e.options.host.sharedJournal(),
		ReserveBytes: e.options.ReserveBytes, ReservePercent: e.options.ReservePercent, CheckpointBytes: e.options.CheckpointBytes, Timing: e.options.Timing,
		ScrubInterval: e.options.ScrubInterval,
		HoldVersion:   e.options.HoldVersion,
	})
}

// onMembers is called by the node's loop when the members or the seeds have changed.
func (e *Engine) onMembers(members []Member) {
	e.transport.SetPeers(e.identity.Peers(members))
	if !slices.Equal(members, e.memberList.get()) {
		e.memberList.set(members)
	}
}

// run starts the goroutines around the node.
func (e *Engine) run() {
	e.joining.Lock()
	close(e.joined)
	e.joining.Unlock()
	ctx := e.life
	e.goroutines.Go(func() { e.members.Run(ctx) })
	if e.reader != nil {
		e.goroutines.Go(func() { e.applyCommands(ctx) })
	}
	if e.rebuilder != nil {
		e.goroutines.Go(func() { e.rebuilder.watch(ctx) })
	}
	if e.clock != nil {
		e.goroutines.Go(func() { e.startClock(ctx) })
	}
	go func() {
		<-e.node.Failed()
		e.logFailure(e.node.Stop()) // at once: end waits for the machine, which may hang
		e.end(nil)                  // callers must not wait for a failed node
	}()
	e.options.host.add(e)
}

// servePeers accepts the connections of other nodes, unless the caller or a Host does.
func (e *Engine) servePeers(log hclog.Logger) {
	if e.peers == nil {
		return
	}
	go func() {
		if err := e.peers.serve(e.PeerHandler(), log); err != nil {
			e.end(err)
		}
	}()
}

// applyCommands passes the list to the machine, and ends the engine if that fails.
func (e *Engine) applyCommands(ctx context.Context) {
	err := apply.ErrExited // unless Run returns
	defer func() { e.readerEnded(err) }()
	err = e.reader.Run(ctx, e.node)
}

// readerEnded ends the engine, unless the reader has ended because of that.
func (e *Engine) readerEnded(err error) {
	switch {
	case errors.Is(err, ErrMachine):
		e.failure = err
		go e.end(nil)
	case !errors.Is(err, ErrStopped):
		e.node.Fail(err) // like every failure of the store (rule 9)
	}
}

// inBackground runs write while applyCommands continues. An error ends the node (rule 9).
func (e *Engine) inBackground(write func() error) (wait func()) {
	done := make(chan struct{})
	e.goroutines.Go(func() {
		defer close(done)
		err := apply.ErrExited // unless write returns
		defer func() {
			if err != nil {
				e.node.Fail(err)
			}
		}()
		err = write()
	})
	return func() { <-done }
}

// end ends everything. Further calls return at once. reason is the error that
// caused it, if there is one besides the node's own.
func (e *Engine) end(reason error) {
	if e.ending.Swap(true) {
		return
	}
	e.cancel()
	e.logFailure(reason)
	e.goroutines.Wait()
	err := errors.Join(reason, e.failure)
	if e.hasJoined() {
		err = errors.Join(err, e.node.Stop())
		err = errors.Join(err, e.rebuilder.noteEnd(err))
	}
	err = errors.Join(err, e.peers.close())
	e.logFailure(err)
	e.peers.wait()
	e.leaders.set(Leader{})
	e.leaders.close()
	e.memberList.close()
	e.options.endLog()
	e.mu.Lock()
	e.err = e.options.rewordEnd(err)
	e.mu.Unlock()
	close(e.ended)
	e.options.host.remove(e)
}

// Stop shuts the node down cleanly: the machine finishes its current command, a leader
// transfers its leadership, and buffered data is made durable. It returns the error
// that ended the engine, or nil if Stop did. Commands in flight fail with ErrUnknown.
func (e *Engine) Stop() error { return e.Shutdown(context.Background()) }

// Shutdown is Stop with a limit: if ctx ends first, it returns ctx's error. The engine continues to
// stop, but may wait for ever for a machine that hangs. The process can then exit: nothing that was
// acknowledged is lost.
func (e *Engine) Shutdown(ctx context.Context) error {
	go e.end(nil)
	select {
	case <-e.ended:
	case <-ctx.Done():
		select {
		case <-e.ended:
		default:
			return fmt.Errorf("stop: the node is still stopping: %w", context.Cause(ctx))
		}
	}
	return e.Err()
}

// Done returns a channel that is closed when the engine has ended, by Stop or by an error.
func (e *Engine) Done() <-chan struct{} { return e.ended }

// Err returns the error that ended the engine, such as a disk failure. It is
// nil after a clean Stop, and until Done is closed.
func (e *Engine) Err() error {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.err
}

// ID returns this node's id: its position in Peers, from 1, or the id that it was added with.
// With JoinLater, it is 0 until the node has joined.
func (e *Engine) ID() NodeID {
	if !e.hasJoined() {
		return 0
	}
	return e.identity.ID
}

// Address returns Options.Self, with the port that was picked for port 0.
func (e *Engine) Address() string { return e.options.Self }

// Name returns the name of the node in its log, for example server-1, or orders.server-1 if
// Options.Name is "orders".
func (e *Engine) Name() string { return e.nameOf(e.ID()) }

func (e *Engine) nameOf(id NodeID) string {
	name := fmt.Sprintf("%s-%d", protocol.RoleServer, id)
	if e.options.Name == "" {
		return name
	}
	return e.options.Name + "." + name
}

// Group returns Options.Name.
func (e *Engine) Group() string { return e.options.Name }
