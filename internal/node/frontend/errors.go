package frontend

import (
	"context"
	"errors"

	"paxos/client"
	"paxos/protocol"
)

// Errors of calls. Package node documents them for its callers.
var (
	ErrUnknown   = errors.New("outcome unknown")
	ErrBusy      = errors.New("too many commands are waiting")
	ErrStopped   = errors.New("the server has stopped")
	ErrOutOfTurn = errors.New("commands of a session out of turn")
	ErrForgotten = errors.New("applied, but its index is no longer known")
	ErrExpired   = client.ErrExpired
	ErrTooLong   = client.ErrTooLong
)

// Placed is the position of an applied command.
type Placed struct {
	Index    uint64            // in the list, from 0
	Instance protocol.Instance // that decided it; 0 if an earlier request applied the command
}

// Ended returns why ctx has ended. The cause may be the error of another call, as with errgroup, and
// what that implies for an outcome does not hold for this call.
func Ended(ctx context.Context) error { return endedError{context.Cause(ctx)} }

type endedError struct{ error }

func (e endedError) Is(target error) bool {
	return target != ErrUnknown && target != ErrExpired && target != ErrForgotten && errors.Is(e.error, target)
}

func (e endedError) As(target any) bool {
	_, outcome := target.(**ConditionError)
	return !outcome && errors.As(e.error, target)
}
