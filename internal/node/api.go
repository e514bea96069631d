package node

import (
	"errors"
	"fmt"

	"paxos/internal/node/compare"
	"paxos/internal/node/features"
	"paxos/internal/node/frontend"
	"paxos/internal/node/membership"
	"paxos/internal/node/meter"
	"paxos/protocol"
	"paxos/storage"
)

// Errors returned for requests to a [Server]. All except ErrUnknown, ErrExpired
// and ErrForgotten guarantee that the request had no effect and never will.
var (
	// ErrUnknown is returned when the command was sent to the cluster and no answer
	// arrived in time. It may have been applied, may be applied later, or never.
	ErrUnknown = frontend.ErrUnknown
	// ErrBusy is returned when too many commands are pending.
	ErrBusy = frontend.ErrBusy
	// ErrFull is returned while no majority has room on its disks. The error names the members if this server knows them.
	ErrFull = errors.New("a disk is nearly full")
	// ErrFullHere is the ErrFull of a request that only this server cannot complete, because it is below its reserve.
	ErrFullHere = fmt.Errorf("%w on this server: use another one, or free space", ErrFull)
	// ErrStopped is returned when the server is stopping or has failed.
	ErrStopped = frontend.ErrStopped
	// ErrOutOfTurn is returned when the commands of a session
	// do not follow on those that are applied or in flight.
	ErrOutOfTurn = frontend.ErrOutOfTurn
	// ErrForgotten is returned when the command of a session was applied
	// so long ago that its place in the list is no longer known.
	ErrForgotten = frontend.ErrForgotten
	// ErrExpired is returned when a session is unknown or has expired.
	ErrExpired = frontend.ErrExpired
	// ErrConflict is returned when a membership change is impossible, or impossible now,
	// and when the number of a command in a session was used for another payload.
	ErrConflict = membership.ErrConflict
	// ErrBeyondEnd is returned for a trim before an index that the list has not reached.
	ErrBeyondEnd = frontend.ErrBeyondEnd
	// ErrUnsupported is returned for a first trim or batch while a member has a state
	// machine, or is not known to understand the request. The error names the member.
	ErrUnsupported = features.ErrUnsupported
	// ErrRemoved is returned when the server was removed from the cluster.
	ErrRemoved = errors.New("this server was removed from the cluster")
	// ErrWitness is returned for all requests that a witness cannot answer.
	ErrWitness = errors.New("this server is a witness and has no state; ask another one")
	// ErrTooLong is returned when a command exceeds the size limit.
	ErrTooLong = frontend.ErrTooLong
	// ErrDiverged ends a server whose state is not the one that a majority has. The
	// server cannot be started again on the same store.
	ErrDiverged = storage.ErrDiverged
)

// ConditionError is returned if the list did not have the length in Atomic.IfLength. Nothing was appended.
type ConditionError = frontend.ConditionError

// Atomic describes an append of payloads at consecutive indexes, or of none of them.
type Atomic struct {
	// Session and First are those of Server.AppendIn; 0: the payloads have no session.
	Session protocol.SessionID
	First   protocol.Seq
	// IfLength, if not nil, is the number of values that the list must have when the payloads
	// are applied. Otherwise they fail with a *ConditionError, but use up their numbers in the session.
	IfLength *uint64
}

// Placed is the place of an applied command in the list.
type Placed = frontend.Placed

// Leader is the current leader as far as a server knows.
type Leader struct {
	ID    protocol.NodeID // 0: unknown
	Leads bool            // this server leads and may propose
}

// What a process reports of itself.
type (
	Status  = meter.Status
	Member  = meter.Member
	Figures = meter.Figures
)

// Comparison contains the results of comparing a list server's state with that of the others.
type Comparison = compare.Stats

// Proposal is a payload being appended to the list for a caller that
// waits for a result, which a reader of Views computes. It has one owner
// at a time, which answers it once and does not use it afterwards:
//
//   - the event loop, from Server.Begin on, answers those that are
//     not appended, and all of them if Options.Placed is not set;
//   - Options.Placed receives those that have their index
//     in the list, and answers them with Finish or Fail.
type Proposal = frontend.Proposal

// Pending is the caller's side of a Proposal: Wait returns the answer.
type Pending = frontend.Pending

// PlacedAt returns a Proposal that has its index in the list, for tests of Options.Placed.
func PlacedAt(index uint64, payload []byte) (*Proposal, Pending) {
	return frontend.PlacedAt(index, payload)
}
