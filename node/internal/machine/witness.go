package machine

import (
	"slices"
	"time"

	"paxos/internal/core/control"
	"paxos/protocol"
)

// witness is the state of a list server that votes, but keeps no list: only sessions and members. It
// never leads, and other processes fetch nothing from it.
//
// Its vote may be the only copy of a command besides the leader's. Rule 7 therefore requires more of
// a witness: it deletes its votes up to an instance only when the other voters have the list up to
// there in durable checkpoints, too. Its own checkpoint waits for that, so the store and a restart
// are those of any other process. A witness must not depend on a voter that has failed: if its space
// for votes is nearly used up, or its recovery or a change of the voters waits for its checkpoint, it does not wait for
// such a voter (see mayForget). Another one then has the only copy, until the failed voter has a
// checkpoint of the same instances (see wantsCheckpoint). docs/servers/members.md explains what that means
// for operators.
type witness struct {
	durable  listHead  // of the last checkpoint
	next     *listHead // of the next one, which waits for the other voters; nil: none is due
	others   map[protocol.NodeID]trimReport
	urgentAt protocol.Time // since when the next checkpoint has been urgent
	askAt    protocol.Time // when it next asks the other voters for their checkpoints
}

// listHead is the head of the list at an instance.
type listHead struct {
	applied protocol.Instance
	bytes   []byte
}

// trimReport is the last instance in a voter's durable checkpoint, as reported at a time.
type trimReport struct {
	trim protocol.Instance
	at   protocol.Time
	low  bool // the voter is below its reserve, so its list may stand still
}

// reportTimeout is how long a voter that has sent a report counts as running, and how long an urgent
// checkpoint waits for one that runs.
const reportTimeout = 2 * time.Second

// mayForget reports whether the votes up to instance i may be deleted: all other voters must have i in
// their checkpoints. If the deletion is urgent, it does not wait for a voter that has failed. That is
// one that does not answer or has no space, one that lacks votes that are already deleted, or one that has not
// written its checkpoint within reportTimeout. But one voter that answers must always have i.
func (w *witness) mayForget(now protocol.Time, i protocol.Instance, voters []protocol.Member, urgent bool) bool {
	overdue, running := now.Sub(w.urgentAt) >= reportTimeout, false
	for _, x := range voters {
		if x.Kind == protocol.KindWitness {
			continue
		}
		r, known := w.others[x.ID]
		answers := now.Sub(r.at) < reportTimeout // without a report: since this process started
		switch {
		case known && r.trim >= i:
			running = running || answers
		case !urgent, answers && !overdue && !r.low && (!known || r.trim >= w.durable.applied):
			return false
		}
	}
	return running
}

// installed records that a fetched head is durable. The witness was behind, and lacks some votes in any case.
func (w *witness) installed(head listHead) {
	w.durable = head
	if w.next != nil && w.next.applied <= head.applied {
		w.next = nil
	}
}

// onTrimReport handles a copy of an answer to the leader. The witness records the trim points of the
// other voters, and these record that of the witness.
func (m *Machine) onTrimReport(now protocol.Time, from protocol.NodeID, ack *protocol.HeartbeatAck) {
	trim := ack.Trim
	voters := m.List.Members().Voters
	i := slices.IndexFunc(voters, func(x protocol.Member) bool { return x.ID == from })
	switch {
	case i < 0:
	case m.witness != nil:
		m.witness.others[from] = trimReport{trim: trim, at: now, low: ack.Low}
	case voters[i].Kind == protocol.KindWitness && protocol.HasMember(voters, m.Self.ID):
		m.witnessTrim = max(m.witnessTrim, trim)
	case from != m.Self.ID && trim >= m.witnessTrim:
		m.copiedAt = now
	}
}

// OnlyCopyAfter is how long a leader must have been without another up-to-date server before it reports that.
const OnlyCopyAfter = 10 * time.Second

// OnlyCopy reports whether this server leads with the help of a witness, and the other full voters are
// away, or lack votes that the witness has deleted. Then its disk may have the only copy of older data.
func (m *Machine) OnlyCopy(now protocol.Time) bool {
	members := m.List.Members()
	return members.Witness() != 0 && m.Proposer != nil && m.Proposer.Leading() && now.Sub(m.copiedAt) >= OnlyCopyAfter
}

// advanceWitness takes the head for the next checkpoint when one is due, and reports whether
// the checkpoint may be written.
func (m *Machine) advanceWitness(now protocol.Time, due, urgent bool) bool {
	w := m.witness
	if !urgent {
		w.urgentAt = now
	}
	if due && w.next == nil {
		w.next = &listHead{applied: m.List.Applied(), bytes: m.List.AppendHead(nil)}
		m.Checkpoints.HeadTaken()
	}
	if w.next == nil || !w.mayForget(now, w.next.applied, m.List.Members().Voters, urgent) {
		return false
	}
	w.durable, w.next, w.urgentAt = *w.next, nil, now
	return true
}

// appliedByWitness takes the head at the last instance of the old voters. A change of the voters is
// settled when a majority has a checkpoint from there on. Without new commands, the other voters write
// no later one, and a witness with a later head would wait for it in vain.
func (m *Machine) appliedByWitness(i protocol.Instance) {
	if members := m.List.Members(); members.Changing() && i+1 == members.From {
		m.witness.next = &listHead{i, m.List.AppendHead(nil)}
	}
}

// askCheckpointsEvery is the interval between two requests of a witness for checkpoints.
const askCheckpointsEvery = 500 * time.Millisecond

// askForCheckpoints makes the other voters write the checkpoints for which a required one of the witness waits.
func (m *Machine) askForCheckpoints(now protocol.Time) {
	if m.witness == nil || m.witness.next == nil || !m.Checkpoints.Requested() || now < m.witness.askAt {
		return
	}
	m.witness.askAt = now.Add(askCheckpointsEvery)
	for _, peer := range m.Peers() {
		m.out.SendTo(peer, control.CheckpointRequest{Target: peer, Through: m.witness.next.applied}.Encode())
	}
}
