package machine

import (
	"errors"
	"fmt"
	"time"

	"paxos/internal/core/version"
	"paxos/list"
	"paxos/node/internal/features"
	"paxos/protocol"
	"paxos/storage"
)

// ageClock lets a leader advance the list's clock (list.Front.Clock). It adds only the time that it has
// measured itself, on its monotonic clock, so the date on its machine does not matter.
type ageClock struct {
	at   protocol.Time // of the last tick; 0: the clock stands still
	sent uint64        // its time, which may not be applied yet
}

// tickAge proposes the time, if values can expire. A leader has a turn with each heartbeat, so it needs no deadline.
func (m *Machine) tickAge(now protocol.Time) {
	front, c := m.List.Front(), &m.ageClock
	if front.Policy.MaxAgeSeconds == 0 || front.First == m.List.Values() || !m.Proposer.Leading() {
		*c = ageClock{}
		return
	}
	age := time.Duration(front.Policy.MaxAgeSeconds) * time.Second
	every := min(max(age/100, 100*time.Millisecond), time.Minute)
	switch {
	case c.at == 0:
		c.at = now
	case now.Sub(c.at) >= every:
		// The time stays close to the decided one. Otherwise a clock that jumps would empty the list, and
		// ticks that wait for a majority behind a value would expire it as soon as it is decided.
		limit := front.Clock + uint64((2 * every).Milliseconds())
		c.sent = min(max(c.sent, front.Clock)+uint64(now.Sub(c.at).Milliseconds()), limit)
		c.at = now
		m.Propose(now, &protocol.Retain{Epoch: front.Epoch, Clock: c.sent})
	}
}

// Propose submits a command of the policy, once. If it is lost, the next one replaces it.
func (m *Machine) Propose(now protocol.Time, c *protocol.Retain) {
	if m.Proposer != nil {
		m.Proposer.Step(now, m.Self, c, &m.out)
	} else {
		m.out.Send(protocol.GroupProposers, c)
	}
}

// trims reports whether the list has had a trim or a policy.
func (m *Machine) trims() bool { return features.Enabled(m.List, version.Retention) }

// Tidies reports whether the store may have trimmed chunks to drop.
func (m *Machine) Tidies() bool { return m.KeepsEntries() && (m.trims() || m.fetchedFloor != 0) }

// Sweeps reports whether this process determines the trims that need the list's
// chunks. A proposer of the multicast roles has none, so each acceptor does.
func (m *Machine) Sweeps() bool {
	return m.trims() && m.Acceptor != nil && m.KeepsEntries() && (m.Proposer == nil || m.Proposer.Leading())
}

// newcomers describes the checkpoint for processes that have applied nothing yet.
type newcomers struct {
	through protocol.Instance // it must reach this instance, so that it has the recent trims
	endAt   protocol.Time     // a later newcomer needs a new one
}

const (
	// newcomersWithin is how long one checkpoint serves the processes that arrive.
	newcomersWithin = time.Second
	// newServersWithin is the same for list servers, which await the answer of each other peer before they ask again.
	newServersWithin = time.Minute
)

// refuseReplay answers a process that would replay a list with trims or batches from its start, and reports whether the
// request is such a one. That process must fetch a checkpoint instead: a new learner then prints no trimmed
// value, and an earlier release, which would skip these commands, cannot read it.
func (m *Machine) refuseReplay(now protocol.Time, from protocol.Sender, a *protocol.Ask) bool {
	if a.Span.First != 1 || a.Target != m.Self.Peer || m.ClusterVersion() == version.V1 || !m.KeepsEntries() {
		return false
	}
	n := &m.newcomers
	if now >= n.endAt {
		n.through = m.List.Applied()
		m.Checkpoints.Request()
	}
	if m.Checkpoints.Last() < n.through || now >= n.endAt {
		n.endAt = now.Add(newcomersWithin)
		if from.Role == protocol.RoleServer {
			n.endAt = now.Add(newServersWithin)
		}
	}
	if m.Checkpoints.Last() >= n.through {
		m.out.SendTo(from.Peer, &protocol.Trimmed{Trim: m.Checkpoints.Last(), Applied: m.List.Applied()})
	}
	return true
}

