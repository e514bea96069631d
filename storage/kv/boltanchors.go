//go:build !js

package kv

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"slices"

	"paxos/internal/folder/diskread"
	"paxos/internal/folder/pages"
)

// The meta pages and the free list are on the path to no key, so no read of a value shows their damage. But
// bbolt goes back one transaction as soon as the newer meta page is damaged, and the free list has no checksum.
// So an open database keeps copies of these pages, its anchors, and writes them again if the file differs.
//
// Invariant: the copies are what the last commit wrote or, before the first one, what bbolt opened.

// anchors are those copies. They are guarded by boltDB.writing.
type anchors struct {
	metas    [2][boltPageBytes]byte
	newest   pages.Meta
	freelist []byte // the pages at newest.Freelist
	repaired error  // the first damage that was repaired since the last Check; nil: there was none
	failure  error  // why the file is not written again: a failed commit or repair (rule 9), or a wrong free list
}

// copyAnchors copies the anchors that a transaction has written.
func (d *boltDB) copyAnchors(transaction uint64) (err error) {
	a := &d.anchors
	if err := d.readPages(a.metas[transaction%2][:], transaction%2); err != nil {
		return err
	}
	if a.newest, err = pages.DecodeMeta(a.metas[transaction%2][boltHeader:]); err != nil || a.newest.Transaction != transaction {
		return corruptf(d.path, "meta page %d is not that of transaction %d", transaction%2, transaction)
	}
	d.committed.Store(transaction)
	file := boltFile{file: d.reader, pages: a.newest.Pages}
	size := int(file.freelistBytes(a.newest.Freelist))
	a.freelist = slices.Grow(a.freelist[:0], size)[:size]
	return d.readPages(a.freelist, a.newest.Freelist)
}

// openAnchors copies all anchors of a database that was just opened.
func (d *boltDB) openAnchors() error {
	tx, err := d.db.Begin(false)
	if err != nil {
		return err
	}
	transaction := uint64(tx.ID())
	older := (transaction + 1) % 2
	return cmp.Or(tx.Rollback(), d.readPages(d.anchors.metas[older][:], older), d.copyAnchors(transaction))
}

// readPages fills p from the start of a page.
func (d *boltDB) readPages(p []byte, id uint64) error {
	_, err := d.reader.ReadAt(p, int64(id)*boltPageBytes)
	if err == io.EOF || diskread.IsBadBlock(err) {
		return fmt.Errorf("%w: %w", corruptf(d.path, "page %d cannot be read", id), err)
	}
	return err
}

// repairAnchors repairs the meta pages, and the first bytes of the free list. The caller holds writing.
func (d *boltDB) repairAnchors(freelistBytes int) error {
	a := &d.anchors
	if a.failure != nil {
		return a.failure
	}
	a.failure = d.guard("repair", func() error {
		for id := range a.metas {
			if err := d.repairPages(a.metas[id][:], uint64(id)); err != nil {
				return err
			}
		}
		return d.repairPages(a.freelist[:freelistBytes], a.newest.Freelist)
	})
	return a.failure
}

// repairPages writes those pages of want that the file does not have, from page id on.
func (d *boltDB) repairPages(want []byte, id uint64) error {
	found := pageBuffers.Get().(*[boltPageBytes]byte)
	defer pageBuffers.Put(found)
	for page := range slices.Chunk(want, boltPageBytes) {
		err := d.readPages(found[:], id)
		if errors.Is(err, io.EOF) {
			panic(err) // the file was cut; see guard
		}
		if err != nil && !diskread.IsBadBlock(err) {
			return err
		}
		if err != nil || !bytes.Equal(found[:], page) {
			if _, err := d.file.WriteAt(page, int64(id)*boltPageBytes); err != nil {
				return err
			}
			if err := d.syncFile(); err != nil {
				return err
			}
			d.noteRepaired(id)
		}
		id++
	}
	return nil
}

func (d *boltDB) noteRepaired(id uint64) {
	d.anchors.repaired = cmp.Or(d.anchors.repaired, fmt.Errorf("%s: page %d, a meta page or the free list, was written again", d.path, id))
}

// anchoredFile is the file with the copy of the newest free list in its place. Its user holds boltDB.writing.
type anchoredFile struct{ *boltDB }

func (f anchoredFile) ReadAt(p []byte, off int64) (int, error) {
	list := f.anchors.freelist
	if at := off - int64(f.anchors.newest.Freelist)*boltPageBytes; at >= 0 && at < int64(len(list)) {
		return bytes.NewReader(list).ReadAt(p, at)
	}
	return f.reader.ReadAt(p, off)
}

// Check implements [Checker].
func (d *boltDB) Check() (repaired, err error) {
	if repaired, err = d.checkAnchors(); err != nil {
		return nil, err
	}
	if err = d.proveFreelist(); errors.As(err, new(freelistError)) { // a commit could overwrite a page that is in use
		d.writing.Lock()
		defer d.writing.Unlock()
		d.anchors.failure = err
	}
	return repaired, err
}

func (d *boltDB) checkAnchors() (repaired, err error) {
	d.writing.Lock()
	defer d.writing.Unlock()
	if err := d.repairAnchors(len(d.anchors.freelist)); err != nil {
		return nil, err
	}
	// A meta page that was damaged before the database was opened has no good copy. Commits replace both in turn.
	for range d.anchors.metas {
		reader := &systemReader{under: d.reader}
		_, problems, _ := pages.New(d.path, reader, 2*boltPageBytes).Newest()
		if reader.err != nil {
			return nil, reader.err
		}
		if len(problems) == 0 {
			break
		}
		d.noteRepaired(uint64(problems[0].Offset / boltPageBytes))
		if err := d.update(func(Tx) error { return nil }); err != nil {
			return nil, err
		}
	}
	repaired = d.anchors.repaired
	d.anchors.repaired = nil
	return repaired, nil
}

// proveFreelist compares the free list with the pages of all trees, because it may have been damaged before
// bbolt read it. One success is enough: bbolt derives all later lists from that one, in memory.
// The comparison reads up to 16 KiB for each value, such as a chunk, and the scrubber's pace does not apply to it.
func (d *boltDB) proveFreelist() error {
	if d.proven.Load() {
		return nil
	}
	pin, err := d.Pin()
	if err != nil {
		return err
	}
	defer pin.Release()
	meta, _ := pages.DecodeMeta(pin.Meta) // Pin has checked it
	reader := &systemReader{under: d.reader}
	file := pages.New(d.path, reader, int64(meta.Pages)*boltPageBytes)
	damage := walkBuckets(d.path, file, meta, func(w *pages.Walk, t pages.Tree) {
		_ = w.Values(t, nil, func(*pages.Element) error { return nil }) // only the visitor could fail
	})
	select {
	case <-pin.Lost():
		return nil // its pages may have been reused, so nothing is known yet
	default:
	}
	err = cmp.Or(reader.err, damage)
	d.proven.Store(err == nil)
	d.disproven.Store(err != nil)
	return err
}
