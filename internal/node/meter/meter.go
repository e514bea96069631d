package meter

import (
	"paxos/internal/base/stats"
	"paxos/protocol"
	"paxos/storage"
)

// Meter measures a process for monitoring. Nothing that the process decides depends on
// it. It costs a few atomic additions per group of records, value or checkpoint, and
// nothing per command. It uses the process's own clock. A nil Meter measures nothing.
//
// Any goroutine may read the histograms; the other fields belong to the event loop.
type Meter struct {
	clock func() protocol.Time

	Syncs       *stats.FixedHistogram // nanoseconds per group commit
	Records     *stats.FixedHistogram // per group commit
	Bytes       *stats.FixedHistogram // per group commit
	Commits     *stats.FixedHistogram // nanoseconds; nil without a proposer
	Commands    *stats.FixedHistogram // per value
	Checkpoints *stats.FixedHistogram // nanoseconds

	proposed []proposal // the latest ones, indexed by instance

	Leader              protocol.Ballot // of the last heartbeat
	LeaderAt            protocol.Time   // when it was received; 0: never
	Leaders             uint64          // number of leader changes
	LeaderFailures      uint64          // those that no leader announced, and the unplanned hand-overs
	leaving             protocol.Ballot // of the last leader that announced a hand-over
	failed              protocol.Ballot // of the last leader that counts as failed
	replaced            protocol.Ballot // of the leader before the present one
	replacedAt          protocol.Time
	Installed, Rejected uint64 // checkpoints from peers
}

// proposal records when an instance's value was first sent to the acceptors.
type proposal struct {
	instance protocol.Instance
	at       protocol.Time
}

// proposals is how many values in flight can be measured: more than fit
// in the window, unless they are tiny. Further ones are not measured.
const proposals = 1024

const (
	microsecond = 1_000
	millisecond = 1_000 * microsecond
	second      = 1_000 * millisecond
)

// New returns the Meter of a process. proposes is set if the process has a proposer.
func New(clock func() protocol.Time, proposes bool) *Meter {
	m := &Meter{
		clock:       clock,
		Syncs:       Latencies(),
		Records:     stats.NewFixedHistogram(stats.Steps(1, 10_000)),
		Bytes:       stats.NewFixedHistogram(stats.Steps(100, 1_000_000)),
		Commands:    stats.NewFixedHistogram(stats.Steps(1, 10_000)),
		Checkpoints: stats.NewFixedHistogram(stats.Steps(millisecond, 100*second)),
	}
	if proposes {
		m.proposed = make([]proposal, proposals)
		m.Commits = Latencies()
	}
	return m
}

// Latencies returns a histogram for times from 10 µs to 10 s, in nanoseconds.
func Latencies() *stats.FixedHistogram {
	return stats.NewFixedHistogram(stats.Steps(10*microsecond, 10*second))
}

// since returns the time from began to now in nanoseconds, at least 0.
func since(began, now protocol.Time) uint64 { return uint64(max(now.Sub(began), 0)) }

// Commit makes a group of records durable. Its time includes the write,
// because that is where a direct write waits for the disk.
func (m *Meter) Commit(s *storage.Store, b *storage.Batch) error {
	began := m.clock()
	if err := s.Commit(b); err != nil {
		return err
	}
	m.Syncs.Add(since(began, m.clock()))
	m.Records.Add(uint64(b.Len()))
	m.Bytes.Add(uint64(b.Bytes()))
	return nil
}

// Begin returns the start time of a checkpoint, for Checkpointed.
func (m *Meter) Begin() protocol.Time {
	if m == nil {
		return 0
	}
	return m.clock()
}

// Checkpointed is called when a checkpoint is written that was started at began.
func (m *Meter) Checkpointed(began protocol.Time) {
	if m != nil {
		m.Checkpoints.Add(since(began, m.clock()))
	}
}

// Sent is called for each message that need not wait for the disk.
func (m *Meter) Sent(now protocol.Time, self protocol.NodeID, msg protocol.Message) {
	if m == nil {
		return
	}
	switch msg := msg.(type) {
	case *protocol.Accept:
		if p := m.proposal(msg.Instance); p != nil && p.instance != msg.Instance {
			*p = proposal{msg.Instance, now}
		}
	case *protocol.Heartbeat:
		m.Heartbeat(now, msg.Ballot)
	case *protocol.TransferLeadership:
		m.Transfer(self, msg)
	}
}

func (m *Meter) proposal(i protocol.Instance) *proposal {
	if m.proposed == nil {
		return nil
	}
	return &m.proposed[i%proposals]
}

// Applied is called for each applied value, with the number of entries that it added to the list.
func (m *Meter) Applied(now protocol.Time, i protocol.Instance, commands uint64) {
	if m == nil {
		return
	}
	m.Commands.Add(commands)
	if p := m.proposal(i); p != nil && p.instance == i {
		m.Commits.Add(since(p.at, now))
	}
}

// announcedWithin is how far the first heartbeat of a leader may overtake the announcement of the hand-over.
const announcedWithin = 2 * second

// Heartbeat is called for each heartbeat, including this process's own.
func (m *Meter) Heartbeat(now protocol.Time, leader protocol.Ballot) {
	if m == nil {
		return
	}
	replaces := m.replaced.Less(m.Leader) && m.Leader.Less(leader) // a heartbeat of the old leader may arrive late
	if m.leaving.Less(m.replaced) && (replaces || now.Sub(m.replacedAt) >= announcedWithin) {
		m.LeaderFailed(m.replaced)
	}
	if replaces {
		m.replaced = m.Leader
		m.replacedAt = now
	}
	if leader != m.Leader {
		m.Leader = leader
		m.Leaders++
	}
	m.LeaderAt = max(now, 1)
}

// Transfer is called for each request for a hand-over, and each announcement of one.
func (m *Meter) Transfer(from protocol.NodeID, t *protocol.TransferLeadership) {
	if m != nil && from == t.Ballot.Proposer && m.leaving.Less(t.Ballot) {
		m.leaving = t.Ballot
	}
}

// LeaderFailed counts the end of a leadership as a failure, once.
func (m *Meter) LeaderFailed(leader protocol.Ballot) {
	if m != nil && m.failed.Less(leader) {
		m.failed = leader
		m.LeaderFailures++
	}
}
