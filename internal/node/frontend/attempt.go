package frontend

import (
	"errors"
	"fmt"
)

// Attempt lets a request without a session take effect at most once, although it is repeated. The request
// changes a setting that has a version: the epoch of the policy or of the members, or the leader's round.
//
// Each message of the request names the version that it replaces, and has no effect on another one. So
// copies are harmless, however late they arrive. What needs care is a message for a later version.
//
// Invariant: a request is sent for a later version only if its sender has seen every version since
// its first message, and none of them fulfilled the request.
//
// The engine's metadata and terms need no Attempt, because they are commands in the node's own session.
type Attempt struct {
	sent    bool   // the request was sent, so it may take effect
	version uint64 // the last one that was seen
}

// Unfulfilled records a version that does not fulfil the request. If it returns nil, the request may be
// sent for that version. The error is ErrUnknown, and names the setting.
func (a *Attempt) Unfulfilled(setting string, version uint64) error {
	if a.sent && version > a.version+1 {
		return fmt.Errorf("%w: the %s changed more than once meanwhile, so the request may have been applied and undone; check before you repeat it", ErrUnknown, setting)
	}
	a.version = version
	return nil
}

// Send records that the request is sent for the last version.
func (a *Attempt) Send() { a.sent = true }

// Refuse returns the error of a request that cannot continue. Its outcome is unknown if it was sent. reason may be nil.
func (a *Attempt) Refuse(reason error) error {
	if reason == nil || !a.sent || errors.Is(reason, ErrUnknown) {
		return reason
	}
	return fmt.Errorf("%w: %w", ErrUnknown, reason)
}
