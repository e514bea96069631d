//go:build !js

package kv

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"syscall"

	"paxos/internal/folder/diskread"
	"paxos/internal/folder/pages"
	"paxos/internal/sys/system"
)

// bbolt checks its two meta pages and trusts all others. Damage mostly causes panics, which
// [boltDB.guard] recovers from. Two cases are not recoverable: a cycle among the branch
// pages makes bbolt recurse until the stack overflows, and a free list with a wrong length
// makes it allocate all memory. So both are checked before bbolt opens the file. This reads
// only the branch pages, a few dozen for 1 GiB. Leaves are checked individually before
// bbolt reads them; see boltpath.go.

// inspectBolt checks the file before bbolt opens it. It returns os.ErrNotExist, ErrLocked,
// ErrCorrupt or another error if the file cannot be opened.
func inspectBolt(path string) error {
	file, err := os.Open(path)
	if err != nil {
		return err
	}
	defer file.Close()
	if err := system.Lock(file); errors.Is(err, syscall.EWOULDBLOCK) {
		return fmt.Errorf("%w: %s", ErrLocked, path) // the file may be changing
	}
	defer system.Unlock(file) // a process that is being started shares the lock, also after Close
	info, err := file.Stat()
	if err != nil {
		return err
	}
	return CheckPages(path, newFileReader(path, file), info.Size())
}

// CheckPages checks a database file of a size as OpenBolt does, without its lock: the meta pages,
// the branch pages and the free list. Damage is an ErrCorrupt. path is for errors.
func CheckPages(path string, under io.ReaderAt, size int64) error {
	reader := &systemReader{under: under}
	file := pages.New(path, reader, size)
	meta, problems, err := file.Newest()
	has := func(cause error) bool {
		return slices.ContainsFunc(problems, func(p pages.Problem) bool { return errors.Is(p, cause) })
	}
	switch {
	case reader.err != nil:
		return reader.err
	case err != nil && has(pages.ErrByteOrder):
		return fmt.Errorf("%s was written on a machine with the other byte order: use it there, or carry its values over with 'paxos backup'", path)
	case err != nil:
		return corruptf(path, "neither of its two meta pages is whole")
	case has(pages.ErrPageSize): // bbolt would read other pages than those that are checked here
		return corruptf(path, "%v", problems)
	}
	damage := walkBuckets(path, file, meta, (*pages.Walk).Branches)
	return cmp.Or(reader.err, damage)
}

// walkBuckets calls visit for the tree of each bucket, then checks the free list, and returns the first damage.
func walkBuckets(path string, file *pages.File, meta pages.Meta, visit func(*pages.Walk, pages.Tree)) error {
	var damage error
	walk := file.Walk(meta, func(p pages.Problem) {
		damage = cmp.Or(damage, corruptf(path, "%v", p))
	})
	err := walk.Each(walk.Root(), nil, func(e *pages.Element) error {
		tree, err := e.Tree()
		if err != nil {
			return corruptf(path, "bucket %q: %v", e.Key, err)
		}
		visit(walk, tree)
		return damage
	})
	if err := cmp.Or(damage, err); err != nil {
		return err
	}
	if walk.Rest(); damage != nil {
		return freelistError{damage}
	}
	return nil
}

// freelistError is the damage of a free list that does not fit the trees, which are intact.
type freelistError struct{ error }

func (e freelistError) Unwrap() error { return e.error }

// systemReader records the first read error of the operating system. Only a bad block is damage.
type systemReader struct {
	under io.ReaderAt
	err   error
}

func (r *systemReader) ReadAt(b []byte, off int64) (int, error) {
	n, err := r.under.ReadAt(b, off)
	if diskread.IsBadBlock(err) {
		r.err = cmp.Or(r.err, fmt.Errorf("%w: at offset %d: %w", ErrCorrupt, off+int64(n), err))
	} else if err != io.EOF {
		r.err = cmp.Or(r.err, err)
	}
	return n, err
}
