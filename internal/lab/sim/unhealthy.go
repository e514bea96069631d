package sim

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"paxos/internal/folder/datadir"
	"paxos/internal/lab/fault"
	"paxos/internal/transport"
	"paxos/protocol"
)

// With features.watched, servers stay up although they hang or have a wrong state. They must notice that by themselves.

// favourHealthFaults adapts a plan to ShapeUnhealthy.
func (p *plan) favourHealthFaults() {
	p.acceptors = max(p.acceptors, 3) // a majority can contradict one server
	for _, kind := range []string{fault.Members, fault.Wipe, fault.Swap, fault.RotLog, fault.RotDB,
		fault.Damage, fault.MultiDamage, fault.LostTransaction, fault.WipeMajority, fault.OldCopy} {
		delete(p.gap, kind)
	}
}

// health holds the faults of a host's process that do not stop it, and what their checks need.
type health struct {
	hung          bool // events of the kind hangs do not run
	hangs         kind // eventCommit or eventMachine
	held          bool // one of them is waiting
	disk          diskAllowance
	since         protocol.Time // it has led since then, without a pause, while work was waiting
	flowingAt     protocol.Time // its last turn without a commit in progress, or its last commit
	turnAt        protocol.Time // its last turn
	transferredAt uint64        // the length of its machine when it last handed over, plus 1; 0: never

	skew      uint64                                // is added to the machine's checksum
	checksums map[uint64]map[protocol.NodeID]uint64 // that it has sent or received, by index and sender
	epoch     uint64                                // of the members, at the last turn
	newest    uint64                                // the highest index among them
	outvoted  uint64                                // an index at which a majority has contradicted it

	compared uint64 // the greatest length at which it has reported a checksum of its list
	brought  uint64 // the length of its checkpoint at the start, until it has offered that for a comparison
}

// hangLimits are the times after which a leader must have handed over, as docs/library/production.md promises, with a margin.
var hangLimits = map[kind]time.Duration{eventCommit: 3200 * time.Millisecond, eventMachine: 10200 * time.Millisecond}

// slowHangLimit is the same for a disk whose recent commits were slow.
const slowHangLimit = 30200 * time.Millisecond

// diskAllowance is the time that a leader may wait for a disk that has hung before: four times the slowest recent
// commit. Each later commit halves that, as far as the process's checks can tell the commits apart.
type diskAllowance struct {
	slowest  time.Duration
	hungFor  time.Duration // duration of a hang whose commit the process may not have noticed yet
	commitAt protocol.Time // of the first commit that it may not have noticed yet; 0: none
}

// noticedAfter is the interval between the process's checks of its disk.
const noticedAfter = 50 * time.Millisecond

func (a *diskAllowance) committed(now protocol.Time) { a.commitAt = cmp.Or(a.commitAt, now) }

// afterTurn returns the allowance after a turn of the process.
func (a *diskAllowance) afterTurn(now protocol.Time) time.Duration {
	if a.commitAt != 0 && now.Sub(a.commitAt) >= noticedAfter {
		*a = diskAllowance{slowest: max(a.hungFor, a.slowest/2)}
	}
	return min(4*max(a.slowest, a.hungFor), slowHangLimit)
}

func healthy(h *host) bool { return h.up() && !h.health.hung && h.health.skew == 0 }

func healthyMachine(h *host) bool { return healthy(h) && h.follower != nil }

// breakHang makes the log or the state machine of a process hang.
func breakHang(w *world, f *Fault, r *rand.Rand, h *host) func() {
	c, era := &h.health, h.era
	c.hung, c.hangs, c.since = true, pick(r, eventCommit, eventMachine), h.time()
	if h.follower == nil {
		c.hangs = eventCommit
	}
	w.done(f, fmt.Sprint(h), map[kind]string{eventCommit: "has a disk that hangs", eventMachine: "has a state machine that hangs"}[c.hangs])
	return func() {
		if h.era != era {
			return
		}
		if c.held {
			h.schedule(c.hangs, w.now)
		}
		if c.held && c.hangs == eventCommit {
			c.disk.hungFor = max(c.disk.hungFor, h.time().Sub(c.flowingAt)+3*noticedAfter)
			c.disk.commitAt = 0
		}
		c.hung, c.held = false, false
	}
}

