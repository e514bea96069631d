package kv

import (
	"errors"
	"fmt"
)

// Errors of a database. All other errors are those of the operating system.
var (
	// ErrCorrupt is returned when a file is damaged.
	ErrCorrupt = errors.New("database is damaged")
	// ErrAbsent is returned when there is no database to open.
	ErrAbsent = errors.New("no database")
	// ErrLocked is returned when another process has the database open.
	ErrLocked = errors.New("database is open in another process")
	// ErrClosed is returned after Close, or after a simulated crash.
	ErrClosed = errors.New("database is closed")
)

// Bucket is the name of a set of keys in a database.
type Bucket string

// DB is an open database. One Update runs at a time. Any number of Views may run concurrently;
// each sees what was committed when it started.
type DB interface {
	// View runs read with a consistent view of the committed data.
	View(read func(Tx) error) error
	// Update runs change and commits its changes, which are durable when Update returns nil. If
	// change returns an error, Update returns it and changes nothing. After any other error the
	// changes may or may not be on disk: close the database and open it again.
	Update(change func(Tx) error) error
	// Size returns the disk space of the database, in bytes.
	Size() (int64, error)
	// Close closes the database. No View or Update may be running.
	Close() error
}

// Syncer is implemented by a [DB] that can show a commit that is not durable, because the
// process was killed after the commit became visible but before its sync succeeded. A power
// failure can revert such a commit.
type Syncer interface {
	// Sync makes the data that View shows durable. Call it after opening a database, before
	// changing the database and before dropping data elsewhere that the database replaces.
	Sync() error
}

// Checker is implemented by a [DB] with data of its own, which no read of a value checks.
type Checker interface {
	// Check checks that data, and repairs it if possible. repaired describes such a repair since
	// the last call, or is nil. Damage that remains is an ErrCorrupt. An Update may run concurrently.
	Check() (repaired, err error)
}

// Unmapper is implemented by a [DB] that reads its file through a memory map.
type Unmapper interface {
	// Unmap removes the pages that were read from the memory of the process.
	Unmap()
}

// Pinner is implemented by databases that can pin a view for another process that reads the file.
// The pages of the view remain unchanged in the file until the pin is released.
type Pinner interface {
	// Pin pins the committed data.
	Pin() (*Pin, error)
}

// Releaser is implemented by a [DB] whose file keeps the disk space of deleted data.
type Releaser interface {
	// Release returns some of that space to the file system, if there are more than slack bytes
	// of it, and reports whether another call may return more. It counts as an Update, also
	// for its errors, and waits for the Views that have begun.
	Release(slack int64) (more bool, err error)
}

// Tx is a transaction. It ends when the function that received it returns. Put, Delete and
// Clear may be used only in Update. Returned slices are valid, and passed slices must not be
// modified, until the transaction ends.
type Tx interface {
	// Get returns the value of a key, or nil if there is none.
	Get(b Bucket, key []byte) []byte
	// Each calls do for every key from the given one on, in ascending order. If do returns an
	// error, Each stops and returns it. do must not change b.
	Each(b Bucket, from []byte, do func(key, value []byte) error) error
	// Keys is like Each, but does not read the values.
	Keys(b Bucket, from []byte, do func(key []byte) error) error
	// Put sets the value of a key. Keys have 1 to 32,768 bytes. Inserting them in
	// ascending order uses the least space.
	Put(b Bucket, key, value []byte) error
	// Delete removes a key if it exists.
	Delete(b Bucket, key []byte) error
	// Clear removes all keys.
	Clear(b Bucket) error
}

// AppendPart appends a part of a value, which a View has returned, to dst. The database may read it with a system
// call. Through a memory map, each page would be a read of its own, and would block a processor of the Go runtime.
func AppendPart(tx Tx, dst, part []byte) ([]byte, error) {
	if file, ok := tx.(partReader); ok {
		return file.appendPart(dst, part)
	}
	return append(dst, part...), nil
}

// partReader is a Tx that has its own AppendPart.
type partReader interface {
	appendPart(dst, part []byte) ([]byte, error)
}

// Opener opens the database at a path. If there is none, it returns ErrAbsent or, if create is
// set, atomically creates an empty database.
type Opener func(path string, create bool) (DB, error)

func corruptf(path, format string, args ...any) error {
	return fmt.Errorf("%w: %s: %s", ErrCorrupt, path, fmt.Sprintf(format, args...))
}
