package sim

import (
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"syscall"

	"paxos/internal/folder/datadir"
	"paxos/internal/folder/diskread"
	"paxos/storage/kv"
	"paxos/vfs"
	"paxos/wal"
)

// A block that cannot be read is damage. A process must not take it for absent or torn: if it starts, it has all
// its promises and votes, or knows that it may have lost some (checkRestored). Its report names the disk's error.

var errUnreadable = errors.New("the block is unreadable")

// errBadSector is errUnreadable as the system reports it.
var errBadSector = fmt.Errorf("%w: %w", errUnreadable, syscall.EIO)

// errBadValue is errBadSector as a database reports it, for a block within a value.
var errBadValue = fmt.Errorf("%w: %w", diskread.ErrBadBlock, errBadSector)

// badBlock is a block of a file whose reads fail.
type badBlock struct {
	path   string
	offset int64
}

// breakRead makes a block of a store unreadable until the fault ends, often across a restart.
func breakRead(w *world, f *Fault, r *rand.Rand, h *host) func() {
	if r.IntN(3) > 0 {
		h.quiesce(r.IntN(2) == 0)
		defer h.start()
	}
	h.storeFault.unreadable = true
	frames := w.frames(h, logDir)
	switch place := r.IntN(4); {
	case place == 0:
		h.disk.bases.Arm(kv.Fault{Kinds: kv.OpView, N: 1 + r.IntN(8), Err: errBadValue})
		h.addDamage(datadir.Database, func() {}) // the process may replace the part
		w.done(f, fmt.Sprint(h), "has an unreadable block in its database")
		return h.readAgain
	case place == 1 || len(frames) == 0:
		h.disk.bad = &badBlock{path: pick(r, pick(r, notePaths...), filepath.Join(logDir, wal.EndName), filepath.Join(dataDir, datadir.Identity))}
	default:
		at := frames[pickFrame(r, frames)].At
		h.disk.bad = &badBlock{path: wal.SegmentPath(logDir, at.Segment), offset: at.Offset - at.Offset%vfs.BlockBytes}
		h.addDamage(filepath.Base(h.disk.bad.path), func() {})
	}
	w.done(f, fmt.Sprint(h), fmt.Sprintf("has an unreadable block at offset %d of %s", h.disk.bad.offset, filepath.Base(h.disk.bad.path)))
	return h.readAgain
}

// readAgain ends the fault of breakRead.
func (h *host) readAgain() {
	h.repair()
	if h.damage != nil {
		h.damage.life = h.life // this process may still take the part for damaged
	}
}

// mayHaveBoundWiped reports whether an acceptor with a damaged store can have met a further store of another acceptor.
// The host's bindings cannot show that, because the process may exit before the wrong one is durable.
func (h *host) mayHaveBoundWiped() bool {
	wiped := func(x *host) bool { return x != h && x.peer.Role.Votes() && x.stores > 1 }
	return h.damage != nil && h.peer.Role.Votes() && slices.ContainsFunc(h.w.hosts, wiped)
}

// fs returns the file system as a process sees it.
func (d *disk) fs() vfs.FS { return badFS{FS: d.files, disk: d} }

// badFS is a file system that cannot read its disk's badBlock, and has the errors of its flakyVolume.
type badFS struct {
	vfs.FS
	disk *disk
}

func (b badFS) Open(path string) (vfs.File, error)     { return b.wrap(path, b.FS.Open) }
func (b badFS) OpenRead(path string) (vfs.File, error) { return b.wrap(path, b.FS.OpenRead) }

func (b badFS) wrap(path string, open func(string) (vfs.File, error)) (vfs.File, error) {
	file, err := open(path)
	if err == nil && b.disk.flaky != nil {
		return flakyFile{File: file, disk: b.disk, path: path}, nil
	}
	if err != nil || b.disk.bad == nil || b.disk.bad.path != path { // a file that is open already has the block in the cache
		return file, err
	}
	return badFile{File: file, disk: b.disk, block: b.disk.bad}, nil
}

type badFile struct {
	vfs.File
	disk  *disk
	block *badBlock
}

func (f badFile) ReadAt(p []byte, offset int64) (int, error) {
	b := f.block
	if f.disk.bad != b || offset >= b.offset+vfs.BlockBytes || offset+int64(len(p)) <= b.offset {
		return f.File.ReadAt(p, offset)
	}
	n, err := f.File.ReadAt(p[:max(b.offset-offset, 0)], offset) // the bytes before the block
	if err == nil {
		err = &fs.PathError{Op: "read", Path: b.path, Err: errBadSector}
	}
	return n, err
}
