package vfs

import (
	"errors"
	"io"
	"sync"
)

// Op is a set of operation kinds.
type Op uint16

// Operation kinds that [Faulty] counts and fails.
const (
	OpOpen Op = 1 << iota // Open and OpenRead
	OpCreate
	OpRead // File.ReadAt, File.Size and FS.Size
	OpWrite
	OpSync
	OpTruncate
	OpRemove
	OpRename
	OpSyncDir
	OpMkdir
	OpList
	OpLock
	opEnd

	OpAny    = opEnd - 1
	OpChange = OpCreate | OpWrite | OpSync | OpTruncate | OpRemove | OpRename | OpSyncDir | OpMkdir
)

// Fault selects the operations that fail.
type Fault struct {
	Kinds   Op    // kinds to count; 0 means OpAny
	N       int   // number of the operation that fails, from 1; 0: none
	Forever bool  // all later operations of these kinds fail too, as after a power failure
	Short   bool  // the failed write writes the first half of its data
	Lose    bool  // the failed sync of a file of a Mem has the effect of Mem.FailWriteback on that file
	Err     error // returned in an fs.PathError, for example syscall.EIO
}

// Faulty wraps another file system and fails the operations selected by its [Fault], which then
// have no effect unless Fault.Short or Fault.Lose is set. Close never fails.
// It is safe for concurrent use.
type Faulty struct {
	under FS
	mu    sync.Mutex
	fault Fault
	seen  int // operations of the fault's kinds since Arm
	fired int
	done  map[Op]int
}

var _ FS = (*Faulty)(nil)

// NewFaulty returns a Faulty that wraps under, with a fault armed.
func NewFaulty(under FS, fault Fault) *Faulty {
	f := &Faulty{under: under, done: map[Op]int{}}
	f.Arm(fault)
	return f
}

