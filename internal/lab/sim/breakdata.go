package sim

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"path/filepath"
	"slices"

	"paxos/internal/folder/datadir"
	"paxos/internal/folder/format"
	"paxos/storage"
	"paxos/storage/kv"
	"paxos/vfs"
	"paxos/wal"
)

// The faults that change stored bytes. damage.go checks what follows.

const (
	logDir       = dataDir + "/" + datadir.Log
	databasePath = dataDir + "/" + datadir.Database
	copiesDir    = journalDir + "/copies"
)

// corruptLog flips a bit in the log of a stopped process.
func corruptLog(w *world, f *Fault, r *rand.Rand, h *host) func() {
	h.quiesce(r.IntN(2) == 0)
	h.replayJournal()
	defer h.start()
	frames := w.frames(h, logDir)
	if len(frames) == 0 {
		return nil
	}
	at := pickFrame(r, frames)
	frame := frames[at]
	if batchesIn(frames[at:]) > 1 && r.IntN(2) == 0 { // the later marker must suffice to detect it
		w.must(h.disk.mem.Remove(filepath.Join(logDir, wal.EndName)))
	}
	offset, bit := frame.At.Offset+r.Int64N(frame.Bytes), byte(1)<<r.IntN(8)
	path := wal.SegmentPath(logDir, frame.At.Segment)
	h.damageFile(path, offset, []byte{w.readFile(h.disk, path)[offset] ^ bit})
	w.done(f, fmt.Sprint(h), fmt.Sprintf("has a flipped bit in %s, in a %v at offset %d", filepath.Base(path), frame.Kind, frame.At.Offset))
	return nil
}

// corruptDatabase flips a bit of a value in the database of a stopped process.
func corruptDatabase(w *world, f *Fault, r *rand.Rand, h *host) func() {
	h.quiesce(r.IntN(2) == 0)
	defer h.start()
	decided, others := w.entries(h)
	if len(decided) > 0 && r.IntN(2) == 0 {
		others = decided
	}
	x := pick(r, others...)
	bad := bytes.Clone(x.value)
	bad[r.IntN(len(bad))] ^= 1 << r.IntN(8)
	h.damageEntry(x, bad)
	w.done(f, fmt.Sprint(h), fmt.Sprintf("has a flipped bit in its database, in %s %x", x.bucket, x.key))
	return nil
}

// breakBlock garbles, zeroes or misplaces a block of a log, a journal or a database, or truncates a log.
func breakBlock(w *world, f *Fault, r *rand.Rand, h *host) func() {
	place, damage := r.IntN(4), h.damageLog
	if place == 0 {
		damage = h.damageDatabase
	}
	if place == 1 && h.journal != nil {
		damage = h.damageJournal
		h.syncEnd(copiesDir) // its logs rely on it
		h.crash()
	} else if r.IntN(3) > 0 {
		h.quiesce(r.IntN(4) == 0)
	}
	if what := damage(r); what != "" {
		w.done(f, fmt.Sprint(h), what)
	}
	h.start()
	return nil
}

// damageLog damages a block of the log, and describes it; "" if there is none.
func (h *host) damageLog(r *rand.Rand) string {
	if !h.up() {
		h.replayJournal()
	}
	frames := h.w.frames(h, logDir)
	if len(frames) == 0 {
		return ""
	}
	last := frames[len(frames)-1].At
	at := frames[pickFrame(r, frames)].At
	path := wal.SegmentPath(logDir, at.Segment)
	switch {
	case h.up() && at.Segment == last.Segment && at.Offset/vfs.BlockBytes >= last.Offset/vfs.BlockBytes:
		return "" // the process writes this block again from its memory
	case h.up():
		h.syncEnds()
	case r.IntN(8) == 0:
		h.truncateFile(path, at.Offset)
		return fmt.Sprintf("has lost the end of %s, from offset %d", filepath.Base(path), at.Offset)
	}
	return h.damageBlock(r, path, at.Offset)
}

