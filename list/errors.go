package list

import (
	"errors"
)

// Errors for heads and chunks that are rejected.
var (
	// ErrCorrupt is returned for data that this package cannot have written.
	ErrCorrupt = errors.New("corrupt")
	// ErrVersion is returned for a head with another format version.
	ErrVersion = errors.New("head of another format version")
	// ErrSessionsOnly is returned for a head without entries if entries are needed.
	ErrSessionsOnly = errors.New("head holds sessions only, no entries")
	// ErrOlder is returned for a head that is older than the state.
	ErrOlder = errors.New("head is older than the state")
)