// Arm replaces the fault and restarts its count.
func (f *Faulty) Arm(fault Fault) {
	if fault.Kinds == 0 {
		fault.Kinds = OpAny
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	f.fault, f.seen = fault, 0
}

// Count returns the number of operations of the given kinds since NewFaulty,
// including failed ones.
func (f *Faulty) Count(kinds Op) int {
	f.mu.Lock()
	defer f.mu.Unlock()
	n := 0
	for op := Op(1); op < opEnd; op <<= 1 {
		if kinds&op != 0 {
			n += f.done[op]
		}
	}
	return n
}

// Fired returns the number of operations that failed because of a fault.
func (f *Faulty) Fired() int {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.fired
}

// fails counts an operation and returns an error if it must fail.
func (f *Faulty) fails(op Op, name, path string) (short bool, err error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.done[op]++
	if f.fault.Kinds&op == 0 || f.fault.N == 0 {
		return false, nil
	}
	f.seen++
	if f.seen < f.fault.N || f.seen > f.fault.N && !f.fault.Forever {
		return false, nil
	}
	f.fired++
	return f.fault.Short && f.seen == f.fault.N, pathError(name, path, f.fault.Err)
}

func (f *Faulty) check(op Op, name, path string) error {
	_, err := f.fails(op, name, path)
	return err
}

// do calls an operation unless it must fail.
func (f *Faulty) do(op Op, name, path string, operation func() error) error {
	if err := f.check(op, name, path); err != nil {
		return err
	}
	return operation()
}

// Create implements [FS].
func (f *Faulty) Create(path string) (File, error) {
	return f.file(OpCreate, "create", path, f.under.Create)
}

// Open implements [FS].
func (f *Faulty) Open(path string) (File, error) {
	return f.file(OpOpen, "open", path, f.under.Open)
}

// OpenRead implements [FS].
func (f *Faulty) OpenRead(path string) (File, error) {
	return f.file(OpOpen, "open", path, f.under.OpenRead)
}

func (f *Faulty) file(op Op, name, path string, open func(string) (File, error)) (File, error) {
	if err := f.check(op, name, path); err != nil {
		return nil, err
	}
	file, err := open(path)
	if err != nil {
		return nil, err
	}
	return &faultyFile{File: file, fs: f, path: path}, nil
}

// Remove implements [FS].
func (f *Faulty) Remove(path string) error {
	return f.do(OpRemove, "remove", path, func() error { return f.under.Remove(path) })
}

// Rename implements [FS].
func (f *Faulty) Rename(oldPath, newPath string) error {
	return f.do(OpRename, "rename", oldPath, func() error { return f.under.Rename(oldPath, newPath) })
}

// List implements [FS].
func (f *Faulty) List(dir string) ([]string, error) {
	if err := f.check(OpList, "list", dir); err != nil {
		return nil, err
	}
	return f.under.List(dir)
}

// MkdirAll implements [FS].
func (f *Faulty) MkdirAll(dir string) error {
	return f.do(OpMkdir, "mkdir", dir, func() error { return f.under.MkdirAll(dir) })
}

// SyncDir implements [FS].
func (f *Faulty) SyncDir(dir string) error {
	return f.do(OpSyncDir, "syncdir", dir, func() error { return f.under.SyncDir(dir) })
}

// Lock implements [FS].
func (f *Faulty) Lock(path string) (io.Closer, error) {
	if err := f.check(OpLock, "lock", path); err != nil {
		return nil, err
	}
	return f.under.Lock(path)
}

// Size implements [FS].
func (f *Faulty) Size(path string) (int64, error) {
	if err := f.check(OpRead, "stat", path); err != nil {
		return 0, err
	}
	return f.under.Size(path)
}

type faultyFile struct {
	File
	fs   *Faulty
	path string
}

func (f *faultyFile) ReadAt(p []byte, off int64) (int, error) {
	if err := f.fs.check(OpRead, "read", f.path); err != nil {
		return 0, err
	}
	return f.File.ReadAt(p, off)
}

func (f *faultyFile) WriteAt(p []byte, off int64) (int, error) {
	short, err := f.fs.fails(OpWrite, "write", f.path)
	if err == nil {
		return f.File.WriteAt(p, off)
	}
	n := 0
	if short {
		n, _ = f.File.WriteAt(p[:len(p)/2], off) // err is returned in any case
	}
	return n, err
}

func (f *faultyFile) Sync() error {
	err := f.fs.check(OpSync, "sync", f.path)
	if err == nil {
		return f.File.Sync()
	}
	f.fs.mu.Lock()
	defer f.fs.mu.Unlock()
	file := f.File
	if d, ok := file.(*directFile); ok {
		file = d.File
	}
	if h, ok := file.(*memHandle); ok && f.fs.fault.Lose {
		h.fs.mu.Lock()
		defer h.fs.mu.Unlock()
		h.file.failWriteback()
	}
	return err
}

func (f *faultyFile) Truncate(size int64) error {
	return f.fs.do(OpTruncate, "truncate", f.path, func() error { return f.File.Truncate(size) })
}

// Allocate implements [Allocator] if the wrapped file does. It counts as OpTruncate.
func (f *faultyFile) Allocate(size int64) error {
	a, ok := f.File.(Allocator)
	if !ok {
		return pathError("allocate", f.path, errors.ErrUnsupported)
	}
	return f.fs.do(OpTruncate, "allocate", f.path, func() error { return a.Allocate(size) })
}

// Direct implements [DirectWriter] if the wrapped file does.
func (f *faultyFile) Direct(end int64) File {
	if d, ok := f.File.(DirectWriter); ok {
		return &faultyFile{File: d.Direct(end), fs: f.fs, path: f.path}
	}
	return f
}

func (f *faultyFile) Size() (int64, error) {
	if err := f.fs.check(OpRead, "stat", f.path); err != nil {
		return 0, err
	}
	return f.File.Size()
}