// damageJournal is damageLog for the journal of a stopped process.
func (h *host) damageJournal(r *rand.Rand) string {
	frames := h.w.frames(h, copiesDir)
	if len(frames) == 0 {
		return ""
	}
	good, at := h.disk.crashed(), frames[pickFrame(r, frames)].At
	what := h.damageBlock(r, wal.SegmentPath(copiesDir, at.Segment), at.Offset)
	h.damage.files = []string{""} // the replay passes the damage on to the logs
	h.damage.undo = []func(){func() { h.disk = good }}
	h.disk.journalDamaged = [neighbours]bool{true, true}
	h.w.count("journals damaged", 1)
	return what + " of its journal"
}

// damageBlock damages the block of a file that contains an offset.
func (h *host) damageBlock(r *rand.Rand, path string, offset int64) string {
	blocks := slices.Collect(slices.Chunk(h.w.readFile(h.disk, path), vfs.BlockBytes))
	number := offset / vfs.BlockBytes
	bad, how := spoil(r, blocks[number], pick(r, blocks...))
	h.damageFile(path, number*vfs.BlockBytes, bad[:min(len(bad), len(blocks[number]))]) // the file may be truncated
	return fmt.Sprintf("has a %s block at offset %d of %s", how, number*vfs.BlockBytes, filepath.Base(path))
}

// damageDatabase is damageLog for a value in the database.
func (h *host) damageDatabase(r *rand.Rand) string {
	all, others := h.w.entries(h)
	if len(all) == 0 || r.IntN(4) == 0 {
		all = append(all, others...)
	}
	x := pick(r, all...)
	bad, how := spoil(r, x.value, pick(r, all...).value)
	if bytes.Equal(bad, x.value) {
		return ""
	}
	h.damageEntry(x, bad)
	return fmt.Sprintf("has a %s value in its database, in %s %x", how, x.bucket, x.key)
}

// spoil returns a replacement for some bytes: random ones, zeros, or those of another place.
func spoil(r *rand.Rand, good, other []byte) (bad []byte, how string) {
	switch bad = make([]byte, len(good)); r.IntN(3) {
	case 0:
		return fill(bad, rand.NewPCG(r.Uint64(), 0)), "garbled"
	case 1:
		return bad, "zeroed"
	}
	return bytes.Clone(other), "misplaced"
}

// quiesce stops a process, cleanly if requested and possible, and discards everything on its
// disk that is not durable.
func (h *host) quiesce(cleanly bool) {
	if cleanly {
		h.stop()
	}
	h.syncEnds()
	h.crash()
}

// syncEnds makes the recorded ends of the logs durable, as they are soon after a commit.
// Until then, damage and a power failure together can lose batches unnoticed (docs/internals/wal.md).
func (h *host) syncEnds() {
	h.syncEnd(logDir)
	h.syncEnd(copiesDir)
}

func (h *host) syncEnd(dir string) {
	h.w.changeFile(h.disk, filepath.Join(dir, wal.EndName), func(vfs.File) error { return nil })
}

func (h *host) replayJournal() { h.w.must(wal.ReplayJournal(h.disk.mem, journalDir)) }

// frames returns the records and markers of a log.
func (w *world) frames(h *host, dir string) (frames []wal.Found) {
	w.must(wal.Inspect(wal.Options{FS: h.disk.mem, Dir: dir}, wal.Position{}, func(x wal.Found) error {
		if x.Kind != wal.KindUnused && x.Kind != wal.KindDamaged {
			x.Payload = nil
			frames = append(frames, x)
		}
		return nil
	}))
	return frames
}

// pickFrame selects a frame, in half of the cases near the end: few records before the checkpoint are read.
func pickFrame(r *rand.Rand, frames []wal.Found) int {
	if r.IntN(2) == 0 {
		return len(frames) - 1 - r.IntN(min(len(frames), 16))
	}
	return r.IntN(len(frames))
}

