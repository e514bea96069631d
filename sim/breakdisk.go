package sim

import (
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"path/filepath"
	"reflect"
	"strings"
	"syscall"

	"paxos/protocol"
	"paxos/storage"
	"paxos/storage/kv"
	"paxos/vfs"
	"paxos/wal"
)

// breakWrite makes one of the next write operations of the disk or the database fail.
func breakWrite(_ *world, f *Fault, r *rand.Rand, h *host) func() {
	const changes = vfs.OpWrite | vfs.OpCreate | vfs.OpTruncate | vfs.OpRemove | vfs.OpRename
	failure := fmt.Errorf("%w: %w", errBroken, syscall.EIO)
	if n := 1 + r.IntN(3); r.IntN(3) == 0 {
		h.disk.bases.Arm(kv.Fault{Kinds: pick(r, kv.OpPut, kv.OpCommit, kv.OpAfter), N: n, Err: failure})
		return h.fails(f, fmt.Sprintf("will get an I/O error at write %d to its database", n))
	}
	n := 1 + r.IntN(1<<r.IntN(7))
	h.disk.files.Arm(vfs.Fault{Kinds: pick(r, vfs.OpWrite, changes), N: n, Short: r.IntN(2) == 0, Err: failure})
	return h.fails(f, fmt.Sprintf("will get an I/O error at write %d", n))
}

// breakSync makes one of the next syncs fail. The operating system then treats the
// unsynced data as written, although it is not on the disk.
func breakSync(_ *world, f *Fault, r *rand.Rand, h *host) func() {
	n := 1 + r.IntN(1<<r.IntN(7))
	failure := fmt.Errorf("%w: %w", errSync, syscall.EIO)
	h.disk.files.Arm(vfs.Fault{Kinds: pick(r, vfs.OpSync, vfs.OpSync, vfs.OpSync|vfs.OpSyncDir), N: n, Lose: true, Err: failure})
	return h.fails(f, fmt.Sprintf("will get an I/O error at sync %d", n))
}

// fails records that an operation of the disk will fail.
func (h *host) fails(f *Fault, how string) (heal func()) {
	h.storeFault.fails = true
	h.w.done(f, fmt.Sprint(h), how)
	return h.repair
}

// repair ends the fault of a machine's store, and starts its process if it is down.
func (h *host) repair() {
	h.disk.files.Arm(vfs.Fault{})
	h.disk.bases.Arm(kv.Fault{})
	h.mayBeCorrupt = h.up() && (h.mayBeCorrupt || h.storeFault.corrupt)
	h.storeFault = storeFault{}
	h.start()
}

// breakFull fills a disk, completely or so far that a list server refuses commands.
func breakFull(w *world, f *Fault, r *rand.Rand, h *host) func() {
	if w.network.streams && r.IntN(2) == 0 {
		h.storeFault.lowSpace = true
		w.done(f, fmt.Sprint(h), "has little free disk space")
		return h.repair
	}
	h.storeFault.full = true
	full := errors.Join(syscall.ENOSPC)
	h.disk.files.Arm(vfs.Fault{Kinds: vfs.OpWrite | vfs.OpCreate, N: 1, Forever: true, Short: r.IntN(2) == 0, Err: full})
	h.disk.bases.Arm(kv.Fault{Kinds: kv.OpPut | kv.OpCommit, N: 1, Err: full})
	w.done(f, fmt.Sprint(h), "has a full disk")
	return h.repair
}

