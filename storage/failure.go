package storage

import (
	"errors"
	"fmt"
	"io/fs"
	"sync/atomic"
	"syscall"

	"paxos/internal/folder/datadir"
	"paxos/internal/folder/diskread"
	"paxos/storage/kv"
	"paxos/vfs"
	"paxos/wal"
)

// Errors that callers may check with errors.Is.
var (
	// ErrCorrupt is returned when the data on disk is not what was written. The
	// error names the file.
	ErrCorrupt = datadir.ErrCorrupt
	// ErrNotFormatted is returned when the folder does not hold a store.
	ErrNotFormatted = errors.New("no store")
	// ErrForeign is returned when the store has another identity or format than expected.
	ErrForeign = datadir.ErrForeign
	// ErrDiverged is returned for the store of a server that has another state than a majority.
	ErrDiverged = datadir.ErrDiverged
	// ErrOutdated is returned for a store that is behind what a peer has seen of it. It matches ErrCorrupt.
	ErrOutdated = datadir.ErrOutdated
	// ErrLocked is returned when another process uses the folder.
	ErrLocked = errors.New("store is in use by another process")
	// ErrDiskFull is returned when the disk or a quota is full.
	ErrDiskFull = errors.New("disk is full")
	// ErrTooLarge is returned when a batch exceeds MaxBatchBytes. The log is
	// unchanged, and the store remains usable.
	ErrTooLarge = wal.ErrTooLarge
	// ErrClosed is returned after Close by the calls that use the log or the database. Others must not be made then.
	ErrClosed = errors.New("store is closed")
)

// classify maps errors of the lower layers to those of this package.
func classify(err error) error {
	switch {
	case err == nil:
		return nil
	case errors.Is(err, ErrCorrupt), errors.Is(err, ErrLocked):
		return err
	case errors.Is(err, wal.ErrCorrupt), errors.Is(err, kv.ErrCorrupt), diskread.IsBadBlock(err):
		return fmt.Errorf("%w: %w", ErrCorrupt, err)
	case errors.Is(err, vfs.ErrLocked), errors.Is(err, kv.ErrLocked):
		return fmt.Errorf("%w: %w", ErrLocked, err)
	}
	return err
}

// firstError holds the first error of a store (rule 9). It is safe for concurrent use.
type firstError struct {
	dir     string      // of the store, for the text of the error
	onFirst func(error) // Options.OnEnd
	err     atomic.Pointer[error]
}

// get returns the error that ended the store, or nil.
func (e *firstError) get() error {
	if err := e.err.Load(); err != nil {
		return *err
	}
	return nil
}

// end records err unless the store has ended, and returns the error that ended it.
// It calls onFirst for the first one.
func (e *firstError) end(err error) error {
	if e.err.CompareAndSwap(nil, &err) && e.onFirst != nil {
		e.onFirst(err)
	}
	return e.get()
}

// wrapDiskFull wraps errors for a full disk in ErrDiskFull.
func wrapDiskFull(err error, dir string) error {
	if errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT) {
		return fmt.Errorf("%w: free space for %s and start again: %w", ErrDiskFull, dir, err)
	}
	return err
}

// fail ends the store with err, which occurred while doing something.
func (e *firstError) fail(doing string, err error) error {
	const lasting = "nothing that was acknowledged is lost"
	err = datadir.Denied(wrapDiskFull(classify(err), e.dir), e.dir)
	switch {
	case errors.Is(err, wal.ErrCorrupt):
		err = fmt.Errorf("%s: %w: store %s closed; %s", doing, err, e.dir, datadir.DisplacedRemedy)
	case errors.Is(err, ErrCorrupt):
		err = fmt.Errorf("%s: %w: store %s closed", doing, err, e.dir)
	case errors.Is(err, ErrDiskFull), errors.Is(err, fs.ErrPermission):
		err = fmt.Errorf("%s: %w: the store is closed: %s", doing, err, lasting)
	case errors.Is(err, fs.ErrNotExist):
		err = fmt.Errorf("%s: %w: store %s closed; start it again, and delete no files of a store or its journal", doing, err, e.dir)
	default:
		err = fmt.Errorf("%s: %w: store %s closed after an I/O error; fix the disk and restart: %s",
			doing, err, e.dir, lasting)
	}
	return e.end(err)
}