// obsolete finds the instances whose values were trimmed from the list, although the log may still have them.
type obsolete struct {
	through protocol.Instance // the last checkpoint has no value of the instances up to here
	marks   []lengthAt        // of later checkpoints, oldest first
}

// lengthAt is the length of the list after an instance.
type lengthAt struct {
	instance protocol.Instance
	length   uint64
}

// maxLengthMarks bounds the marks (rule 8). The log of a list that needs more holds only a small part of it.
const maxLengthMarks = 256

func (o *obsolete) checkpointed(f *Frozen) {
	recent := o.marks[max(len(o.marks)+1-maxLengthMarks, 0):]
	o.marks = append(recent, lengthAt{instance: f.Checkpoint.Applied, length: f.length})
	for len(o.marks) > 0 && o.marks[0].length < f.Checkpoint.Floor*protocol.ChunkEntries {
		o.through = o.marks[0].instance
		o.marks = o.marks[1:]
	}
}

// replayFromLog answers a request for decisions that have left the memory. If they were trimmed, the checkpoint
// is the shorter way. A learner of the multicast roles gets them nevertheless, because it prints each value.
//
// The log serves only recent decisions for which this acceptor has voted. Their
// index is in memory (storage/decided.go), so a restart clears it.
func (m *Machine) replayFromLog(from protocol.Sender, span protocol.Span, forgot *protocol.Trimmed) {
	if span.First <= m.obsolete.through && from.Role != protocol.RoleLearner {
		m.out.SendTo(from.Peer, forgot)
		return
	}
	m.requests = append(m.requests, FetchRequest{From: from, Span: span, Forgot: forgot})
}

// takeFront checks the front of a fetched head, which must be ahead of this list.
func (m *Machine) takeFront(head []byte) error {
	state, err := list.RestoreState(head, list.Options{SessionsOnly: true})
	if err != nil {
		return fmt.Errorf("fetched head: %w", err)
	}
	if required := features.ClusterVersion(state); required > m.Version {
		return fmt.Errorf("the fetched list needs version %d: upgrade this program", required)
	}
	own, fetched := m.List.Front(), state.Front()
	if fetched.First < own.First || fetched.Floor < own.Floor || fetched.Epoch < own.Epoch || m.List.HasBatches() && !state.HasBatches() {
		return errors.New("the peer has skipped a trim or a batch, so it runs an earlier release: upgrade and rebuild it")
	}
	m.install.floor = fetched.Floor
	m.dropBelow(fetched.Floor) // the old chunks go before the new ones come, or the disk would need space for both
	return nil
}

// dropBelow requires a checkpoint that drops the chunks below the floor of a peer's list, and reports whether that is higher.
// A decided trim is never undone.
func (m *Machine) dropBelow(floor uint64) bool {
	if !m.KeepsEntries() || floor <= max(m.List.Front().Floor, m.fetchedFloor) {
		return false
	}
	m.fetchedFloor = floor
	m.Checkpoints.Force()
	return true
}

// FirstKept returns the index of the first value that the next checkpoint keeps. It is beyond the front of the list after dropBelow.
func (m *Machine) FirstKept() uint64 {
	dropped := min(m.fetchedFloor, m.ChunkCount(m.List.Length()))
	if dropped <= m.List.Front().Floor {
		return m.List.Front().First
	}
	return max(m.List.Front().First, m.List.View().ValuesBefore(dropped))
}

// NoteDropped restores the effect of dropBelow from the store, after a start.
func (m *Machine) NoteDropped(stored storage.Images) {
	replaced := m.Images || stored.Newest.Index > 0 // an image lets chunks go without a trim
	if !replaced && stored.Kept > m.List.Front().Floor {
		m.fetchedFloor = stored.Kept
	}
}
