//go:build !js

package kv

import (
	"errors"
	"fmt"
	"syscall"

	"go.etcd.io/bbolt"

	"paxos/internal/folder/pages"
	"paxos/internal/sys/system"
)

// bbolt reuses free pages but never shrinks its file. Release punches holes into them instead.
//
// Invariant: a page is punched only if
//
//  1. it is free according to both meta pages, because bbolt opens the file with the older one if
//     the newer one is damaged;
//  2. it is free in every pinned view;
//  3. every other open view is that of the newer meta page;
//  4. the writer's lock is held from reading the free lists until the punch has returned, so no
//     transaction allocates the page meanwhile; and
//  5. the newer free list is proven, and is read from its copy in memory (boltanchors.go).
//
// Nothing reads the content of a free page, so a punch need not be durable.
//
// Punched pages stay in bbolt's free list until they are reused. For each GiB of them, every
// transaction writes 2 MiB more, and the process needs about 9 MiB more memory.

// Limits of one step of Release.
const (
	releaseBytes = 32 << 20 // of disk space
	releaseHoles = 256
	holePages    = 8 << 20 / boltPageBytes
)

// staleMetaPages is how many pages only the older meta page must need to justify an empty commit.
const staleMetaPages = 1 << 20 / boltPageBytes

// releasePass is the progress of Release, which goes through the file from its end: bbolt allocates
// from the start of a run of free pages, so that is where the slack is useful. A pass ends even if
// the file system frees nothing. It is guarded by the writer's lock.
type releasePass struct {
	below       uint64 // the next step continues below this page; 0: no pass is in progress
	unsupported bool   // the file system has no holes
}

// Release implements [Releaser].
func (d *boltDB) Release(slack int64) (more bool, err error) {
	d.writing.Lock()
	defer d.writing.Unlock()
	if err := d.repairAnchors(0); err != nil {
		return false, err
	}
	var stale bool
	err = d.guard("release space of", func() error {
		tx, err := d.db.Begin(true) // invariant 4
		if err != nil {
			return err
		}
		more, stale, err = d.releaseStep(tx, slack)
		return errors.Join(err, tx.Rollback())
	})
	if err != nil || !stale {
		return more, err
	}
	// On an idle database, nothing else would replace the older meta page.
	return true, d.update(func(Tx) error { return nil })
}

// releaseStep continues the pass, or begins one if the free pages take more than slack. stale
// reports that the pass has ended early because of the older meta page.
func (d *boltDB) releaseStep(tx *bbolt.Tx, slack int64) (more, stale bool, err error) {
	info, err := d.file.Stat()
	if err != nil || d.pass.unsupported {
		return false, false, err
	}
	// Damage and read errors are left to the scrubber. Without a free list, nothing is punched.
	file := pages.New(d.path, anchoredFile{d}, info.Size())
	newer := d.anchors.newest
	if newer.Transaction != uint64(tx.ID()-1) {
		return false, false, nil
	}
	count, listPages, ok := file.CountFree(newer)
	used := int64(newer.Pages-count) * boltPageBytes
	if !ok || d.pass.below == 0 && system.DiskBytes(info) <= used+slack {
		return false, false, nil
	}
	if d.disproven.Load() || d.proveFreelist() != nil || !d.proven.Load() { // invariant 5
		return false, false, nil
	}
	free, held := d.unneededPages(file, newer)
	if d.pass.below == 0 {
		d.pass.below = newer.Pages
	}

	// The pass goes on to half of the slack, so that the next one is not due at once.
	size, goal := system.DiskBytes(info), used+slack/2
	stepGoal := max(goal, size-releaseBytes)
	for holes := 0; holes < releaseHoles && size > stepGoal && d.pass.below > 0; holes++ {
		first, end := free.LastRun(d.pass.below, holePages)
		if d.pass.below = first; first == end {
			break
		}
		switch err := system.PunchHole(d.file, int64(first)*boltPageBytes, int64(end-first)*boltPageBytes); {
		case errors.Is(err, errors.ErrUnsupported):
			d.pass = releasePass{unsupported: true}
			return false, false, nil
		case errors.Is(err, syscall.ENOSPC), errors.Is(err, syscall.EDQUOT):
			continue // splitting an extent takes space; other holes may not
		case err != nil:
			return false, false, fmt.Errorf("punch pages %d to %d: %w", first, end, err)
		}
		if size, err = d.Size(); err != nil {
			return false, false, err
		}
	}
	if size <= goal {
		d.pass.below = 0
		return false, false, nil
	}
	// Every commit frees the previous free list, so that alone is no reason for another one.
	return d.pass.below > 0, d.pass.below == 0 && held > listPages+staleMetaPages, nil
}

// unneededPages returns the pages that satisfy invariants 1 to 3, and how many
// more are free according to the newer meta page than according to both.
func (d *boltDB) unneededPages(file *pages.File, newer pages.Meta) (free pages.FreeSet, held uint64) {
	free = file.Free(newer)
	var older pages.FreeSet // empty if it is damaged, until a commit replaces it
	if meta, err := file.MetaPage(int(newer.Transaction+1) % 2); err == nil {
		older = file.Free(meta)
	}
	held = free.Intersect(older)

	// Views and pins that begin later are those of the newer meta page, and earlier pins are in d.pins.
	d.awaitViews()
	d.pins.Range(func(pin, _ any) bool {
		meta, _ := pages.DecodeMeta(pin.(*Pin).Meta) // Pin has checked it
		free.Intersect(file.Free(meta))
		return true
	})
	return free, held
}

// awaitViews waits for the calls of View and Pin that have begun.
func (d *boltDB) awaitViews() {
	d.viewing.Lock()
	defer d.viewing.Unlock()
}
