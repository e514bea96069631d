package testbed

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"

	"paxos/internal/sys/platform"
	"paxos/internal/sys/system"
)

// Volume is a folder with a size and a power supply of its own. With its
// network, it is the platform of the nodes in that folder.
type Volume struct {
	*Network
	t         testing.TB
	dir       string
	scrubTurn chan struct{}
	hung      [operations]atomic.Pointer[chan struct{}] // see Hang
	latency   atomic.Int64                              // see Slow
	spoiled   sync.Map                                  // has inodes as keys; see Spoil

	mu       sync.Mutex
	size     int64 // bytes
	occupied int64 // bytes of files outside the folder
	off      bool
	unsynced map[uint64][]write // by inode, in the order in which they were made
}

// ampleBytes is the size of a new volume, which no test fills.
const ampleBytes = 1 << 40

var errPower = errors.New("the power was cut")

// Mount makes a folder, which need not exist, a volume until the test ends. Its nodes use this network.
func (n *Network) Mount(t testing.TB, dir string) *Volume {
	t.Helper()
	dir, err := filepath.Abs(dir)
	v := &Volume{Network: n, t: t, dir: dir, scrubTurn: make(chan struct{}, 1), size: ampleBytes, unsynced: map[uint64][]write{}}
	v.must(err)
	t.Cleanup(platform.Mount(dir, v))
	return v
}

func (v *Volume) must(err error) {
	if err != nil {
		v.t.Helper()
		v.t.Fatalf("volume %s: %v", v.dir, err)
	}
}

// Dir returns the folder.
func (v *Volume) Dir() string { return v.dir }

// Resize sets the size. A file of a node that grows beyond it gets ENOSPC; the
// log has allocated its space in advance. Files of the test count, too.
func (v *Volume) Resize(bytes int64) {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.size = bytes
}

// Occupy sets how many bytes are taken by files outside the folder.
func (v *Volume) Occupy(bytes int64) {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.occupied = bytes
}

// LeaveFree occupies all but so many bytes.
func (v *Volume) LeaveFree(bytes int64) {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.occupied = v.size - v.used() - bytes
}

// Spoil makes all reads of a file fail, also after it is renamed. Unlike baddisk.Hide, it leaves a plain file, which a rebuild can move.
func (v *Volume) Spoil(path string) {
	file, err := os.Open(path) // while it is open, no new file gets its inode
	v.must(err)
	v.t.Cleanup(func() { v.must(file.Close()) })
	info, err := file.Stat()
	v.must(err)
	v.spoiled.Store(system.Inode(info), true)
}

// Copy returns a snapshot, as a volume in a new folder. Nodes may be running, but the test must run in simulated time.
func (v *Volume) Copy() *Volume {
	v.t.Helper()
	synctest.Wait() // all other goroutines are blocked, and stay so until the clock moves
	snapshot := v.Mount(v.t, v.t.TempDir())
	snapshot.Resize(v.size)
	v.must(os.CopyFS(snapshot.dir, os.DirFS(v.dir)))
	return snapshot
}

// Swap exchanges the contents and sizes of two volumes, on which no node runs.
func (v *Volume) Swap(other *Volume) {
	v.t.Helper()
	between := filepath.Join(v.t.TempDir(), "swapped")
	v.must(os.Rename(v.dir, between))
	v.must(os.Rename(other.dir, v.dir))
	v.must(os.Rename(between, other.dir))
	size := v.size
	v.Resize(other.size)
	other.Resize(size)
}

// CutPower disconnects the node at an address, and loses its writes to open files that were not synced. Its
// connections, files and databases fail until stop, which must end the node, has returned.
// Names and closed files count as durable. Package sim has torn writes, lost names and cuts during a sync.
func (v *Volume) CutPower(node string, stop func()) {
	v.t.Helper()
	v.setUnplugged(node, true)
	defer v.setUnplugged(node, false)
	v.must(v.switchOff())
	stop()
	v.mu.Lock()
	defer v.mu.Unlock()
	v.off = false
}

func (v *Volume) switchOff() (err error) {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.off = true
	for _, writes := range v.unsynced {
		for _, w := range slices.Backward(writes) {
			err = errors.Join(err, w.undo())
		}
	}
	clear(v.unsynced)
	return err
}

// powered runs an operation with mu held, unless the power is off.
func (v *Volume) powered(operation func() error) error {
	v.mu.Lock()
	defer v.mu.Unlock()
	if v.off {
		return errPower
	}
	return operation()
}

// free returns the unused bytes, which may be negative. The caller holds mu.
func (v *Volume) free() int64 {
	if v.size == ampleBytes && v.occupied == 0 { // saves the walk at each write
		return v.size
	}
	return v.size - v.occupied - v.used()
}

// used returns the size of the files in the folder.
func (v *Volume) used() (bytes int64) {
	_ = filepath.WalkDir(v.dir, func(_ string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return nil
		}
		if info, err := entry.Info(); err == nil { // a file that has vanished needs no space
			bytes += system.DiskBytes(info)
		}
		return nil
	})
	return bytes
}

// StatVolume implements platform.Platform.
func (v *Volume) StatVolume(dir string) (space system.Volume, err error) {
	v.await(Statistics)
	if _, err := os.Stat(dir); err != nil {
		return space, err
	}
	err = v.powered(func() error {
		space = system.Volume{Size: v.size, Free: max(v.free(), 0)}
		return nil
	})
	return space, err
}

// SyncDir implements platform.Platform.
func (v *Volume) SyncDir(dir string) error {
	return v.powered(func() error {
		_, err := os.Stat(dir)
		return err
	})
}

// Commit implements platform.Platform. The size of a transaction is known only afterwards. So one
// that overfills the volume fails although it is on disk, as it may after a failed sync.
func (v *Volume) Commit(transaction func() error) error {
	v.await(Transactions)
	var before int64
	err := v.powered(func() error {
		before = v.free()
		return nil
	})
	if err != nil {
		return err
	}
	if err := transaction(); err != nil { // without mu, because it may read files
		return err
	}
	return v.powered(func() error {
		if v.free() < min(before, 0) {
			return syscall.ENOSPC
		}
		return nil
	})
}

// NeedsDatabaseSyncs implements platform.Platform. CutPower undoes no write of a database.
func (v *Volume) NeedsDatabaseSyncs() bool { return false }

// ScrubTurn implements platform.Platform. The nodes of a volume count as one process.
func (v *Volume) ScrubTurn() chan struct{} { return v.scrubTurn }
