package machine

import (
	"time"

	"paxos/list"
	"paxos/protocol"
	"paxos/storage"
)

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

// refuseReplay answers a process that would replay a list with trims, batches or notes from its start, and reports whether
// the request is such a one. That process must fetch a checkpoint instead, so that a new learner prints no trimmed value.
func (m *Machine) refuseReplay(now protocol.Time, from protocol.Sender, a *protocol.Ask) bool {
	onlyAppends := m.List.Front() == list.Front{} && !m.List.HasBatches()
	if a.Span.First != 1 || a.Target != m.Self.Peer || onlyAppends || !m.KeepsEntries() {
		return false
	}
	n := &m.retention.newcomers
	if now >= n.endAt {
		n.through = m.List.Applied()
		m.RequestCheckpoint()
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

// checkpointed must be called when a checkpoint is durable. length is that of its list.
func (o *obsolete) checkpointed(c *storage.Checkpoint, length uint64) {
	recent := o.marks[max(len(o.marks)+1-maxLengthMarks, 0):]
	o.marks = append(recent, lengthAt{instance: c.Applied, length: length})
	for len(o.marks) > 0 && o.marks[0].length < c.Floor*protocol.ChunkEntries {
		o.through = o.marks[0].instance
		o.marks = o.marks[1:]
	}
}

// trimmed reports whether the values of instance i are known to be trimmed from the last checkpoint.
func (o *obsolete) trimmed(i protocol.Instance) bool { return i <= o.through }
