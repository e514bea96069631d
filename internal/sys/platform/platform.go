package platform

import (
	"context"
	"io"
	"io/fs"
	"net"
	"path/filepath"
	"sync"
	"sync/atomic"

	"paxos/internal/sys/system"
)

// Platform has the calls that wait for other processes, or need a volume with power and space.
type Platform interface {
	// Listen listens at a TCP address.
	Listen(address string) (net.Listener, error)
	// Dial connects the node that listens at from to a TCP address.
	Dial(ctx context.Context, from, to string) (net.Conn, error)
	// AwaitName looks up the host of an address, for a caller that will Dial it only once, with a short timeout.
	AwaitName(ctx context.Context, address string)
	// ListenSocket creates a Unix socket. Its file may be renamed, and stays after Close.
	ListenSocket(path string) (net.Listener, error)
	// DialSocket connects to a Unix socket.
	DialSocket(ctx context.Context, path string) (net.Conn, error)

	// StatVolume describes the volume of a folder.
	StatVolume(dir string) (system.Volume, error)
	// OpenFile opens a file with the flags of os.OpenFile.
	OpenFile(path string, flags int) (File, error)
	// SyncDir makes the names in a folder durable.
	SyncDir(dir string) error
	// Commit runs a transaction of a database, which writes and syncs its file itself.
	Commit(transaction func() error) error
	// NeedsDatabaseSyncs reports whether a database must sync its file, to keep its writes through a power cut.
	NeedsDatabaseSyncs() bool
	// ScrubTurn returns the semaphore, with one place, that the scrubbers of a process share.
	ScrubTurn() chan struct{}
}

// File is an open file. Package vfs has the guarantees of its methods.
type File interface {
	io.ReaderAt
	io.WriterAt
	io.Closer
	Sync() error
	Truncate(size int64) error
	Allocate(size int64) error
	Stat() (fs.FileInfo, error)
	Fd() uintptr
	// BypassCache makes reads and writes go to the device, if that takes blocks with this alignment.
	BypassCache(alignment uint32)
}

var (
	mounts     sync.Map    // of Platform, by the absolute path of a folder
	hasMounted atomic.Bool // spares a program without simulated platforms the search
)

// Mount makes p the platform of everything in a folder, whose path must be absolute and clean.
func Mount(dir string, p Platform) (unmount func()) {
	hasMounted.Store(true)
	mounts.Store(dir, p)
	return func() { mounts.Delete(dir) }
}

// Of returns the platform of a file or folder, which need not exist.
func Of(path string) Platform {
	if !hasMounted.Load() {
		return OS{}
	}
	path, err := filepath.Abs(path)
	for ; err == nil && path != filepath.Dir(path); path = filepath.Dir(path) {
		if p, found := mounts.Load(path); found {
			return p.(Platform)
		}
	}
	return OS{}
}
