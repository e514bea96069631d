package health

import (
	"time"

	"paxos/protocol"
)

// A hand-over is cheap, so a leader resigns after a short hang. A failed probe
// may restart every member of a slow cluster, so it takes a much longer one: a stall.
const (
	// DiskHangsAfter is how long a group commit may take before the disk hangs. Until then,
	// the others decide without this server's votes, unless its loop must wait for a checkpoint.
	DiskHangsAfter = 3 * time.Second
	// slowDiskFactor and slowDiskHangs extend that for a disk whose commits usually take long.
	slowDiskFactor = 4
	slowDiskHangs  = 30 * time.Second
	// machineHangs is how long the state machine may take for one command or one snapshot.
	machineHangs = 10 * time.Second
	// StallsAfter is how long any work may stand still before the member reports it.
	StallsAfter = 20 * time.Second
	// slowDiskStalls bounds the longer time for steps with several syncs, on a disk whose commits usually take long.
	slowDiskStalls = time.Minute
)

// Work is the state of a queue.
type Work struct {
	Done    uint64 // changes with each step
	Pending bool
}

// Disk is the work of a store.
type Disk struct {
	Log      Work // group commits
	Database Work // checkpoints, and the other writes in the background
	Flush    Work // of the log's end, soon after each commit
	// Uptime is when this was read. Unlike the protocol's time, it continues while the member sleeps.
	Uptime time.Duration
}

// progress measures how long pending work has not moved.
type progress struct {
	Work
	since protocol.Time // when it last moved, or when nothing was pending
	usual time.Duration // how long it took to move; follows longer times at once, and shorter ones gradually

	waitsFrom time.Duration // the uptime at which the pending step was first seen
	// waited is the time since then; 0: none is pending. It omits the longest gap between two looks, in which the
	// process may have been suspended. The other gaps count, or a loop that waits for the disk would hide a hang.
	waited   time.Duration
	gap      time.Duration
	lookedAt protocol.Time
	previous time.Duration // for which the step before waited; 0: there was a break between them
}

// stuckFor records the state of the work, and returns for how long it has not moved.
func (p *progress) stuckFor(now protocol.Time, uptime time.Duration, w Work) time.Duration {
	moved := w.Done != p.Done
	if moved {
		p.usual = max(now.Sub(p.since), p.usual/2)
	}
	if moved || !w.Pending {
		p.since = now
	}
	p.gap = max(p.gap, now.Sub(p.lookedAt))
	p.lookedAt = max(p.lookedAt, now)
	if moved || !p.Pending || !w.Pending { // the last look may have been before a long sleep
		p.waitsFrom = uptime
		p.gap = 0
		p.previous = p.waited
	}
	if !w.Pending {
		p.previous = 0
	}
	p.Work = w
	p.waited = max(uptime-p.waitsFrom-p.gap, 0)
	return now.Sub(p.since)
}

// hangs is what Watch has found.
type hangs struct {
	log, database, flush, machine progress

	cause    Reason        // DiskHangs, MachineHangs or Stay
	lagSince protocol.Time // the state machine's first progress since it lags by leaderLag; 0: none
	behind   bool          // it has applied commands for a while, and still lags
}

// WatchEvery is the interval between two calls of Watch.
const WatchEvery = 50 * time.Millisecond

// leaderLag is how far a leader's state machine may be behind, and for how long it may exceed that.
// It is more than a fit server lags, so that equally slow servers keep their leader.
const leaderLag = 2 * caughtUpWithin

// Watch looks for work of the disk or the state machine that does not move.
func (m *Member) Watch(now protocol.Time, d Disk) {
	h := &m.hangs
	machine := m.seen.machineWork()
	moved := machine.Done != h.machine.Done
	h.cause = Stay
	if h.machine.stuckFor(now, d.Uptime, machine) >= machineHangs {
		h.cause = MachineHangs
	}
	h.database.stuckFor(now, d.Uptime, d.Database)
	h.flush.stuckFor(now, d.Uptime, d.Flush)
	stuck := h.log.stuckFor(now, d.Uptime, d.Log)
	if max(stuck, h.log.waited) >= min(max(DiskHangsAfter, slowDiskFactor*h.log.usual), slowDiskHangs) || h.backgroundStalls() {
		h.cause = DiskHangs
	}
	if h.cause == Stay {
		m.resignation.forHang = false
	}
	m.resignation.watch(now, m.seen.Space)
	m.watchSpeed(now, d.Uptime)

	// The lag counts from the machine's first progress to its last, because machineHangs applies to one slow command or snapshot.
	switch {
	case !m.machineLags(leaderLag):
		h.lagSince = 0
	case h.lagSince == 0 && moved:
		h.lagSince = now
	}
	h.behind = moved && h.lagSince != 0 && now.Sub(h.lagSince) >= leaderLag
}

func (h *hangs) backgroundStalls() bool {
	return max(h.database.waited, h.flush.waited) >= min(max(StallsAfter, slowDiskFactor*h.log.usual), slowDiskStalls)
}

// Stall returns DiskStalled, MachineStalled, Restoring, Slow or OK, as of the last Watch.
func (m *Member) Stall() Condition {
	switch h := &m.hangs; {
	case h.log.waited >= StallsAfter || h.backgroundStalls():
		return DiskStalled
	case h.machine.waited < StallsAfter && m.speed.slow:
		return Slow
	case h.machine.waited < StallsAfter:
		return OK
	case m.restored():
		return MachineStalled
	}
	return Restoring
}

// Hangs reports whether a change of the members must not count on this one, although it answers and its list is up to date.
func (m *Member) Hangs() bool {
	stall := m.Stall()
	return m.hangs.cause == DiskHangs || stall == DiskStalled || stall == MachineStalled
}

// Resumed records that the process was suspended until now, so that nothing could move.
func (m *Member) Resumed(now protocol.Time) {
	m.hangs.log.since = now
	m.hangs.machine.since = now
}

func (o *Observation) machineWork() Work {
	return Work{Done: o.MachineAt, Pending: o.HasMachine && o.MachineAt < o.Length}
}
