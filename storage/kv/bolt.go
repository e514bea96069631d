//go:build !js

package kv

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"runtime/debug"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"go.etcd.io/bbolt"
	bolterrors "go.etcd.io/bbolt/errors"

	"paxos/internal/folder/diskread"
	"paxos/internal/sys/platform"
	"paxos/internal/sys/system"
	"paxos/vfs"
)

const (
	// boltPageBytes is fixed so that files can be moved between machines and
	// inspectBolt can find the pages.
	boltPageBytes = 4096
	// boltGrowBytes is the step by which the file grows. The new part is a hole until it is
	// written. Each step costs an additional fsync.
	boltGrowBytes = 16 << 20
)

// boltMapBytes is the size of the initial memory map. It uses address space but no
// memory. While the file is smaller, bbolt need not remap it, which would block
// readers. It is 16 MiB on 32 bits, where address space is scarce. Tests use a smaller value.
var boltMapBytes = min(1<<30, math.MaxInt/128)

// boltDB implements [DB] with bbolt.
type boltDB struct {
	path   string
	file   *os.File       // opened by bbolt
	reader *diskread.File // reads file
	db     *bbolt.DB
	broken atomic.Pointer[error] // set after a panic in bbolt, whose locks may remain held
	pins   sync.Map              // active pins, by *Pin

	viewing sync.RWMutex // read-locked during View and Pin; see awaitViews
	pass    releasePass

	writing   sync.Mutex // held by Update, Release, and repairs of the anchors
	anchors   anchors
	committed atomic.Uint64 // the last transaction
	proven    atomic.Bool   // the free list has no page of a tree; see proveFreelist
	disproven atomic.Bool   // the last attempt to show that has found damage

	mapped int // transactions and deletions of large values since the last unmap; used only by the writer
}

// OpenBolt is an [Opener] for bbolt databases. It uses bbolt's default sync settings.
func OpenBolt(path string, create bool) (DB, error) {
	switch err := inspectBolt(path); {
	case errors.Is(err, os.ErrNotExist) && create:
		if err := createBolt(path); err != nil {
			return nil, fmt.Errorf("make database %s: %w", path, err)
		}
	case errors.Is(err, os.ErrNotExist):
		return nil, fmt.Errorf("%w: %s", ErrAbsent, path)
	case err != nil:
		return nil, err
	}
	d := &boltDB{path: path}
	if err := d.guard("open", func() error { return d.open(os.O_RDWR) }); err != nil {
		d.releaseFile()
		return nil, err
	}
	if err := d.guard("open", d.openAnchors); err != nil {
		_ = d.db.Close() // no transaction is open, and nothing was written
		return nil, err
	}
	return d, nil
}

// createBolt creates an empty database under a temporary name and renames it, so that a crash
// leaves no incomplete database at path.
func createBolt(path string) error {
	temporary := path + ".new"
	if err := os.Remove(temporary); err != nil && !errors.Is(err, os.ErrNotExist) {
		return err
	}
	d := &boltDB{path: temporary}
	if err := d.open(os.O_RDWR | os.O_CREATE | os.O_EXCL); err != nil {
		return err
	}
	if err := d.db.Close(); err != nil {
		return err
	}
	if err := (vfs.OS{}).Rename(temporary, path); err != nil {
		return err
	}
	return vfs.OS{}.SyncDir(filepath.Dir(path))
}

// open opens the file with the given flags. bbolt's own flags would always create it.
func (d *boltDB) open(flags int) (err error) {
	d.db, err = bbolt.Open(d.path, system.FileMode, &bbolt.Options{
		NoSync:          !platform.Of(d.path).NeedsDatabaseSyncs(), // NoGrowSync would also change the size of the file
		Timeout:         time.Nanosecond,                           // one attempt at the lock
		PageSize:        boltPageBytes,
		FreelistType:    bbolt.FreelistMapType,
		InitialMmapSize: boltMapBytes,
		NoStatistics:    true,
		OpenFile: func(path string, _ int, mode os.FileMode) (*os.File, error) {
			file, err := os.OpenFile(path, flags, mode)
			if err == nil && flags&os.O_EXCL != 0 {
				system.InheritOwner(file)
			}
			if err == nil { // see boltTx.appendPart
				system.DisableReadAhead(file.Fd())
			}
			d.file = file
			d.reader = newFileReader(path, file)
			return file, err
		},
	})
	// bbolt reports that, too, if it cannot read the meta pages, which were just checked or written.
	if errors.Is(err, bolterrors.ErrInvalid) {
		return fmt.Errorf("read the meta pages: %w", syscall.EIO)
	}
	if err == nil {
		d.db.AllocSize = boltGrowBytes
	}
	return err
}

