package node

import (
	"paxos/internal/histogram"
	"paxos/protocol"
	"paxos/storage"
)

// meter measures a process for monitoring. Nothing that the process decides depends on
// it. It costs a few atomic additions per group of records, value or checkpoint, and
// nothing per command. It uses the process's own clock. A nil meter measures nothing.
//
// Any goroutine may read the histograms; the other fields belong to the event loop.
type meter struct {
	clock func() protocol.Time

	syncs       *histogram.Fixed // nanoseconds per group commit
	records     *histogram.Fixed // per group commit
	bytes       *histogram.Fixed // per group commit
	commits     *histogram.Fixed // nanoseconds; nil without a proposer
	commands    *histogram.Fixed // per value
	checkpoints *histogram.Fixed // nanoseconds

	proposed []proposal // the latest ones, indexed by instance

	leader              protocol.Ballot // of the last heartbeat
	leaderAt            protocol.Time   // when it was received; 0: never
	leaders             uint64          // number of leader changes
	installed, rejected uint64          // checkpoints from peers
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

func newMeter(clock func() protocol.Time) *meter {
	return &meter{
		clock:       clock,
		syncs:       histogram.NewFixed(histogram.Steps(10*microsecond, 10*second)),
		records:     histogram.NewFixed(histogram.Steps(1, 10_000)),
		bytes:       histogram.NewFixed(histogram.Steps(100, 1_000_000)),
		commands:    histogram.NewFixed(histogram.Steps(1, 10_000)),
		checkpoints: histogram.NewFixed(histogram.Steps(millisecond, 100*second)),
	}
}

// measureCommits enables the measurements of a proposer.
func (m *meter) measureCommits() {
	m.proposed = make([]proposal, proposals)
	m.commits = histogram.NewFixed(histogram.Steps(10*microsecond, 10*second))
}

// since returns the time from began to now in nanoseconds, at least 0.
func since(began, now protocol.Time) uint64 { return uint64(max(now.Sub(began), 0)) }

// commit makes a group of records durable. Its time includes the write,
// because that is where a direct write waits for the disk.
func (m *meter) commit(s *storage.Store, b *storage.Batch) error {
	began := m.clock()
	if err := s.Commit(b); err != nil {
		return err
	}
	m.syncs.Add(since(began, m.clock()))
	m.records.Add(uint64(b.Len()))
	m.bytes.Add(uint64(b.Bytes()))
	return nil
}

// begin returns the start time of a checkpoint, for checkpointed.
func (m *meter) begin() protocol.Time {
	if m == nil {
		return 0
	}
	return m.clock()
}

// checkpointed is called when a checkpoint is written that was started at began.
func (m *meter) checkpointed(began protocol.Time) {
	if m != nil {
		m.checkpoints.Add(since(began, m.clock()))
	}
}

// sent is called for each message that need not wait for the disk.
func (m *meter) sent(now protocol.Time, msg protocol.Message) {
	if m == nil {
		return
	}
	switch msg := msg.(type) {
	case *protocol.Accept:
		if p := m.proposal(msg.Instance); p != nil && p.instance != msg.Instance {
			*p = proposal{msg.Instance, now}
		}
	case *protocol.Heartbeat:
		m.onHeartbeat(now, msg.Ballot)
	}
}

func (m *meter) proposal(i protocol.Instance) *proposal {
	if m.proposed == nil {
		return nil
	}
	return &m.proposed[i%proposals]
}

// applied is called for each applied value, with the number of entries that it added to the list.
func (m *meter) applied(now protocol.Time, i protocol.Instance, commands uint64) {
	if m == nil {
		return
	}
	m.commands.Add(commands)
	if p := m.proposal(i); p != nil && p.instance == i {
		m.commits.Add(since(p.at, now))
	}
}

// onHeartbeat is called for each heartbeat, including this process's own.
func (m *meter) onHeartbeat(now protocol.Time, leader protocol.Ballot) {
	if m == nil {
		return
	}
	if leader != m.leader {
		m.leader = leader
		m.leaders++
	}
	m.leaderAt = max(now, 1)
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

// ackTimer measures the time from offering a value to its acknowledgement.
// It measures one value at a time, so that it costs next to nothing.
type ackTimer struct {
	took  *histogram.Fixed // nanoseconds
	value uint64           // number of the value being measured, from 1; 0: none
	began protocol.Time
}

func newAckTimer() ackTimer {
	return ackTimer{took: histogram.NewFixed(histogram.Steps(10*microsecond, 10*second))}
}

// observe is called in each turn with the numbers of values offered and acknowledged so far.
func (t *ackTimer) observe(now protocol.Time, offered, acked uint64) {
	if t.value != 0 && acked >= t.value {
		t.took.Add(since(t.began, now))
		t.value = 0
	}
	if t.value == 0 && offered > acked {
		t.value, t.began = offered, now
	}
}
