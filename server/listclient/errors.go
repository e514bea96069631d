package listclient

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
)

// Outcome reports whether the command of a failed call was executed.
type Outcome string

const (
	NotDone Outcome = "not_done" // not executed, and never will be
	Unknown Outcome = "unknown"  // may have been executed once, or may be later
	Done    Outcome = "done"     // executed, but the response is lost
)

// Classes of errors, for errors.Is. An [Error] belongs to
// the class of its outcome and to the class of its code.
var (
	ErrNotDone = errors.New("not done")
	ErrUnknown = errors.New("outcome unknown")

	ErrBadRequest      = errors.New("bad request")
	ErrUnauthorized    = errors.New("token missing or wrong")
	ErrNotFound        = errors.New("not found")
	ErrConflict        = errors.New("not possible now")
	ErrExpired         = errors.New("session expired")
	ErrForgotten       = errors.New("appended, but its index is no longer known")
	ErrTrimmed         = errors.New("trimmed from the list") // see Error.First
	ErrTooLarge        = errors.New("value too large")
	ErrBusy            = errors.New("server busy")
	ErrUnavailable     = errors.New("no server completed the request in time")
	ErrNoSpace         = errors.New("a disk is nearly full")
	ErrConditionFailed = errors.New("the list has another length") // see Error.Length
	ErrClosed          = errors.New("client closed")
	ErrOtherCluster    = errors.New("the servers belong to another cluster") // than the first that answered this Client
)

// Error codes of the servers and of the client itself.
const (
	codeBadRequest  = "bad_request"
	codeOutOfTurn   = "out_of_turn"
	codeExpired     = "session_expired"
	codeTooLarge    = "too_large"
	codeNotFound    = "not_found"
	codeConflict    = "conflict"
	codeTrimmed     = "trimmed"
	codeCondition   = "condition_failed"
	codeCluster     = "other_cluster"
	codeBusy        = "busy"
	codeTimeout     = "timeout"
	codeUnavailable = "unavailable"
	codeDamaged     = "damaged"
	codeUnreachable = "unreachable" // no connection to the server
	codeBroken      = "broken"      // the connection failed, or the response timed out
	codeStale       = "stale"       // the server had closed the idle connection
	codeBadAnswer   = "bad_answer"  // the response does not conform to the API
	codeCancelled   = "cancelled"   // the caller's context ended
	codeClosed      = "closed"
)

var classes = map[string]error{
	codeBadRequest: ErrBadRequest, "unauthorized": ErrUnauthorized, codeNotFound: ErrNotFound, codeConflict: ErrConflict,
	codeExpired: ErrExpired, "forgotten": ErrForgotten, codeTooLarge: ErrTooLarge, codeBusy: ErrBusy,
	codeTimeout: ErrUnavailable, codeUnavailable: ErrUnavailable, codeUnreachable: ErrUnavailable, codeBroken: ErrUnavailable,
	codeStale: ErrUnavailable, "no_space": ErrNoSpace, codeClosed: ErrClosed, codeTrimmed: ErrTrimmed, "forbidden": ErrUnauthorized,
	codeCluster: ErrOtherCluster, codeCondition: ErrConditionFailed, codeDamaged: ErrUnavailable,
}

// Error is the error type of all calls of a [Client].
type Error struct {
	Code    string  // as in the HTTP API, or unreachable, broken, bad_answer, cancelled, closed
	Message string  // human-readable
	Outcome Outcome // of an append or a change; reads are always NotDone
	Server  string  // that returned the error or was tried last; may be empty
	Err     error   // the cause, if any: an error of the context or the network
	First   uint64  // with ErrTrimmed: the index of the first value that the list retains
	Length  uint64  // with ErrConditionFailed: the length that the list had
}

// withoutDoubt removes a server's claim that the outcome of one request is unknown.
var withoutDoubt = strings.NewReplacer("outcome unknown: ", "", ", outcome unknown", "", "outcome unknown", "no result")

func (e *Error) Error() string {
	s := e.describe()
	if e.Outcome != Unknown { // that request may have only opened a session
		s = withoutDoubt.Replace(s)
	}
	return fmt.Sprintf("%s (%s, outcome: %s)", s, e.Code, e.Outcome)
}