// guard runs do, which calls bbolt, and converts panics and memory map faults to errors. After
// such an error bbolt is not called again, because its locks may remain held.
func (d *boltDB) guard(doing string, do func() error) (err error) {
	if broken := d.broken.Load(); broken != nil {
		return *broken
	}
	defer debug.SetPanicOnFault(debug.SetPanicOnFault(true))
	defer func() {
		if p := recover(); p != nil {
			err = d.panicError(doing, p)
			later := err
			if errors.Is(err, syscall.EIO) { // the page may return, but only another process can use it
				later = fmt.Errorf("database %s closed after a failed read: %w", d.path, syscall.EIO)
			}
			d.broken.Store(&later)
		}
	}()
	return boltError(d.path, doing, do())
}

// run runs do in a transaction that begin starts, and returns its error unchanged.
func (d *boltDB) run(doing string, begin func(func(*bbolt.Tx) error) error, do func(Tx) error) error {
	var outcome error
	err := d.guard(doing, func() error {
		return begin(func(tx *bbolt.Tx) error {
			outcome = do(d.transaction(tx))
			return outcome
		})
	})
	return cmp.Or(outcome, err)
}

// errMeta is returned when bbolt has begun a transaction from the older meta page, or would fault at one of them.
var errMeta = errors.New("a meta page is damaged")

// checkCurrent returns an error if a transaction is before the wanted one.
func (d *boltDB) checkCurrent(t boltTx, wanted uint64) error {
	if uint64(t.tx.ID()) < wanted {
		return fmt.Errorf("%w: %s: %w", ErrCorrupt, d.path, errMeta)
	}
	return nil
}

// View implements [DB].
func (d *boltDB) View(read func(Tx) error) error {
	err := d.view(read)
	if !errors.Is(err, errMeta) {
		return err
	}
	d.writing.Lock()
	err = d.repairAnchors(0)
	d.writing.Unlock()
	if err != nil {
		return err
	}
	return d.view(read)
}

func (d *boltDB) view(read func(Tx) error) error {
	d.viewing.RLock()
	defer d.viewing.RUnlock()
	if err := d.loadMetas(); err != nil {
		return err
	}
	committed := d.committed.Load()
	return d.run("read", d.db.View, func(tx Tx) (err error) {
		// Within a read, bbolt holds no lock but that of the transaction, which then
		// ends as usual. So a damaged page makes only the reads fail that need it.
		defer func() {
			if p := recover(); p != nil {
				err = tx.(boltTx).readFailure(p)
			}
		}()
		if err := d.checkCurrent(tx.(boltTx), committed); err != nil {
			return err
		}
		return read(tx)
	})
}

// Update implements [DB].
func (d *boltDB) Update(change func(Tx) error) error {
	d.writing.Lock()
	defer d.writing.Unlock()
	return d.update(change)
}

func (d *boltDB) update(change func(Tx) error) error {
	// A commit frees the pages that the header of the free list names, and reads no more of it.
	if err := d.repairAnchors(boltPageBytes); err != nil {
		return err
	}
	next := d.committed.Load() + 1
	ended := make(chan struct{})
	go d.watch(ended) // releases pins that block the transaction
	defer func() {
		close(ended)
		d.releasePins(d.outgrown)
	}()
	commits := false
	err := d.run("write", d.commit, func(tx Tx) error {
		if err := d.checkCurrent(tx.(boltTx), next); err != nil {
			return err
		}
		// It has its own guard: after a panic, bbolt would read the free list again.
		if err := d.guard("write", tx.(boltTx).checkRoot); err != nil {
			return err
		}
		err := change(tx)
		commits = err == nil
		return err
	})
	if err == nil {
		err = d.guard("write", func() error { return d.copyAnchors(next) })
	}
	if commits && err != nil {
		d.anchors.failure = err
	}
	return err
}

// commit runs a transaction that writes.
func (d *boltDB) commit(change func(*bbolt.Tx) error) error {
	return platform.Of(d.path).Commit(func() error { return d.db.Update(change) })
}

