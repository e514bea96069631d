package storage

import (
	"errors"
	"fmt"
	"path/filepath"
	"runtime/debug"
	"slices"

	"paxos/internal/folder/datadir"
	"paxos/internal/folder/format"
	"paxos/protocol"
	"paxos/storage/kv"
	"paxos/wal"
)

// RepairHead repairs a closed store whose head is damaged, and reports whether it was. It calls repair with what is left of
// the head, in which unreadable bytes and entries in the log are zeros. repair corrects it in place, for example with a peer's entries.
// Only Dir, FS and OpenDB of the options are used.
//
// Invariant: only the very head that the checkpoint had is written, as its checksum
// in the state shows. So the store forgets nothing, and keeps its vote.
func RepairHead(o Options, repair func(head []byte) error) (repaired bool, err error) {
	o.Want = Identity{Role: protocol.RoleServer, ID: 1} // only for the check of the options
	if o, err = o.withDefaults(); err != nil {
		return false, err
	}
	s := newStore(Options{FS: o.FS, Dir: o.Dir}, Identity{})
	defer func() { err = errors.Join(err, s.release()) }()
	if s.files.identity, err = readIdentityFile(o); err != nil {
		return false, nil // Open reports this and the next errors
	}
	if s.lock, err = o.FS.Lock(filepath.Join(o.Dir, datadir.Lock)); err != nil {
		return false, nil
	}
	d := s.DB
	head, inLog, err := d.openDamagedHead(o.OpenDB)
	if err != nil || head == nil {
		return false, nil
	}
	if _, err := d.files.fs.Size(wal.SegmentPath(d.files.logDir(), d.last.Covers.Segment)); datadir.IsAbsent(err) {
		return false, nil // Open refuses the store anyway, so the caller need not wait for a peer
	}
	if inLog {
		if err := d.checkReferencedEnd(); err != nil {
			return false, err
		}
	}
	if err := repair(head); err != nil {
		return false, err
	}
	if err := d.last.checkHead(head); err != nil {
		return false, err
	}
	if err := syncDatabase(d.reader.db); err != nil {
		return false, err
	}
	s.Notes.countRepair()
	err = d.update("write the head again", func(tx kv.Tx) error { return put(tx, format.BucketMeta, []byte(format.KeyHead), head) })
	return err == nil, err
}

// openDamagedHead opens the database, and returns what is left of its head, or nil if the head is intact.
func (d *Database) openDamagedHead(open kv.Opener) (head []byte, inLog bool, err error) {
	if err := d.reader.open(open); err != nil {
		return nil, false, err
	}
	err = d.reader.db.View(func(tx kv.Tx) (err error) {
		if err := d.files.checkIdentity(tx); err != nil {
			return err
		}
		if d.last, err = d.files.readStateOnly(tx); err != nil {
			return err
		}
		sealed := copyReadable(tx.Get(format.BucketMeta, []byte(format.KeyHead)))
		if _, err := d.files.unseal(format.BucketMeta, []byte(format.KeyHead), sealed); !errors.Is(err, ErrCorrupt) {
			return err
		}
		head, inLog = headRemains(sealed, d.last.HeadLen)
		return nil
	})
	return head, inLog, err
}

// copyReadable copies a value of the database, with zeros where the disk cannot read it.
func copyReadable(value []byte) []byte {
	const sectorBytes = 512
	defer debug.SetPanicOnFault(debug.SetPanicOnFault(true))
	copied := make([]byte, len(value))
	for at := 0; at < len(value); at += sectorBytes {
		func() {
			defer func() { _ = recover() }() // the fault of the memory map
			copy(copied[at:], value[at:min(at+sectorBytes, len(value))])
		}()
	}
	return copied
}

// headRemains returns a head of the given length from its value in the database, or nil if that is not possible.
func headRemains(sealed []byte, length uint64) (head []byte, inLog bool) {
	if value, inLog, _ := unsealed(format.BucketMeta, []byte(format.KeyHead), sealed); inLog {
		v, err := decodeInLog(value)
		around := uint64(len(v.Before) + len(v.After))
		if err != nil || around > length {
			return nil, true
		}
		return slices.Concat(v.Before, make([]byte, length-around), v.After), true
	}
	if uint64(len(sealed)) != length+sumBytes {
		return nil, false
	}
	return sealed[:length], false
}

// checkReferencedEnd returns an error if only the references into the log show that its last
// batch is damaged and not torn. The repaired head has none, so Open would lose votes unawares (rule 14).
func (d *Database) checkReferencedEnd() error {
	if errors.Is(wal.CheckUnlinked(d.files.fs, d.files.logDir()), wal.ErrLinked) {
		return nil // the link shows it, too
	}
	durable, err := d.reader.lastReference()
	if err != nil {
		return err
	}
	report, err := wal.Check(logOptions(Options{FS: d.files.fs, Dir: d.files.dir}, d.files.identity), d.last.Covers, nil)
	switch {
	case errors.Is(err, wal.ErrCorrupt):
		return nil // Open finds it, too
	case err == nil && report.End.Less(durable):
		return fmt.Errorf("the log ends at %v, but was durable up to %v", report.End, durable)
	}
	return err
}