// describe returns what has failed, and where.
func (e *Error) describe() string {
	s := e.Message
	if e.Err != nil {
		s = fmt.Sprintf("%s: %v", s, e.Err)
	}
	if e.Server != "" {
		s = "server " + e.Server + ": " + s
	}
	return s
}

// Unwrap returns the cause.
func (e *Error) Unwrap() error { return e.Err }

// Is reports whether target is the class of the error's outcome or of its code.
func (e *Error) Is(target error) bool {
	switch target {
	case ErrNotDone:
		return e.Outcome == NotDone
	case ErrUnknown:
		return e.Outcome == Unknown
	}
	class := classes[e.Code]
	return class != nil && target == class
}

// with returns a copy with another outcome.
func (e *Error) with(o Outcome) *Error {
	copied := *e
	copied.Outcome = o
	return &copied
}

// lacksResponse reports whether no complete response has arrived.
func (e *Error) lacksResponse() bool {
	return e.Code == codeUnreachable || e.Code == codeBroken || e.Code == codeStale
}

// final reports whether a retry, at this or another server, would return the same error.
func (e *Error) final() bool {
	switch e.Code {
	case codeOutOfTurn, codeBusy, codeTimeout, codeUnavailable, codeDamaged, "internal", codeUnreachable, codeBroken, codeStale, codeBadAnswer:
		return false
	}
	return true
}

// damagedTries is the number of attempts after which damage is taken to affect all copies. It does not
// depend on Config.Servers, because a load balancer may hide several servers behind one address.
const damagedTries = 10

// finalAfter is final for the error of the last of some attempts. A read
// of a lost value must end before Config.GiveUp, because other reads wait behind it.
func (e *Error) finalAfter(tries int) bool {
	return e.final() || e.Code == codeDamaged && tries >= damagedTries
}

// responseError decodes the error response of a server.
func responseError(server string, status int, body []byte) *Error {
	var a struct {
		Error struct {
			Code    string  `json:"code"`
			Message string  `json:"message"`
			Outcome Outcome `json:"outcome"`
			First   uint64  `json:"first"`
			Length  uint64  `json:"length"`
			Unsent  bool    `json:"unsent"`
		} `json:"error"`
	}
	if err := json.Unmarshal(body, &a); err != nil || a.Error.Code == "" {
		if status == http.StatusRequestEntityTooLarge {
			const message = "a proxy has refused the request as too large; raise its limit, in nginx client_max_body_size"
			return &Error{Code: codeTooLarge, Message: message, Outcome: NotDone, Server: server}
		}
		return badAnswer(server, fmt.Sprintf("status %d %s without an API error (is this a list server?)", status, http.StatusText(status)))
	}
	e := &Error{Code: a.Error.Code, Message: a.Error.Message, Outcome: a.Error.Outcome, Server: server, First: a.Error.First, Length: a.Error.Length}
	switch {
	case a.Error.Unsent: // an expired session makes earlier attempts unknown, but the caller keeps track of those
		e.Outcome = NotDone
	case e.Outcome != NotDone && e.Outcome != Done:
		e.Outcome = Unknown // an unrecognized outcome may mean anything
	}
	return e
}

func badAnswer(server, what string) *Error {
	return &Error{Code: codeBadAnswer, Message: what, Outcome: Unknown, Server: server}
}

// causeOf returns why a context has ended, or nil. A cause that is the error of another call, as in an
// errgroup, remains only as text: its ErrNotDone would make the caller repeat a value that was appended.
func causeOf(ctx context.Context) error {
	cause := context.Cause(ctx)
	for _, class := range slices.AppendSeq([]error{ErrNotDone, ErrUnknown}, maps.Values(classes)) {
		if errors.Is(cause, class) {
			return fmt.Errorf("%w: %v", ctx.Err(), cause)
		}
	}
	return cause
}

func cancelled(o Outcome, cause error) *Error {
	return &Error{Code: codeCancelled, Message: "the caller stopped waiting", Outcome: o, Err: cause}
}

func closed(o Outcome) *Error {
	return &Error{Code: codeClosed, Message: "the client was closed", Outcome: o}
}
