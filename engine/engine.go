package engine

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"

	"github.com/hashicorp/go-hclog"

	"paxos/internal/apply"
	"paxos/internal/core/notes"
	"paxos/internal/discovery"
	"paxos/internal/node"
	"paxos/protocol"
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