// Sync implements [Syncer]. bbolt syncs its data pages, then writes and syncs a meta page. The
// previous process may have ended between the last two steps. If its last sync failed, the kernel
// may hold the meta page as clean although it is not on disk, and another sync would not write
// it. So the page is written again, unchanged.
func (d *boltDB) Sync() error {
	return d.guard("sync", func() error {
		return d.db.View(func(tx *bbolt.Tx) error {
			page := make([]byte, boltPageBytes)
			if _, err := d.reader.ReadAt(page, metaAt(tx)); err != nil {
				return err
			}
			if _, err := d.file.WriteAt(page, metaAt(tx)); err != nil {
				return err
			}
			return d.syncFile()
		})
	})
}

// syncFile makes the writes durable that have bypassed bbolt.
func (d *boltDB) syncFile() error {
	if d.db.NoSync {
		return nil
	}
	return d.file.Sync()
}

// metaAt returns the file offset of the meta page of a transaction. The second
// commit after it overwrites the page.
func metaAt(tx *bbolt.Tx) int64 { return int64(tx.ID()%2) * boltPageBytes }

// unmap removes pages read through the memory map from the process's resident memory, every few
// calls; they stay in the page cache. Otherwise all data ever read, and the neighboring pages that
// the kernel maps with it, would count as memory of this process. The map remains valid, so other
// goroutines may read from it.
func (d *boltDB) unmap(tx *bbolt.Tx) {
	if d.mapped++; d.mapped < unmapAfter {
		return
	}
	d.mapped = 0
	system.Discard(d.db.Info().Data, uintptr(tx.Size()))
}

// Unmap implements [Unmapper].
func (d *boltDB) Unmap() {
	// The map does not move during a transaction. The next one returns an error.
	_ = d.view(func(tx Tx) error {
		system.Discard(d.db.Info().Data, uintptr(tx.(boltTx).tx.Size()))
		return nil
	})
}

// unmapAfter is the number of calls of unmap that free memory once. Fewer cost time: the system
// call itself, and page faults after it.
const unmapAfter = 4

// Size implements [DB]. Holes in the file do not count.
func (d *boltDB) Size() (int64, error) {
	info, err := os.Stat(d.path)
	if err != nil {
		return 0, fmt.Errorf("size of database %s: %w", d.path, err)
	}
	return system.DiskBytes(info), nil
}

// Close implements [DB].
func (d *boltDB) Close() error {
	d.releasePins(nil) // bbolt would wait for them
	if d.broken.Load() != nil {
		d.releaseFile()
		return nil
	}
	return d.guard("close", d.db.Close)
}

// releaseFile closes the file and releases its lock without calling bbolt. The memory map
// remains, because other goroutines may be reading it. It would keep the lock held, so
// the lock is released explicitly.
func (d *boltDB) releaseFile() {
	if d.file != nil {
		_ = system.Unlock(d.file) // otherwise released when the process ends
		_ = d.file.Close()        // no pending writes: bbolt syncs or fails
	}
}

// boltError maps an error of bbolt to the errors of this package, and adds the file name.
func boltError(path, doing string, err error) error {
	switch {
	case err == nil:
		return nil
	case errors.Is(err, ErrCorrupt):
		return err
	case errors.Is(err, bolterrors.ErrTimeout):
		return fmt.Errorf("%w: %s", ErrLocked, path)
	case errors.Is(err, bolterrors.ErrDatabaseNotOpen), errors.Is(err, os.ErrClosed):
		return fmt.Errorf("%w: %s", ErrClosed, path)
	case errors.Is(err, bolterrors.ErrInvalid), errors.Is(err, bolterrors.ErrChecksum), errors.Is(err, bolterrors.ErrVersionMismatch),
		strings.HasPrefix(err.Error(), "file size too small"): // for the page size in its meta page
		return corruptf(path, "%s: %v", doing, err)
	}
	for _, errno := range []syscall.Errno{syscall.ENOSPC, syscall.EDQUOT, syscall.EFBIG, syscall.EIO} {
		if !errors.Is(err, errno) && strings.HasSuffix(err.Error(), errno.Error()) {
			err = fmt.Errorf("%w (%w)", err, errno) // bbolt formats the cause of a failed growth as text
		}
	}
	return fmt.Errorf("%s database %s: %w", doing, path, err)
}
