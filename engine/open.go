package engine

import (
	"context"
	"errors"
	"fmt"
	"net/http"

	"paxos/internal/apply"
	"paxos/internal/discovery"
	"paxos/internal/node"
	"paxos/internal/sys/config"
	"paxos/internal/transport"
	"paxos/internal/transport/stream"
	"paxos/list"
	"paxos/protocol"
)

// creation is how an attempt creates the store if the folder has none.
type creation uint8

const (
	notCreated creation = iota // only a rebuild can replace a missing store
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
	if e.peers == nil && !e.options.Mount { // an earlier attempt, or joinLater, may be listening already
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

// open opens the store, and starts the node. After an error, the store and the transport are closed again.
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
		AddHeader: e.options.withTokens(e.identity.Introduce), Authorize: e.authorizePeer,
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
		ScrubInterval: e.options.ScrubInterval, LogBytes: e.options.LogBytes,
	})
}
