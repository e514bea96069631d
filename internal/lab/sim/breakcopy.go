package sim

import (
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"time"

	"paxos/internal/folder/datadir"
	"paxos/protocol"
	"paxos/storage"
	"paxos/vfs"
)

// oldCopy is a process that runs on an older copy of a voter's store, in place of that voter. Like
// an impostor, it is not checked as a host. It must not help any peer to a quorum (rule 10).
type oldCopy struct{ host, original *host }

// copyAge is the time from a snapshot until the machine is put back to it.
const copyAge = 2 * time.Second

// breakCopy takes a snapshot of a voter, and puts the voter back to it if all
// its peers have seen more of it by then. When the fault ends, the current disk returns.
func breakCopy(w *world, f *Fault, _ *rand.Rand, h *host) func() {
	snapshot := h.disk.crashed()
	w.later(copyAge, func() {
		if w.healed || !copyable(h) || !w.allSawMore(h, snapshot) {
			return
		}
		h.hold()
		h.kill()
		x := h.impostorOn(snapshot, f)
		w.impostors = &impostors{w: w}
		w.oldCopy = &oldCopy{host: x, original: h}
		w.done(f, fmt.Sprint(h), "is put back to a snapshot")
		x.start()
	})
	return w.endOldCopy
}

// copyable selects voters that need a peer for a quorum.
func copyable(h *host) bool {
	return h.voter() && replaceable(h) && len(h.w.founders) != 1
}

// allSawMore reports whether all other voters and proposers run, and have seen a voter's store after a snapshot.
func (w *world) allSawMore(h *host, snapshot *disk) bool {
	s, _, err := h.openCopy(snapshot)
	if err != nil {
		return false
	}
	end := s.Covered()
	w.must(s.Close(nil))
	later := func(x protocol.Sighting) bool {
		return x.Store == h.process.Store() && end.Less(storage.Position{Segment: x.Reached.Segment, Offset: int64(x.Reached.Offset)})
	}
	for _, x := range w.hosts {
		if x == h || x.gone || x.peer.Role == protocol.RoleLearner {
			continue
		}
		if !untroubled(x) || x.lacksStore() {
			return false
		}
		w.changeFile(x.disk, filepath.Join(dataDir, datadir.Sightings), func(vfs.File) error { return nil })
		w.must(x.disk.mem.SyncDir(dataDir))
		s, _, err := x.openCopy(x.disk)
		if err != nil {
			return false
		}
		sightings := s.Notes.Sightings()
		w.must(s.Close(nil))
		if !slices.ContainsFunc(sightings, later) {
			return false
		}
	}
	return true
}

// endOldCopy gives the voter its current disk back, if it runs on an older copy.
func (w *world) endOldCopy() {
	c := w.oldCopy
	if c == nil {
		return
	}
	w.oldCopy = nil
	w.impostors = nil
	c.host.kill()
	c.original.end.host = c.original
	c.original.release()
}

// isOldCopy reports whether the host runs on an older copy of a store.
func (h *host) isOldCopy() bool { return h.w.oldCopy != nil && h.w.oldCopy.host == h }

// impostorSent checks that an older copy sends nothing that counts, and is not elected.
func (h *host) impostorSent(s protocol.Send) {
	if !h.isOldCopy() || s.Only == h.peer {
		return
	}
	switch s.Msg.(type) {
	case *protocol.Promise, *protocol.HeartbeatAck, *protocol.Heartbeat:
		h.w.fail(checkPromise, "rule 10: %v sends a %s from an older copy of its store", h, s.Msg.Type())
	}
}
