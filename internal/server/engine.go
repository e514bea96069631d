package server

import (
	"context"
	"time"

	"paxos/internal/node"
	"paxos/list"
	"paxos/protocol"
)

// Engine is the replicated list as seen by a member of the
// cluster: an engine.List. All methods are safe for concurrent use.
//
// Errors are those of package node. If ctx ends first, the error wraps
// node.ErrUnknown if the command may still be applied, otherwise ctx's error.
type Engine interface {
	// Append appends each payload once and returns their positions after they
	// are applied here. After an error, the engine may still read payloads.
	Append(ctx context.Context, payloads [][]byte) ([]node.Placed, error)
	// OpenSession opens the session for a nonce, or returns the existing one.
	OpenSession(ctx context.Context, nonce protocol.Nonce) (protocol.SessionID, error)
	// AppendIn is Append within a session: the payloads have consecutive sequence
	// numbers from first on. Payloads that were applied before keep their positions.
	AppendIn(ctx context.Context, s protocol.SessionID, first protocol.Seq, payloads [][]byte) ([]node.Placed, error)
	// AppendAtomic appends all payloads at once, or none; see node.Server.AppendAtomic.
	AppendAtomic(ctx context.Context, a node.Atomic, payloads [][]byte) ([]node.Placed, error)
	// LastApplied returns the last sequence number of a session that was applied here.
	LastApplied(ctx context.Context, s protocol.SessionID) (protocol.Seq, error)
	// StoreValue stores the data of a value that is longer than an entry, and returns the payload to append in its place.
	StoreValue(ctx context.Context, value []byte) (reference []byte, err error)
	// Trim drops the values below an index, and returns the index of the first retained value.
	Trim(ctx context.Context, before uint64) (first uint64, err error)
	// SetRetention replaces the policy by which the list is trimmed.
	SetRetention(ctx context.Context, policy protocol.Retention) error
	// Barrier returns once a View includes everything that
	// any server acknowledged before the call (rule 12).
	Barrier(ctx context.Context) error

	// View returns the list as applied here.
	View() list.View
	// Snapshot returns the encoded head of the list and the View of the same moment. Together
	// with the chunks that are no longer in memory, they contain everything that a backup needs.
	Snapshot(ctx context.Context) (head []byte, view list.View, err error)
	// Applied returns the instance that View covers, or a later one.
	Applied() protocol.Instance
	// Chunk returns the encoded chunk n, which a View no longer holds. The caller owns the bytes.
	Chunk(n uint64) ([]byte, error)
	// Hold keeps the chunks of all later Views readable until release is called.
	Hold() (release func())
	// Changed returns a channel that is closed once the list has grown since the call.
	Changed() <-chan struct{}

	Status() node.Status
	// Stale returns Status().Stale without the cost of a full Status. Local reads use it.
	Stale() time.Duration
	// Founding returns the id of the cluster's founding, or 0 while it is unknown.
	Founding() protocol.FoundingID
	// Figures returns the data for monitoring, and false if there is none yet.
	Figures() (node.Figures, bool)
	// Transfer transfers leadership to a member, or to any other member if to is 0. An
	// error that is not from package node is the reason why this is not possible now.
	Transfer(ctx context.Context, to protocol.NodeID) error
	// AddMember adds the server at an address as a learner. RemoveMember returns when
	// the server is no longer needed. ReplaceMember adds a server, waits until it
	// votes, and removes the other. All three are idempotent. An error that is neither
	// from package node nor ctx's is the reason why the change is not possible now.
	AddMember(ctx context.Context, address string) error
	RemoveMember(ctx context.Context, id protocol.NodeID) error
	ReplaceMember(ctx context.Context, id protocol.NodeID, address string) error
	// AddMemberAs is AddMember for a member of any kind. It returns the member.
	AddMemberAs(ctx context.Context, address string, kind protocol.MemberKind) (node.Member, error)
	// PromoteMember makes a learner a member that votes once it has caught up. It is idempotent.
	PromoteMember(ctx context.Context, id protocol.NodeID) error
	// ForceRemoveMember is RemoveMember without the check for a reachable, up-to-date majority of the remaining voters.
	ForceRemoveMember(ctx context.Context, id protocol.NodeID) error
	// Done returns a channel that is closed when the engine has ended.
	Done() <-chan struct{}
}

// PeerStatus is the state of the transport's connection to a peer.
type PeerStatus struct {
	ID          protocol.NodeID
	Address     string // host:port
	Connected   bool
	QueuedBytes int64  // waiting to be sent
	Shed        uint64 // messages dropped so far because the queue was full
	WrongToken  bool   // a connection is missing, because one side refuses the other's token
}
