package server

import (
	"context"
	"errors"
	"fmt"
	"net/http"

	"paxos/internal/node"
	"paxos/internal/node/frontend"
	"paxos/storage"
)

// The outcomes of a request that failed.
const (
	notDone = "not_done" // not executed, and never will be
	unknown = "unknown"  // may have been executed, or may be later
	done    = "done"     // executed
)

// codeTrimmed is the code of a request for a value that the list no longer has.
const codeTrimmed = "trimmed"

// codeCondition is the code of an append whose if_length was not the length of the list.
const codeCondition = "condition_failed"

// failure is an error as reported to the client.
type failure struct {
	Code       string  `json:"code"`
	Message    string  `json:"message"`
	Outcome    string  `json:"outcome"`
	First      *uint64 `json:"first,omitempty"`  // with codeTrimmed: the index of the first retained value
	Length     *uint64 `json:"length,omitempty"` // with codeCondition: the length that the list had
	Unsent     bool    `json:"unsent,omitempty"` // with an expired session: only an earlier attempt may have been executed
	status     int
	retryAfter bool   // send Retry-After: a retry may succeed soon
	allow      string // value of the Allow header: the supported methods
	closeConn  bool   // close the connection: further input is not worth reading
}

func (f *failure) Error() string { return f.Code + ": " + f.Message }

// closing makes the server close the connection after f, and returns f.
func (f *failure) closing() *failure {
	f.closeConn = true
	return f
}

func bad(format string, args ...any) *failure {
	return &failure{status: http.StatusBadRequest, Code: "bad_request", Outcome: notDone, Message: fmt.Sprintf(format, args...)}
}

func notFound(format string, args ...any) *failure {
	return &failure{status: http.StatusNotFound, Code: "not_found", Outcome: notDone, Message: fmt.Sprintf(format, args...)}
}

func tooLarge(format string, args ...any) *failure {
	return &failure{status: http.StatusRequestEntityTooLarge, Code: "too_large", Outcome: notDone, Message: fmt.Sprintf(format, args...)}
}

func unsupported(format string, args ...any) *failure {
	return &failure{status: http.StatusUnsupportedMediaType, Code: "unsupported_media_type", Outcome: notDone, Message: fmt.Sprintf(format, args...)}
}

func busy(format string, args ...any) *failure {
	return &failure{status: http.StatusTooManyRequests, Code: "busy", Outcome: notDone, retryAfter: true, Message: fmt.Sprintf(format, args...)}
}

func unavailable(format string, args ...any) *failure {
	return &failure{status: http.StatusServiceUnavailable, Code: "unavailable", Outcome: notDone, retryAfter: true, Message: fmt.Sprintf(format, args...)}
}

// engineErrors maps the errors of an Engine to failures. The first match
// applies: an unknown outcome takes precedence over all causes but the two that imply it.
var engineErrors = []struct {
	err error
	failure
}{
	{node.ErrExpired, failure{status: http.StatusGone, Code: "session_expired", Outcome: unknown}},
	{node.ErrForgotten, failure{status: http.StatusGone, Code: "forgotten", Outcome: done}},
	{node.ErrUnknown, failure{status: http.StatusServiceUnavailable, Code: "timeout", Outcome: unknown, retryAfter: true}},
	{node.ErrOutOfTurn, failure{status: http.StatusConflict, Code: "out_of_turn", Outcome: notDone}},
	{node.ErrTooLong, failure{status: http.StatusRequestEntityTooLarge, Code: "too_large", Outcome: notDone}},
	{node.ErrBusy, failure{status: http.StatusTooManyRequests, Code: "busy", Outcome: notDone, retryAfter: true}},
	{node.ErrFullHere, failure{status: http.StatusServiceUnavailable, Code: "unavailable", Outcome: notDone, retryAfter: true}},
	{node.ErrFull, failure{status: http.StatusInsufficientStorage, Code: "no_space", Outcome: notDone}},
	{node.ErrConflict, failure{status: http.StatusConflict, Code: "conflict", Outcome: notDone}},
	{node.ErrBeyondEnd, failure{status: http.StatusConflict, Code: "conflict", Outcome: notDone}},
	{node.ErrUnsupported, failure{status: http.StatusConflict, Code: "conflict", Outcome: notDone}},
	{node.ErrRemoved, failure{status: http.StatusServiceUnavailable, Code: "unavailable", Outcome: notDone}},
	{node.ErrWitness, failure{status: http.StatusServiceUnavailable, Code: "unavailable", Outcome: notDone}},
	{node.ErrStopped, failure{status: http.StatusServiceUnavailable, Code: "unavailable", Outcome: notDone, retryAfter: true}},
	{storage.ErrCorrupt, failure{status: http.StatusServiceUnavailable, Code: "damaged", Outcome: notDone, retryAfter: true}},
	{context.DeadlineExceeded, failure{status: http.StatusServiceUnavailable, Code: "unavailable", Outcome: notDone, retryAfter: true}},
	{context.Canceled, failure{status: http.StatusServiceUnavailable, Code: "unavailable", Outcome: notDone, retryAfter: true}},
}

// engineFailure returns the failure for an error of package node or of a context, nil for other errors.
func engineFailure(err error) *failure {
	if failed, ok := errors.AsType[*node.ConditionError](err); ok {
		return &failure{status: http.StatusPreconditionFailed, Code: codeCondition, Outcome: notDone, Message: err.Error(), Length: &failed.Length}
	}
	for _, e := range engineErrors {
		if errors.Is(err, e.err) {
			f := e.failure
			f.Message = err.Error()
			f.Unsent = e.err == node.ErrExpired && frontend.IsUnsent(err)
			if e.err == node.ErrFull {
				f.Message += ", so no majority has room; free space, start the servers that are down, or drop old values with paxos trim (POST /v1/trim)"
			}
			return &f
		}
	}
	return nil
}

// failureOf returns the failure for any error.
func failureOf(err error) *failure {
	if f, ok := errors.AsType[*failure](err); ok {
		return f
	}
	if f := engineFailure(err); f != nil {
		return f
	}
	return &failure{status: http.StatusInternalServerError, Code: "internal", Outcome: unknown, Message: err.Error()}
}
