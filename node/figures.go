package node

import (
	"time"

	"paxos/acceptor"
	"paxos/internal/histogram"
	"paxos/learner"
	"paxos/proposer"
	"paxos/protocol"
)

// Figures are the metrics of a process of any role at one moment. Status fields for
// parts that the process does not have are zero. Waiting, Full and Members have the same
// meaning as in a list server; in the multicast roles, the members are the acceptors.
type Figures struct {
	Status
	Role    protocol.Role
	StoreID protocol.StoreID // 0: no store
	// Unanswered is how long the event loop has not answered; 0 if it
	// has. Figures that only the loop can read are at least that old.
	Unanswered time.Duration

	// Counters of the cores; nil if the process has no such core.
	Proposer *proposer.Stats
	Acceptor *acceptor.Stats
	Learner  *learner.Stats
	Client   *ClientFigures

	Leaders     uint64        // leader changes, including new ballots of the same leader
	LeaderHeard time.Duration // since a leader's last heartbeat; 0: this process; negative: never

	Checkpoint    protocol.Instance // the instance of the last durable one
	Checkpointing bool              // a checkpoint is being written
	PendingBytes  uint64            // values applied since the last checkpoint began

	VolumeBytes  int64 // size of the disk that FreeBytes refers to; -1: unknown
	DiskRecords  int   // gathered, but not yet being written
	DiskMessages int   // messages that wait for these records

	CatchUps   CatchUps
	Compared   Comparison
	HandsOut   bool   // Options.Entries is set
	HandedOut  uint64 // entries passed on, including those before Options.From
	Histograms Histograms
}

// CatchUps counts transfers of checkpoints.
type CatchUps struct {
	Begun, Installed, Rejected uint64 // fetched by this process
	Running                    bool
	Answered, Dropped          uint64 // requests of peers for parts of a checkpoint
	Waiting                    int    // such requests that are pending

	// Deprecated: use Rejected.
	Useless uint64
}

// ClientFigures are the metrics of a client process.
type ClientFigures struct {
	Submitted, Acked, Repeated uint64 // values, values, messages
	Outstanding                int    // values not acknowledged yet
	Session                    bool   // a session is open
	RTO                        time.Duration
}

// Histograms are the measured distributions. Durations are in nanoseconds.
// Histograms that do not apply to the process have no bounds.
type Histograms struct {
	Syncs       histogram.Counts // of the group commits, each with its write
	Records     histogram.Counts // per group commit of the log
	Bytes       histogram.Counts // per group commit of the log
	Commits     histogram.Counts // from proposing a value to applying it in this process
	Commands    histogram.Counts // per value
	Checkpoints histogram.Counts
	Acks        histogram.Counts // of a client: from offering to acknowledging a value; sampled
}

// figures returns the figures that only the event loop can read.
func (r *runner) figures(now protocol.Time) Figures {
	f := Figures{
		Status: r.report(now), Role: r.Self.Role, StoreID: r.store.Identity().Store,
		Leaders: r.meter.leaders, LeaderHeard: r.leaderHeard(now),
		Checkpoint: r.machine.checkpoint, Checkpointing: r.checkpointing, PendingBytes: r.machine.Pending(),
		CatchUps: CatchUps{Begun: r.machine.Transfer(), Installed: r.meter.installed, Rejected: r.meter.rejected, Useless: r.meter.rejected, Running: r.machine.install.active},
		Compared: r.machine.compared(),
	}
	f.DiskRecords, f.DiskMessages = r.disk.Waiting()
	if f.Leads && f.Role == protocol.RoleProposer {
		f.Stale = 0 // a proposer does not receive its own heartbeats
	}
	r.addCores(&f)
	if f.HandsOut = r.feed != nil; f.HandsOut {
		f.HandedOut = r.feed.delivered.Load()
	}
	return f
}

func (r *runner) addCores(f *Figures) {
	learns := r.machine.Learner.Stats()
	learns.Answered += r.catchup.Stats().Pages
	f.Learner = &learns
	if p := r.machine.Proposer; p != nil {
		f.Proposer = new(p.Stats())
	}
	if a := r.machine.Acceptor; a != nil {
		f.Acceptor = new(a.Stats())
	}
}

// leaderHeard returns the time since the last heartbeat of a
// leader: 0 if this process leads, and negative if there was none.
func (r *runner) leaderHeard(now protocol.Time) time.Duration {
	switch p := r.machine.Proposer; {
	case p != nil && p.Leading():
		return 0
	case r.meter.leaderAt == 0:
		return -1
	}
	return max(now.Sub(r.meter.leaderAt), 0)
}

// addLive adds the figures that any goroutine can read, even while the
// event loop is blocked. The most important ones are those of the disk.
func (r *runner) addLive(f *Figures) {
	f.Store, f.Network = r.store.Stats(), r.Transport.Stats()
	f.FreeBytes = r.freeSpace()
	f.VolumeBytes = -1
	if size, err := volumeBytes(r.DataDir); err == nil {
		f.VolumeBytes = size
	}
	served := r.catchup.Stats()
	f.CatchUps.Answered, f.CatchUps.Dropped, f.CatchUps.Waiting = served.Answered, served.Dropped, served.Waiting
	f.Histograms = r.meter.counts()
}

// freeSpace returns the free space on the store's disk in bytes, or -1 if it is unknown.
func (r *runner) freeSpace() int64 {
	free, err := r.FreeBytes(r.DataDir)
	if err != nil {
		return -1
	}
	return free
}

func (m *meter) counts() Histograms {
	h := Histograms{
		Syncs: m.syncs.Counts(), Records: m.records.Counts(), Bytes: m.bytes.Counts(),
		Commands: m.commands.Counts(), Checkpoints: m.checkpoints.Counts(),
	}
	if m.commits != nil {
		h.Commits = m.commits.Counts()
	}
	return h
}
