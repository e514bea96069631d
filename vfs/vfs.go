package vfs

import (
	"errors"
	"io"
)

// ErrLocked is returned by [FS.Lock] when another process holds the lock.
var ErrLocked = errors.New("vfs: locked by another process")

// FS is a file system. Paths are as in package path/filepath. Errors match fs.ErrNotExist and
// fs.ErrExist where these apply. All methods are safe for concurrent use.
type FS interface {
	// Create creates an empty file and opens it for reading and writing. It returns an error if
	// the file exists. The name is durable after SyncDir.
	Create(path string) (File, error)
	// Open opens an existing file for reading and writing.
	Open(path string) (File, error)
	// OpenRead opens an existing file for reading only.
	OpenRead(path string) (File, error)
	// Remove removes a file. The removal is durable after SyncDir.
	Remove(path string) error
	// Rename atomically renames a file within its folder and replaces an existing file with the
	// new name. The change is durable after SyncDir.
	Rename(oldPath, newPath string) error
	// List returns the names in a folder, sorted.
	List(dir string) ([]string, error)
	// MkdirAll creates a folder and any missing parents. They are durable when it returns nil. It
	// succeeds if the folder exists.
	MkdirAll(dir string) error
	// SyncDir makes the current names in a folder durable.
	SyncDir(dir string) error
	// Lock acquires the exclusive lock on path and creates the file if necessary. The lock is
	// held until the Closer is closed or the process ends. Lock does not wait: it returns
	// ErrLocked if the lock is held.
	Lock(path string) (io.Closer, error)
	// Size returns the size of a file in bytes.
	Size(path string) (int64, error)
}

// File is an open file. ReadAt and WriteAt follow io.ReaderAt and io.WriterAt.
type File interface {
	io.ReaderAt
	io.WriterAt
	io.Closer
	// Sync makes the written data and the size of the file durable, but not its name or its
	// times (fdatasync). After an error it is unknown what is on disk, and another call
	// would report success for lost data.
	Sync() error
	// Truncate sets the size in bytes. The change is durable after Sync.
	Truncate(size int64) error
	// Size returns the size in bytes.
	Size() (int64, error)
}

// Evicter is implemented by an FS that keeps the data of files in memory.
type Evicter interface {
	FS
	// Evict advises that a file will not be read soon, so that the memory of its synced
	// data can be reused. It changes nothing that can be read, and ignores errors.
	Evict(path string)
}

// Allocator is implemented by a File that can allocate disk space without writing.
type Allocator interface {
	File
	// Allocate extends a shorter file to size bytes. Writes below size then need no further disk
	// space; unwritten parts read as zeros. The change is durable after Sync. The error matches
	// errors.ErrUnsupported if the file system does not support this.
	Allocate(size int64) error
}

// HoleFinder is implemented by a File that knows which of its parts were never written.
type HoleFinder interface {
	File
	// DataEnd returns an offset from which on the file was never written, and reads as zeros.
	// Data that is not synced counts as written. It returns an error if it cannot be sure.
	DataEnd() (int64, error)
}

// BlockBytes is the unit in which a file from [DirectWriter.Direct] is written.
const BlockBytes = 4 << 10

// DirectWriter is implemented by a File that can be written without the page cache. For
// large data that is synced at once, this takes about half the CPU time.
type DirectWriter interface {
	File
	// Direct returns a File that appends at offset end. It replaces the receiver and must not be
	// read, although other handles may read the file. It uses the cache if the file system
	// cannot bypass it. A write must begin where the appended data ends, or at a later
	// multiple of BlockBytes, and may set the rest of its last block to zeros. Sync is still needed.
	Direct(end int64) File
}
