package engine

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"

	"paxos/engine/internal/apply"
	"paxos/engine/internal/discovery"
	"paxos/internal/testdisk"
	"paxos/list"
	"paxos/node"
	"paxos/protocol"
	"paxos/transport"
	"paxos/transport/stream"
)

// Engine is a running node. Start creates it, and Stop
// ends it. All methods are safe for concurrent use.
type Engine struct {
	options   Options
	identity  *discovery.Identity
	log       hclog.Logger
	transport peerTransport
	node      *node.Server
	members   *discovery.Tracker
	reader    *apply.Reader // nil if there is no machine
	leaders   leaders
	sender    sender
	peers     *peerListener // nil if the caller serves PeerHandler
	backups   chan struct{} // limits backups over HTTP

	cancel     context.CancelFunc // ends the goroutines
	goroutines sync.WaitGroup
	machineErr error         // of applyCommands, for end
	ended      chan struct{} // closed when everything has ended
	stop       sync.Once
	mu         sync.Mutex
	err        error // the first reason; guarded by mu, final after ended
}

// Start starts a node and returns when its machine has everything that this node's disk shows to
// be decided: it is restored from the newest image, unless it is Durable, and has applied the
// commands after it. See Look for what may be missing. Start does not wait for the other nodes,
// except with Join (at most 20 s): operations that need a majority wait for it, within their own
// context. If the machine needs a damaged part of the store, Start waits 5 s for a copy from a peer.
// It then returns, and the machine continues after the repair.
//
// If ctx ends first, Start stops the node and returns ctx's error, at most 5 s later: if the machine
// is still in a call by then, the store remains locked until that returns. The caller must Stop the
// Engine.
//
// Errors are ErrNotMember, ErrMachine if the machine's Restore fails, those of the store (ErrNoStore,
// ErrWrongStore, ErrLocked, ErrDamaged, ErrDiverged), and those of listening.
func Start(ctx context.Context, o Options) (*Engine, error) {
	e, err := launch(ctx, o)
	if err != nil {
		if o.Listener != nil && !o.Mount {
			_ = o.Listener.Close() // again, in some cases
		}
		return nil, err
	}
	if err := e.awaitMachine(ctx); err != nil {
		return nil, err
	}
	return e, nil
}

// launch is Start without the wait for the machine.
func launch(ctx context.Context, o Options) (*Engine, error) {
	first, err := o.complete()
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrNotMember, err)
	}
	o.disk = testdisk.From(ctx)
	identity, err := discovery.Identify(ctx, o.discovery(), first)
	if err == nil && identity.IsNew {
		err = o.checkNew()
	}
	if err != nil {
		return nil, err
	}
	e := &Engine{
		options:  o,
		identity: identity,
		sender:   newSender(),
		backups:  make(chan struct{}, maxBackups),
		ended:    make(chan struct{}),
	}
	e.log = o.Log.Named(e.Name())
	if err := e.open(); err != nil {
		return nil, err
	}
	e.run()
	return e, nil
}

// startGrace is how long a Start whose context has ended waits for the machine to return. Tests shorten it.
var startGrace = 5 * time.Second

