package sim

import (
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"time"

	"paxos/protocol"
	"paxos/storage"
	"paxos/transport"
)

// With ShapeUnhealthy, servers stay up although they hang or have a wrong state. They must notice that
// by themselves. Members and stores do not change, so that the checks know who must react.

// health holds the faults of a host's process that do not stop it, and what their checks need.
type health struct {
	hung          bool          // events of the kind hangs do not run
	hangs         kind          // eventCommit or eventMachine
	held          bool          // one of them is waiting
	wasSlow       bool          // a commit has hung before, so the process may wait longer for its disk
	since         protocol.Time // it has led since then, without a pause, while work was waiting
	turnAt        protocol.Time // its last turn
	transferredAt uint64        // the length of its machine when it last handed over, plus 1; 0: never

	skew      uint64                                // is added to the machine's checksum
	skewed    bool                                  // skew has ever been set
	checksums map[uint64]map[protocol.NodeID]uint64 // that it has sent or received, by index and sender
	newest    uint64                                // the highest index among them
	outvoted  uint64                                // an index at which a majority has contradicted it
}

// hangLimits are the times after which a leader must have handed over, as docs/engine.md promises, with a margin.
var hangLimits = map[kind]time.Duration{eventCommit: 3200 * time.Millisecond, eventMachine: 10200 * time.Millisecond}

// slowHangLimit is the same for a disk whose recent commits were slow.
const slowHangLimit = 30200 * time.Millisecond

func healthy(h *host) bool { return h.up() && !h.health.hung && h.health.skew == 0 }

// breakHang makes the log or the state machine of a process hang.
func breakHang(w *world, f *Fault, r *rand.Rand, h *host) func() {
	c, era := &h.health, h.era
	c.hung, c.hangs, c.since = true, pick(r, eventCommit, eventMachine), h.time()
	w.done(f, fmt.Sprint(h), map[kind]string{eventCommit: "has a disk that hangs", eventMachine: "has a state machine that hangs"}[c.hangs])
	return func() {
		if h.era != era {
			return
		}
		if c.held {
			h.schedule(c.hangs, w.now)
			c.wasSlow = c.wasSlow || c.hangs == eventCommit
		}
		c.hung, c.held = false, false
	}
}

// checkHealth runs after each turn that the process has survived. It fails if a leader has not handed over
// although it hangs, which it need do only once for each hang, or if a majority has contradicted the process.
func (h *host) checkHealth() {
	c, now := &h.health, h.time()
	waits := c.held && (c.hangs == eventCommit || h.length() < h.process.List().Length())
	if paused := now.Sub(c.turnAt) > 100*time.Millisecond; paused || !waits || !h.leads || c.transferredAt == h.length()+1 {
		c.since = now
	}
	c.turnAt = now
	limit := hangLimits[c.hangs]
	if c.wasSlow && c.hangs == eventCommit {
		limit = slowHangLimit
	}
	if c.hung && now.Sub(c.since) > limit {
		h.w.fail(checkHealth, "%v has hung for %v, and still leads", h, now.Sub(c.since))
	}
	if c.outvoted != 0 {
		h.w.fail(checkHealth, "%v knows that a majority had another state after %d entries, and still runs", h, c.outvoted)
	}
}

// breakState makes a state machine report other checksums than all others, as with damaged memory.
func breakState(w *world, f *Fault, _ *rand.Rand, h *host) func() {
	c, era := &h.health, h.era
	c.skew, c.skewed = uint64(h.peer.ID), true
	w.done(f, fmt.Sprint(h), "has a state machine in a wrong state")
	return func() {
		if h.era == era {
			c.skew = 0
		}
	}
}

// watchReceived passes the datagrams that a process receives to watchHealth.
func (h *host) watchReceived(datagrams []transport.Datagram) {
	for _, d := range datagrams {
		if from, m, err := protocol.DecodeMessage(h.w.plan.cluster, d.Data); err == nil {
			h.watchHealth(from.ID, m)
		}
	}
}

// watchHealth records a message that the process sends or receives.
func (h *host) watchHealth(from protocol.NodeID, m protocol.Message) {
	c := &h.health
	switch m := m.(type) {
	case *protocol.TransferLeadership:
		if from == h.peer.ID && m.Ballot.Proposer == from {
			c.transferredAt = h.length() + 1
			if c.held && h.time().Sub(c.since) > hangLimits[c.hangs]-time.Second {
				h.w.count("hand-overs of hung leaders", 1)
			}
		}
	case *protocol.Checksum:
		if m.Machine {
			h.noteChecksum(from, m)
		}
	}
}

// noteChecksum records a machine's checksum, and whether a majority contradicts this host's.
func (h *host) noteChecksum(from protocol.NodeID, m *protocol.Checksum) {
	const remembered = 32 * chunkEntries // a server need not compare older positions
	c := &h.health
	if c.checksums == nil {
		c.checksums = map[uint64]map[protocol.NodeID]uint64{}
	}
	if c.checksums[m.Index] == nil {
		c.checksums[m.Index] = map[protocol.NodeID]uint64{}
	}
	sums := c.checksums[m.Index]
	sums[from], c.newest = m.Sum, max(c.newest, m.Index)
	own, known := sums[h.peer.ID]
	votes := map[uint64]int{}
	for _, sum := range sums {
		if votes[sum]++; known && sum != own && votes[sum] > h.w.plan.acceptors/2 && m.Index+remembered > c.newest {
			c.outvoted = m.Index
		}
	}
}

// forgive does what an operator does if only a checksum was wrong: delete the mark, and start again.
func (h *host) forgive() {
	_ = h.disk.mem.Remove(filepath.Join(dataDir, storage.DivergedName)) // a failing disk may not have it
	if err := h.disk.mem.SyncDir(dataDir); err != nil {
		h.w.fail("store", "cannot sync the folder of %v: %v", h, err)
	}
	h.startSoon()
}