// batchesIn returns the number of batches that end in the given frames.
func batchesIn(frames []wal.Found) (batches int) {
	for _, x := range frames {
		if x.Kind == wal.KindCommit || x.Kind == wal.KindClose {
			batches++
		}
	}
	return batches
}

// damageFile overwrites a part of a file.
func (h *host) damageFile(path string, offset int64, bad []byte) {
	write := func(data []byte) {
		h.w.changeFile(h.disk, path, func(f vfs.File) error {
			_, err := f.WriteAt(data, offset)
			return err
		})
	}
	good := h.w.readFile(h.disk, path)[offset:][:len(bad)]
	write(bad)
	h.addDamage(filepath.Base(path), func() { write(good) })
}

// truncateFile cuts off the end of a file.
func (h *host) truncateFile(path string, size int64) {
	good := h.w.readFile(h.disk, path)
	h.damageFile(path, size, good[size:])
	h.w.changeFile(h.disk, path, func(f vfs.File) error { return f.Truncate(size) })
}

func (w *world) readFile(d *disk, path string) []byte {
	size, err := d.mem.Size(path)
	w.must(err)
	file, err := d.mem.OpenRead(path)
	w.must(err)
	data := make([]byte, size)
	_, err = file.ReadAt(data, 0)
	w.must(errors.Join(err, file.Close()))
	return data
}

// changeFile changes a file and syncs it, if it exists.
func (w *world) changeFile(d *disk, path string, change func(vfs.File) error) {
	file, err := d.mem.Open(path)
	if errors.Is(err, fs.ErrNotExist) {
		return
	}
	w.must(err)
	w.must(errors.Join(change(file), file.Sync(), file.Close()))
}

// must ends the run if the simulator's own access to a disk has failed.
func (w *world) must(err error) {
	if err != nil {
		w.fail("store", "%v", err)
	}
}

// databaseEntry is a value in a database.
type databaseEntry struct {
	bucket     kv.Bucket
	key, value []byte
}

// decided reports whether the entry is a chunk or a piece of an image, of which peers have copies.
func (x databaseEntry) decided() bool {
	return x.bucket == format.BucketChunks || x.bucket == format.BucketImages
}

// entries returns the durable entries of a host's database.
func (w *world) entries(h *host) (decided, others []databaseEntry) {
	d := h.disk.crashed()
	h.w.must(wal.ReplayJournal(d.mem, journalDir))
	saved, err := storage.OpenSaved(storage.Options{Dir: dataDir, FS: d.files, OpenDB: d.bases.Open})
	w.must(err)
	end := format.NumberKey(saved.ChunkCount()) // later chunks are from an unfinished transfer, and are not read yet
	w.must(saved.Close())
	db, err := d.db.Open(databasePath, false)
	w.must(err)
	defer db.Close()
	for _, bucket := range []kv.Bucket{"meta", "votes", "chunks", "in log", "images"} {
		w.must(db.View(func(tx kv.Tx) error {
			return tx.Each(bucket, nil, func(key, value []byte) error {
				switch x := (databaseEntry{bucket, bytes.Clone(key), bytes.Clone(value)}); {
				case bucket == format.BucketChunks && bytes.Compare(key, end) >= 0:
				case x.decided():
					decided = append(decided, x)
				case !h.up() || bucket == format.BucketMeta: // a running process writes only these again
					others = append(others, x)
				}
				return nil
			})
		}))
	}
	return decided, others
}

// damageEntry replaces a value in the database.
func (h *host) damageEntry(x databaseEntry, bad []byte) {
	replace := func(old, new []byte) {
		h.disk.db.Damage(databasePath, x.bucket, x.key, func(value []byte) []byte {
			if bytes.Equal(value, old) {
				return new
			}
			return value
		})
	}
	replace(x.value, bad)
	h.addDamage(datadir.Database, func() { replace(bad, x.value) })
	h.damage.fatal = !x.decided() && !h.up()
}