// awaitMachine waits until the machine has everything that was in the store at the start.
func (e *Engine) awaitMachine(ctx context.Context) error {
	if e.reader == nil {
		return nil
	}
	// With Mount, the peers that have a copy can answer only after Start has returned.
	waiting, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(e.reader.Stalled(), cancel)()
	if e.reader.Wait(waiting, e.node, e.reader.Stored()) == nil || e.reader.Stalled().Err() != nil {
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

// open acquires what may be unavailable: the address and the store.
func (e *Engine) open() (err error) {
	if e.peers, err = listenForPeers(&e.options); err != nil {
		return err
	}
	if e.transport, err = e.connect(); err != nil {
		return errors.Join(err, e.peers.close())
	}
	if e.options.Machine != nil {
		e.reader = e.newReader()
	}
	if e.node, err = e.startNode(); err != nil {
		return errors.Join(err, e.transport.Close(), e.peers.close())
	}
	if e.reader != nil {
		e.reader.Attach(e.node)
	}
	e.members = discovery.NewTracker(e.options.discovery(), e.identity, e.node, e.transport, e.log)
	if err := e.members.ForgetMove(); err != nil {
		return errors.Join(err, e.node.Stop(), e.peers.close())
	}
	if e.options.Machine == nil && e.node.Images().Newest.Index > 0 {
		err := fmt.Errorf("%w: the store in %s has state machine images: set Options.Machine", ErrMachine, e.options.Dir)
		return errors.Join(err, e.node.Stop(), e.peers.close())
	}
	return nil
}

// newReader returns the reader for the machine. It uses the node only once it runs.
func (e *Engine) newReader() *apply.Reader {
	r := apply.New(apply.Options{
		Machine:       resolve(e.options.Machine),
		Log:           e.log,
		ID:            e.identity.ID,
		SnapshotBytes: e.options.SnapshotBytes,
		PieceBytes:    list.MaxRawPiece,
		Report:        func(index, sum uint64) { e.node.ReportChecksum(index, sum) },
	})
	r.WriteInBackground(e.inBackground)
	return r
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
	return stream.New(stream.Options{
		Self: e.self(), Cluster: e.identity.Cluster, Log: e.log, Dial: e.options.dialPeer(),
		Header: http.Header{formatHeader: {format}}, Authorize: e.options.authorize,
	}), nil
}

func (e *Engine) self() protocol.Peer {
	return protocol.Peer{Role: protocol.RoleServer, ID: e.identity.ID}
}

func (e *Engine) startNode() (*node.Server, error) {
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
		OnMembers: func(members []node.Member) { e.transport.SetPeers(e.identity.Peers(members)) },
		OnLeader:  e.leaders.set,
		Images:    e.options.Machine != nil,
		Witness:   e.options.Witness,
		Placed:    placed,
		Compare:   true, HandOver: true, Priority: e.options.Priority, MachineAt: machineAt,
		Transport: e.transport, Log: e.log, DataDir: e.options.Dir, Init: e.options.Init || e.options.Join,
		FS: e.options.disk.FS, OpenDB: e.options.disk.OpenDB, SegmentBytes: e.options.host.segmentBytes(), Journal: e.options.host.sharedJournal(),
		ReserveBytes: e.options.ReserveBytes, ReservePercent: e.options.ReservePercent, CheckpointBytes: e.options.CheckpointBytes, Timing: e.options.Timing,
		ScrubInterval: e.options.ScrubInterval,
	})
}

// run starts the goroutines around the node.
func (e *Engine) run() {
	ctx, cancel := context.WithCancel(context.Background())
	e.cancel = cancel
	e.goroutines.Go(func() { e.members.Run(ctx) })
	if e.reader != nil {
		e.goroutines.Go(func() { e.applyCommands(ctx) })
	}
	if e.peers != nil {
		go func() {
			if err := e.peers.serve(e.PeerHandler(), e.log); err != nil {
				e.end(err)
			}
		}()
	}
	go func() {
		<-e.node.Failed()
		e.end(nil) // callers must not wait for a failed node
	}()
	e.options.host.add(e)
}

// applyCommands passes the list to the machine, and ends the engine if that fails.
func (e *Engine) applyCommands(ctx context.Context) {
	err := e.reader.Run(ctx, e.node)
	switch {
	case errors.Is(err, ErrMachine):
		e.log.Error("stopping", "error", err)
		e.machineErr = err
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
		if err := write(); err != nil {
			e.node.Fail(err)
		}
	})
	return func() { <-done }
}

// end ends everything, once. reason is the error that
// caused it, if there is one besides the node's own.
func (e *Engine) end(reason error) {
	e.stop.Do(func() {
		e.cancel()
		e.goroutines.Wait()
		err := errors.Join(reason, e.machineErr, e.node.Stop(), e.peers.close())
		e.peers.wait()
		e.leaders.close()
		e.mu.Lock()
		e.err = err
		e.mu.Unlock()
		close(e.ended)
		e.options.host.remove(e)
	})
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
func (e *Engine) ID() NodeID { return e.identity.ID }

// Name returns the name of the node in its log, for example server-1, or orders.server-1 if
// Options.Name is "orders".
func (e *Engine) Name() string {
	name := fmt.Sprintf("%s-%d", protocol.RoleServer, e.identity.ID)
	if e.options.Name == "" {
		return name
	}
	return e.options.Name + "." + name
}

// Group returns Options.Name.
func (e *Engine) Group() string { return e.options.Name }