// corruptLog flips a bit in the log of a stopped process. If anything was committed after the
// damaged record, the store must be refused with an error that names the file. In the last batch,
// the damage may be taken for a torn write, unless the database refers to the batch. In a chunk of
// the list, the process must stop when it reads the chunk. Anywhere else, the damage must have no
// effect.
func corruptLog(w *world, f *Fault, r *rand.Rand, h *host) func() {
	clean := h.quiesce(r.IntN(2) == 0)
	frames := w.frames(h)
	if len(frames) == 0 {
		h.start()
		return nil
	}
	good, at := h.disk.crashed(), r.IntN(len(frames))
	if r.IntN(2) == 0 { // near the end, because records before the checkpoint are not read
		at = len(frames) - 1 - r.IntN(min(len(frames), 16))
	}
	file, bit := w.flip(h.disk, frames[at], r)
	w.done(f, fmt.Sprint(h), fmt.Sprintf("has a flipped bit in %s, in a %v at offset %d", filepath.Base(file), frames[at].Kind, frames[at].At.Offset))
	switch verdict := w.damaged(h, good, file); {
	case verdict == nil && w.lacksChunks(h):
		w.count("bit rot in a chunk that the log has", 1)
		h.storeFault.corrupt = true
		h.start()
		last := frames[len(frames)-1].At
		return func() {
			if last.Segment == frames[at].At.Segment && last.Offset/vfs.BlockBytes <= bit/8/vfs.BlockBytes {
				h.quiesce(false) // a process writes the log's last block again from its memory, which would undo the repair
			}
			w.flipBit(h.disk, file, bit)
			h.repair()
		}
	case verdict == nil:
		w.count("bit rot that harms nothing", 1)
		h.start()
		return nil
	case errors.Is(verdict, storage.ErrCorrupt):
		h.storeFault = storeFault{corrupt: true, wantError: storage.ErrCorrupt}
	case clean || behind(frames[at:]) > 1:
		w.fail("bit rot", "%v: %s, and the store opens with other content: %v", h, f.What, verdict)
	default:
		w.count("bit rot in the last batch", 1)
		h.disk = good
		h.start()
		return nil
	}
	h.start()
	return func() {
		h.disk = good
		h.repair()
	}
}

// quiesce stops a process, cleanly if requested and possible, and discards
// everything on its disk that is not durable.
func (h *host) quiesce(cleanly bool) (clean bool) {
	if cleanly {
		clean = h.stop()
	} else {
		h.crash()
	}
	h.disk = h.disk.crashed()
	if err := wal.ReplayJournal(h.disk.mem, journalDir); err != nil {
		h.w.fail("store", "cannot replay the journal of %v: %v", h, err)
	}
	return clean
}

// behind returns the number of batches that end in the given frames.
func behind(frames []wal.Found) (batches int) {
	for _, x := range frames {
		if x.Kind == wal.KindCommit || x.Kind == wal.KindClose {
			batches++
		}
	}
	return batches
}

// frames returns the records and markers of a log.
func (w *world) frames(h *host) (frames []wal.Found) {
	err := wal.Inspect(wal.Options{FS: h.disk.mem, Dir: filepath.Join(dataDir, "log")}, wal.Position{}, func(x wal.Found) error {
		if x.Kind != wal.KindUnused && x.Kind != wal.KindDamaged {
			x.Payload = nil
			frames = append(frames, x)
		}
		return nil
	})
	if err != nil {
		w.fail("store", "cannot inspect the log of %v: %v", h, err)
	}
	return frames
}

// flip flips a random bit of a frame. It returns the file's path and the bit's offset.
func (w *world) flip(d *disk, frame wal.Found, r *rand.Rand) (path string, bit int64) {
	path = wal.SegmentPath(filepath.Join(dataDir, storage.LogName), frame.At.Segment)
	bit = 8*(frame.At.Offset+r.Int64N(frame.Bytes)) + r.Int64N(8)
	w.flipBit(d, path, bit)
	return path, bit
}

// flipBit flips a bit of a file, if the file still exists.
func (w *world) flipBit(d *disk, path string, bit int64) {
	file, err := d.mem.Open(path)
	if errors.Is(err, fs.ErrNotExist) {
		return
	}
	if err != nil {
		w.fail("store", "%v", err)
	}
	var b [1]byte
	_, err = file.ReadAt(b[:], bit/8)
	b[0] ^= 1 << (bit % 8)
	_, write := file.WriteAt(b[:], bit/8)
	if err := errors.Join(err, write, file.Sync(), file.Close()); err != nil {
		w.fail("store", "flip a bit in %s: %v", path, err)
	}
}

// lacksChunks reports whether any chunk of a host's list is unreadable.
func (w *world) lacksChunks(h *host) bool {
	d := h.disk.crashed()
	s, err := storage.OpenSaved(storage.Options{Dir: dataDir, FS: d.files, OpenDB: d.bases.Open})
	if err != nil {
		w.fail("store", "cannot read the checkpoint of %v, although its store opens: %v", h, err)
	}
	defer s.Close()
	for n := s.Images().Kept; n < s.ChunkCount(); n++ {
		if _, err := s.Chunk(n); err != nil {
			return true
		}
	}
	return false
}

