//go:build !js

package kv

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"reflect"
	"syscall"

	"paxos/internal/folder/diskread"
	"paxos/vfs"
)

// bbolt reads through a memory map, where a read error is a fault without a cause. So
// the page is read again with a system call, and package diskread decides what has happened.

func newFileReader(path string, file *os.File) *diskread.File {
	return &diskread.File{FS: vfs.OS{}, Path: path, Under: file}
}

// loadMetas brings both meta pages into the kernel's cache. bbolt reads them with
// its locks held when a transaction begins, so a fault there would end the database.
func (d *boltDB) loadMetas() error {
	var border [2]byte // of the two pages
	switch _, err := d.reader.ReadAt(border[:], boltPageBytes-1); {
	case diskread.IsBadBlock(err):
		return fmt.Errorf("%w: %w: %w", ErrCorrupt, errMeta, err)
	case err == io.EOF:
		return corruptf(d.path, "the file ends within its meta pages")
	default:
		return boltError(d.path, "read", err)
	}
}

// mapFault is the value of the panic at a page of the memory map that the kernel cannot read.
type mapFault interface{ Addr() uintptr }

// failedRead returns the error of the read that has caused a panic, or nil if the cause is the content of the file.
func (d *boltDB) failedRead(p any) error {
	err, _ := p.(error)
	if errors.As(err, new(*fs.PathError)) {
		return err
	}
	fault, ok := p.(mapFault)
	if !ok {
		return nil
	}
	if d.db == nil { // it is being opened, and inspectBolt has just read and checked the same pages
		return diskread.ErrPassed
	}
	offset := int64(fault.Addr() - d.db.Info().Data)
	if offset < 0 { // a damaged page points outside the map
		return nil
	}
	if err = d.reader.Faulted(offset); err == io.EOF {
		return nil
	}
	return fmt.Errorf("at offset %d: %w", offset, err)
}

// panicError returns the error for a panic in bbolt, or in the checks before it.
func (d *boltDB) panicError(doing string, p any) error {
	switch err := d.failedRead(p); {
	case diskread.IsBadBlock(err):
		return fmt.Errorf("%w: %w", corruptf(d.path, "%s", doing), err)
	case err != nil:
		return boltError(d.path, doing, err)
	}
	if _, ok := p.(mapFault); ok { // the runtime's own text is that of a nil pointer
		p = "a page is beyond the end of the file"
	}
	return corruptf(d.path, "%s: %v", doing, p)
}

// readFailure returns the error for a panic in a read. An unreadable page within a large value is
// not an ErrCorrupt: it holds nothing else, so the trees are intact, and the value can be replaced.
func (t boltTx) readFailure(p any) error {
	begin := reflect.ValueOf(*t.lastLarge).Pointer()
	if fault, ok := p.(mapFault); ok && fault.Addr()-begin < uintptr(len(*t.lastLarge)) {
		return boltError(t.db.path, "read", cmp.Or(t.db.failedRead(p), errCutOff))
	}
	return t.db.panicError("read", p)
}

// errCutOff is the error for a page of a large value that is beyond the end of the file.
var errCutOff = fmt.Errorf("%w: the file ends before it: %w", diskread.ErrBadBlock, syscall.EIO)
