package discovery

import (
	"context"
	"errors"
	"net"
	"time"

	"paxos/internal/core/meeting"
	"paxos/internal/sys/config"
	"paxos/protocol"

	"github.com/hashicorp/go-hclog"
)

// Options describes a node. The fields that engine.Options also has mean the same.
type Options struct {
	Dir     string
	Self    string
	Peers   []string
	Cluster string
	Join    bool
	Witness bool
	// Patient makes Identify wait until the node is added or its context ends.
	Patient bool
	// Source is the card of the peer that has renewed this node's member, if any. The node joins no other cluster.
	Source meeting.Card
	// Caller, if not nil, is asked in addition to the Peers.
	Caller *Caller
	// Log reports why a Patient node still waits, and a wrong token.
	Log hclog.Logger
	// Tokens is like engine.Options.GetTokens; nil: requests carry no token.
	Tokens func() (send, accept []string)
	// Dial connects to another node, with TLS if that is configured.
	Dial func(ctx context.Context, address string) (net.Conn, error)
}

// Errors of Identify; package engine documents them.
var (
	ErrNotMember   = errors.New("not a cluster member")
	ErrUnreachable = errors.New("no majority of the cluster answers")
)

// ListenerTimeout is the time in which a node's listener must have written an answer.
const ListenerTimeout = 5 * time.Second

// Patience contains the times for requests to other nodes.
type Patience struct {
	Join      time.Duration // how long a node waits to be added
	JoinEvery time.Duration // between its requests
	Answer    time.Duration // for one answer about the members
	SeekEvery time.Duration // between the requests of a node that is stale
	SeekAfter time.Duration // how long it is stale before the first
	Moved     time.Duration // how long a member may fail to answer at a new address
}

// UsualPatience applies to all nodes.
var UsualPatience = Patience{
	Join:      20 * time.Second,
	JoinEvery: 200 * time.Millisecond,
	Answer:    2 * time.Second,
	SeekEvery: 2 * time.Second,
	SeekAfter: 3 * time.Second,
	Moved:     10 * time.Second,
}

// mayJoin reports whether a node without a store may become a member of a cluster.
func (o Options) mayJoin(cluster protocol.ClusterID) bool {
	return o.Cluster == "" || config.HasName(cluster, o.Cluster)
}
