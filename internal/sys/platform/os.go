package platform

import (
	"context"
	"net"
	"os"

	"paxos/internal/sys/system"
)

// OS is the Platform of the operating system.
type OS struct{}

// Listen implements Platform.
func (OS) Listen(address string) (net.Listener, error) { return net.Listen("tcp", address) }

// Dial implements Platform.
func (OS) Dial(ctx context.Context, _, to string) (net.Conn, error) { return DialTCP(ctx, to) }

// ListenSocket implements Platform.
func (OS) ListenSocket(path string) (net.Listener, error) {
	l, err := net.ListenUnix("unix", &net.UnixAddr{Name: path, Net: "unix"})
	if err != nil {
		return nil, err
	}
	l.SetUnlinkOnClose(false)
	return l, nil
}

// DialSocket implements Platform.
func (OS) DialSocket(ctx context.Context, path string) (net.Conn, error) {
	return new(net.Dialer).DialContext(ctx, "unix", path)
}

// StatVolume implements Platform.
func (OS) StatVolume(dir string) (system.Volume, error) { return system.StatVolume(dir) }

// OpenFile implements Platform. A file that root creates gets the owner of its folder.
func (OS) OpenFile(path string, flags int) (File, error) {
	f, err := os.OpenFile(path, flags, system.FileMode)
	if err != nil {
		return nil, err
	}
	if flags&os.O_EXCL != 0 {
		system.InheritOwner(f)
	}
	return &osFile{File: f, fd: int(f.Fd())}, nil
}

// SyncDir implements Platform.
func (OS) SyncDir(dir string) error {
	f, err := os.Open(dir)
	if err != nil {
		return err
	}
	if err := f.Sync(); err != nil {
		_ = f.Close() // return the sync error
		return err
	}
	return f.Close()
}

// Commit implements Platform.
func (OS) Commit(transaction func() error) error { return transaction() }

// NeedsDatabaseSyncs implements Platform.
func (OS) NeedsDatabaseSyncs() bool { return true }

var scrubTurn = make(chan struct{}, 1)

// ScrubTurn implements Platform.
func (OS) ScrubTurn() chan struct{} { return scrubTurn }

// osFile implements File, with the methods in file_linux.go and file_other.go.
type osFile struct {
	*os.File
	fd int // cached for Sync
}