// checkHealth runs after each turn that the process has survived. It fails if a leader has not handed over
// although it hangs, which it need do only once for each hang, or if a majority has contradicted the process.
func (h *host) checkHealth() {
	c, now := &h.health, h.time()
	waits := c.held && (c.hangs == eventCommit || h.length() < h.process.List().Length())
	members := h.process.Members()
	canHandOver := h.leads && len(members.FullVoters()) > 1
	if paused := now.Sub(c.turnAt) > 100*time.Millisecond; paused || !waits || !canHandOver || c.transferredAt == h.length()+1 {
		c.since = now
	}
	c.turnAt = now
	limit := hangLimits[c.hangs]
	if allowance := c.disk.afterTurn(now); c.hangs == eventCommit {
		limit = max(limit, allowance)
	}
	if !h.committing {
		c.flowingAt = now
	}
	if c.hung && now.Sub(c.since) > limit {
		h.w.fail(checkHealth, "%v has hung for %v, and still leads", h, now.Sub(c.since))
	}
	isMember := protocol.HasMember(members.All(), h.peer.ID)         // a new one is not until it has caught up
	if members.Epoch != c.epoch || members.Changing() || !isMember { // the checksums were counted for other members
		c.epoch = members.Epoch
		c.checksums = nil
		c.outvoted = 0
	}
	if c.outvoted != 0 {
		h.w.fail(checkHealth, "%v knows that a majority had another state after %d entries, and still runs", h, c.outvoted)
	}
}

// breakState makes a state machine report other checksums than all others, as with damaged memory.
func breakState(w *world, f *Fault, _ *rand.Rand, h *host) func() {
	c, era := &h.health, h.era
	c.skew = uint64(h.peer.ID)
	w.done(f, fmt.Sprint(h), "has a state machine in a wrong state")
	return func() {
		if h.era == era {
			c.skew = 0
		}
	}
}

// mayDiffer reports whether an error names a wrong checksum: of the process, or of a voter that is a majority by itself.
func (h *host) mayDiffer(err error) bool {
	if !h.up() {
		return false
	}
	members := h.process.Members()
	voters := members.FullVoters()
	named := func(at uint64) bool { return strings.Contains(err.Error(), fmt.Sprintf("state machine after %d ", at)) }
	return slices.ContainsFunc(h.wrongAt, named) || len(voters) == 1 && slices.ContainsFunc(h.w.hostOf(voters[0].ID).wrongAt, named)
}

// watchReceived passes the datagrams that a process receives to watchHealth.
func (h *host) watchReceived(datagrams []transport.Datagram) {
	for _, d := range datagrams {
		if from, m, err := protocol.DecodeMessage(h.w.plan.cluster, d.Data); err == nil && h.bindings[from.ID] == from.Store {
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
		if m.Machine && h.up() {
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
	sums[from] = m.Sum
	c.newest = max(c.newest, m.Index)
	own, known := sums[h.peer.ID]
	votes := map[uint64]int{}
	members := h.process.Members()
	voters := members.FullVoters()
	for _, v := range voters {
		sum, reported := sums[v.ID]
		if !reported {
			continue
		}
		if votes[sum]++; known && sum != own && votes[sum] > len(voters)/2 && m.Index+remembered > c.newest {
			c.outvoted = m.Index
		}
	}
}

// noteCompared records how much of its list a process has offered for a comparison.
func (h *host) noteCompared(m protocol.Message) {
	switch m := m.(type) {
	case *protocol.Compare:
		if m.Subject == protocol.CompareEntries {
			h.health.comparedAt(m.At)
		}
	case *protocol.Compared:
		h.noteCompared(&m.Point)
	case *protocol.Checksum:
		if !m.Machine {
			h.health.comparedAt(m.Index)
		}
	}
}

func (c *health) comparedAt(length uint64) {
	c.compared = max(c.compared, length)
	if c.brought == length {
		c.brought = 0
	}
}

// forgive does what an operator does if only a checksum was wrong: delete the mark, and start again.
func (h *host) forgive() {
	_ = h.disk.mem.Remove(filepath.Join(dataDir, datadir.DivergedFile)) // a failing disk may not have it
	if err := h.disk.mem.SyncDir(dataDir); err != nil {
		h.w.fail("store", "cannot sync the folder of %v: %v", h, err)
	}
	h.startSoon()
}
