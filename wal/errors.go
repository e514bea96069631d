package wal

import (
	"errors"
	"fmt"
)

var (
	// ErrCorrupt matches every *CorruptError: a file is damaged, unreadable, missing or from
	// another log, or no batch ends at the position at which reading begins.
	ErrCorrupt = errors.New("wal: corrupt")
	// ErrTooLarge is returned when a record or a batch exceeds its limit. The log
	// is unchanged and remains usable.
	ErrTooLarge = errors.New("wal: too large")
	// ErrClosed is returned after Close, by Close and by every call that would change a file.
	ErrClosed = errors.New("wal: closed")
)

// CorruptError describes where a log is damaged. It matches ErrCorrupt.
type CorruptError struct {
	File   string
	Offset int64 // bytes from the start of File
	Detail string
}

func (e *CorruptError) Error() string {
	return fmt.Sprintf("wal: corrupt: %s at offset %d: %s", e.File, e.Offset, e.Detail)
}

// Is reports whether target is ErrCorrupt.
func (e *CorruptError) Is(target error) bool { return target == ErrCorrupt }

func corrupt(file string, offset int64, format string, args ...any) error {
	return &CorruptError{File: file, Offset: offset, Detail: fmt.Sprintf(format, args...)}
}

// foreignError is a CorruptError for a file that is intact, but belongs to another log or version.
type foreignError struct{ error }

func (e foreignError) Unwrap() error { return e.error }
