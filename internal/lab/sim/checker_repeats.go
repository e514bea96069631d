package sim

import (
	"fmt"
	"time"

	"paxos/protocol"
)

// A live connection delivers everything. So in a run with features.hiccup, a list server needs
// a reason to send an Accept or a command again while an earlier copy waits in the connection.

// lastResort is the time after which a server may repeat a message without any other reason.
const lastResort = 2 * time.Second

// sentCopies is what the checker knows about the messages on a link.
type sentCopies struct {
	latest       map[repeatable]sentCopy
	excusedUntil time.Duration // copies that are sent up to this time may be repeated
}

// repeatable identifies an Accept by its ballot and instance, or a command by its session and number.
type repeatable struct {
	ballot   protocol.Ballot
	instance protocol.Instance
	session  protocol.SessionID
	seq      protocol.Seq
}

func (r repeatable) String() string {
	if r.instance != 0 {
		return fmt.Sprintf("the Accept for instance %s in ballot %s", r.instance, r.ballot)
	}
	return fmt.Sprintf("command %d of session %d", r.seq, r.session)
}

// sentCopy is one transmission of a repeatable.
type sentCopy struct {
	packet        *packet
	at            time.Duration
	leaderChanges int // that the sender had seen
}

// leaderView is what a process knows about the leadership.
type leaderView struct {
	leader   protocol.NodeID
	promised protocol.Ballot
	changes  int
}

// noteLeader updates the leaderView of a host, and returns the number of its changes.
func (j *checker) noteLeader(h *host) int {
	v := &j.stateOf(h).view
	if h.up() && (v.leader != h.process.Leader() || v.promised != h.process.Promised()) {
		v.leader = h.process.Leader()
		v.promised = h.process.Promised()
		v.changes++
	}
	return v.changes
}

// excuseRepeats records that a message between two servers was lost or refused. They
// notice that only later, and may then also repeat what they have sent meanwhile.
func (n *network) excuseRepeats(a, b *endpoint) {
	if n.w.plan.hiccup {
		n.link(a, b).copies.excusedUntil = n.w.now + lastResort
		n.link(b, a).copies.excusedUntil = n.w.now + lastResort
	}
}

// checkRepeats checks a packet that one list server sends to another.
func (j *checker) checkRepeats(p *packet) {
	_, m, err := protocol.DecodeMessage(j.w.plan.cluster, p.data)
	if err != nil {
		j.fail("network", "%v sent a malformed message: %v", p.from, err)
	}
	switch m := m.(type) {
	case *protocol.Accept:
		j.checkCopy(p, repeatable{ballot: m.Ballot, instance: m.Instance})
	case *protocol.Submit:
		for seq := m.Run.First; seq <= m.Run.Last(); seq++ {
			j.checkCopy(p, repeatable{session: m.Run.Session, seq: seq})
		}
	case *protocol.Nack:
		j.w.network.excuseRepeats(p.from, p.to)
	}
}

func (j *checker) checkCopy(p *packet, what repeatable) {
	now := j.w.now
	copies := &j.w.network.link(p.from, p.to).copies
	if copies.latest == nil {
		copies.latest = map[repeatable]sentCopy{}
	}
	changes := j.noteLeader(p.from.host)
	earlier, repeated := copies.latest[what]
	copies.latest[what] = sentCopy{packet: p, at: now, leaderChanges: changes}
	switch {
	case !repeated:
	case now-earlier.at >= lastResort:
		// The timer of the oldest message also repeats the later ones, which may have gone to other servers.
		for _, l := range j.w.network.links[p.from.number] {
			if l != nil {
				l.copies.excusedUntil = max(l.copies.excusedUntil, now)
			}
		}
	case earlier.packet.read, earlier.packet.orphaned():
	case earlier.at <= copies.excusedUntil, earlier.leaderChanges != changes:
	default:
		j.fail(checkRepeat, "%v sends %v to %v again after %v, while the earlier copy waits in the connection", p.from, what, p.to, now-earlier.at)
	}
}
