package witness

import (
	"time"

	"paxos/protocol"
)

// Witness determines the instances of a witness's checkpoints.
type Witness struct {
	durable  Head  // of the last checkpoint that has begun
	next     *Head // of the next one, which waits for the other voters; nil: none is due
	others   map[protocol.NodeID]trimReport
	urgentAt protocol.Time // since when the next checkpoint has been urgent
	askAt    protocol.Time // when it next asks the other voters for their checkpoints
}

// Head is the head of the list at an instance.
type Head struct {
	Applied protocol.Instance
	Bytes   []byte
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

// askEvery is the interval between two requests of a witness for checkpoints.
const askEvery = 500 * time.Millisecond

// New returns the Witness of a process whose last checkpoint has the given head.
func New(head Head) *Witness {
	return &Witness{durable: head, others: map[protocol.NodeID]trimReport{}}
}

// Head returns the latest head that a checkpoint may have.
func (w *Witness) Head() Head { return w.durable }

// HearAck records the trim point in a copy of a voter's answer to the leader.
func (w *Witness) HearAck(now protocol.Time, from protocol.NodeID, ack *protocol.HeartbeatAck) {
	w.others[from] = trimReport{trim: ack.Trim, at: now, low: ack.Low}
}

// Waits reports whether a head waits for the other voters.
func (w *Witness) Waits() bool { return w.next != nil }

// Await sets the head of the next checkpoint.
func (w *Witness) Await(head Head) { w.next = &head }

// Advance reports whether the next checkpoint may be written.
func (w *Witness) Advance(now protocol.Time, voters []protocol.Member, urgent bool) bool {
	if !urgent {
		w.urgentAt = now
	}
	if w.next == nil || !w.mayForget(now, w.next.Applied, voters, urgent) {
		return false
	}
	w.durable = *w.next
	w.next = nil
	w.urgentAt = now
	return true
}

// mayForget reports whether the votes up to instance i may be deleted: all other voters must have i in
// their checkpoints. If the deletion is urgent, it does not wait for a voter that has failed. That is
// one that does not answer or has no space, one that lacks votes that are already deleted, or one that has not
// written its checkpoint within reportTimeout. But one voter that answers must always have i.
func (w *Witness) mayForget(now protocol.Time, i protocol.Instance, voters []protocol.Member, urgent bool) bool {
	overdue := now.Sub(w.urgentAt) >= reportTimeout
	running := false
	for _, x := range voters {
		if x.Kind == protocol.KindWitness {
			continue
		}
		r, known := w.others[x.ID]
		answers := now.Sub(r.at) < reportTimeout // without a report: since this process started
		switch {
		case known && r.trim >= i:
			running = running || answers
		case !urgent, answers && !overdue && !r.low && (!known || r.trim >= w.durable.Applied):
			return false
		}
	}
	return running
}

// Installed records that a fetched head is durable. The witness was behind, and lacks some votes in any case.
func (w *Witness) Installed(head Head) {
	w.durable = head
	if w.next != nil && w.next.Applied <= head.Applied {
		w.next = nil
	}
}

// Asks reports whether it is time to ask the other voters for the checkpoints for which the next one waits, and their instance.
func (w *Witness) Asks(now protocol.Time) (through protocol.Instance, due bool) {
	if w.next == nil || now < w.askAt {
		return 0, false
	}
	w.askAt = now.Add(askEvery)
	return w.next.Applied, true
}