// damaged compares the content of a damaged disk with the original. It returns nil
// if they are equal, and storage.ErrCorrupt if the store is refused.
func (w *world) damaged(h *host, good *disk, file string) error {
	before, err := w.look(h, good)
	if err != nil {
		w.fail("store", "the undamaged store of %v is refused: %v", h, err)
	}
	after, err := w.look(h, h.disk)
	switch {
	case errors.Is(err, storage.ErrCorrupt) && !strings.Contains(err.Error(), filepath.Base(file)):
		w.fail("bit rot", "%v refuses its store for damage in %s, but the error does not name the file: %v", h, file, err)
	case err == nil && !reflect.DeepEqual(before, after):
		return fmt.Errorf("promise %v, %d votes, round %d instead of promise %v, %d votes, round %d",
			after.Promised, len(after.Votes), after.Round, before.Promised, len(before.Votes), before.Round)
	}
	return err
}

// look opens a copy of a disk, and returns its durable content.
func (w *world) look(h *host, d *disk) (storage.Restored, error) {
	d = d.crashed()
	s, r, err := storage.Open(storage.Options{
		Dir: dataDir, FS: d.files, OpenDB: d.bases.Open, SegmentBytes: w.plan.segmentBytes,
		Want: storage.Identity{Cluster: w.plan.cluster, Role: h.peer.Role, ID: h.peer.ID},
	})
	if err == nil {
		err = s.Close(nil)
	}
	r.Log = wal.Report{} // the amount of log that was read may differ
	return r, err
}

// corruptDatabase flips a bit of a value in the database. The process must refuse to start. If the
// value is a chunk of the list or a piece of an image, the process must instead stop when it reads
// it.
func corruptDatabase(w *world, f *Fault, r *rand.Rand, h *host) func() {
	h.quiesce(r.IntN(2) == 0)
	x := w.entry(h, r)
	var good, bad []byte
	h.disk.db.Damage(databasePath, x.bucket, x.key, func(value []byte) []byte {
		good = value
		bad = append([]byte(nil), value...)
		bad[r.IntN(len(bad))] ^= 1 << r.IntN(8)
		return bad
	})
	h.storeFault.corrupt = true
	if x.bucket != "chunks" && x.bucket != "images" {
		h.storeFault.wantError = storage.ErrCorrupt
	}
	w.done(f, fmt.Sprint(h), fmt.Sprintf("has a flipped bit in its database, in %s %x", x.bucket, x.key))
	h.start()
	return func() {
		h.disk.db.Damage(databasePath, x.bucket, x.key, func(value []byte) []byte {
			if string(value) == string(bad) {
				return good
			}
			return value
		})
		h.repair()
	}
}

// databaseKey identifies a value in a database.
type databaseKey struct {
	bucket kv.Bucket
	key    []byte
}

const databasePath = dataDir + "/checkpoint.db"

// entry selects a key of a host's database: in half of the cases a chunk or a
// piece of an image, if there is one.
func (w *world) entry(h *host, r *rand.Rand) databaseKey {
	var chunks, others []databaseKey
	db, err := h.disk.db.Open(databasePath, false)
	if err != nil {
		w.fail("store", "%v", err)
	}
	defer db.Close()
	for _, bucket := range []kv.Bucket{"meta", "votes", "chunks", "in log", "images"} {
		err = errors.Join(err, db.View(func(tx kv.Tx) error {
			return tx.Each(bucket, nil, func(key, _ []byte) error {
				x := databaseKey{bucket, append([]byte(nil), key...)}
				if bucket == "chunks" || bucket == "images" {
					chunks = append(chunks, x)
				} else {
					others = append(others, x)
				}
				return nil
			})
		}))
	}
	if err != nil || len(others) == 0 {
		w.fail("store", "cannot read the database of %v, %d entries: %v", h, len(others), err)
	}
	if len(chunks) > 0 && r.IntN(2) == 0 {
		return pick(r, chunks...)
	}
	return pick(r, others...)
}

// bound records the store that the host has bound for an acceptor.
func (h *host) bound(p protocol.StoreBinding) {
	if h.bindings == nil {
		h.bindings = map[protocol.NodeID]protocol.StoreID{}
	}
	if _, known := h.bindings[p.Acceptor]; !known {
		h.bindings[p.Acceptor] = p.Store
	}
}

// breakSpeed makes all operations of a disk slower.
func breakSpeed(w *world, f *Fault, r *rand.Rand, h *host) func() {
	h.slow = pick(r, 3, 10, 30)
	w.done(f, fmt.Sprint(h), fmt.Sprintf("has a disk that takes %d times as long", h.slow))
	return func() { h.slow = 1 }
}
