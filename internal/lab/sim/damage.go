package sim

import (
	"errors"
	"slices"
	"strings"
	"time"

	"paxos/internal/folder/diskread"
	"paxos/internal/folder/format"
	"paxos/protocol"
	"paxos/storage"
	"paxos/wal"
)

// damage is the state of a store from a change of its bytes (breakdata.go) until it is whole again.
//
// The process must repair the store by itself, and keep running. It may only refuse to start, with an
// error that names the file; an operator then undoes the damage. A process that starts must have all its
// votes, or know that it may have lost some (checkRestored), and every read returns the right data or fails.
type damage struct {
	files    []string // errors must name one of them
	fatal    bool     // the process must refuse to start
	passing  bool     // no byte has changed; see breakvolumes.go
	wentBack bool     // the database has lost its last transaction
	opened   bool     // a process has started since
	life     int      // of the host, when the damage happened
	undo     []func() // in the order of the changes
}

const (
	// scrubInterval is short, so that damage to a running process is found within a run.
	scrubInterval = 3 * time.Second
	// wholeEvery is the interval at which a damaged store is examined.
	wholeEvery = 500 * time.Millisecond
)

// damageable selects running processes whose stores may be damaged.
func damageable(h *host) bool { return losable(h) && h.w.hasCopy(h, nil) }

// hasCopy reports whether a voter other than lost has an intact copy of all chunks of a host.
// Without one, the host can only wait for an operator.
func (w *world) hasCopy(h, lost *host) bool {
	chunks := func(i protocol.Instance) uint64 { return w.checker.lengthAt(i) / chunkEntries }
	return slices.ContainsFunc(w.members().Voters, func(v protocol.Member) bool {
		x := w.hostOf(v.ID)
		return x != nil && x != h && x != lost && !x.witness && !x.lacksStore() &&
			chunks(w.checker.stateOf(x).checkpoint) >= chunks(w.checker.stateOf(h).applied)
	})
}

// addDamage records a change of a file, and how an operator undoes it.
func (h *host) addDamage(file string, undo func()) {
	if h.damage == nil {
		h.damage = &damage{life: h.life}
		h.wasDamaged = true
		h.w.later(wholeEvery, h.watchDamage)
	}
	h.damage.files = append(h.damage.files, file)
	h.damage.undo = append(h.damage.undo, undo)
}

// watchDamage waits until the store is whole, or an operator must make it so.
func (h *host) watchDamage() {
	waits := h.damage.passing && !h.isOverReadErrors()
	switch whole := h.up() && !h.storeFault.unreadable && !waits && h.isWhole(); {
	case h.gone:
		return
	case whole && h.life == h.damage.life && !h.damage.passing:
		// The process may remember where a damaged vote is, and refer to it in a later checkpoint.
		h.w.count("damage that a running process got over", 1)
		h.stop()
		h.start()
	case whole:
		h.w.note("the store of %v is whole", h)
		h.w.count("damaged stores that are whole again", 1)
		h.damage = nil
		return
	case h.up():
		h.arrived(nil) // the scrubber of a real process continues while the process sleeps
	case errors.Is(h.ended, storage.ErrCorrupt) && !storage.IsDamage(h.ended) && !h.damage.passing:
		h.w.count("damage undone by an operator", 1)
		for _, undo := range slices.Backward(h.damage.undo) {
			undo()
		}
		h.damage.fatal, h.ended = false, nil
		h.start()
	}
	h.w.later(wholeEvery, h.watchDamage)
}

// rejectsLeader reports whether the host's bindings contradict the leader's, which happens if it has lost
// them and then met a member on a wiped disk. It ignores the leader, so its recovery needs an operator.
func (h *host) rejectsLeader() bool {
	for _, x := range h.w.hosts {
		if !x.up() || !x.leads {
			continue
		}
		for id, store := range h.bindings {
			if theirs := x.bindings[id]; theirs != 0 && theirs != store || id == x.peer.ID && x.voter() && store != x.process.Store() {
				return true
			}
		}
	}
	return false
}

// openCopy opens the host's store on a copy of a disk.
func (h *host) openCopy(of *disk) (*storage.Store, storage.Restored, error) {
	d := of.crashed()
	h.w.must(wal.ReplayJournal(d.mem, journalDir))
	return storage.Open(storage.Options{
		Dir: dataDir, FS: d.files, OpenDB: d.bases.Open, SegmentBytes: h.w.plan.segmentBytes,
		Want: storage.Identity{Cluster: h.w.plan.cluster, Role: h.peer.Role, ID: h.peer.ID},
	})
}

// isWhole reports whether a copy of the disk opens with all its votes, and all its data can be read.
func (h *host) isWhole() bool {
	s, restored, err := h.openCopy(h.disk)
	if err != nil {
		return false
	}
	// The first error ends the store, and Close returns it.
	images := s.DB.Images()
	for n := images.Kept; n < s.DB.ChunkCount(); n++ {
		_, _ = s.Chunk(n)
	}
	for _, image := range []storage.Image{images.Newest, images.Before} {
		for n := range image.Pieces {
			_, _ = s.Reader.ImagePiece(image.Generation, n)
		}
		_, _ = s.Reader.ImagePiece(image.Generation, format.DigestsPiece)
	}
	return s.Close(nil) == nil && !restored.Recovering
}

// checkReport checks the error with which a process refuses its store or skips a part of its log.
func (h *host) checkReport(err error) {
	names := func(file string) bool { return strings.Contains(err.Error(), file) }
	switch {
	case h.disk.bad != nil && !errors.Is(err, errUnreadable):
		h.w.fail(checkDamage, "%v cannot read a block, but reports other damage: %v", h, err)
	case h.damage == nil:
		h.w.fail(checkDamage, "%v reports damage, but there is none: %v", h, err)
	case h.damage.passing && !diskread.IsBadBlock(err):
		h.w.fail(checkDamage, "%v reports lasting damage, but only reads have failed: %v", h, err)
	case !slices.ContainsFunc(h.damage.files, names) && !names(".wal"): // a lost batch may be noticed in the next segment
		h.w.fail(checkDamage, "%v reports the damage in %s, but does not name the file: %v", h, h.damage.files, err)
	}
}

// explains reports whether damage to the host's store explains why a read has failed. The store may
// be whole again, because a reader can hold an image or a chunk that the store no longer needs.
func (h *host) explains(err error) bool {
	return h.wasDamaged && storage.IsDamage(err) || errors.Is(err, errUnreadable)
}

// forget records the votes that a recovering acceptor has lost. Its promises may
// omit them, but only if they have not helped to choose a value (rule 14).
func (j *checker) forget(s *storeState, applied protocol.Instance) {
	me := voter(s.host.peer.ID)
	for i := applied + 1; i <= j.log.end(); i++ {
		for _, p := range j.log.at(i).proposals {
			p.forgotten |= p.durable & me
		}
	}
}
