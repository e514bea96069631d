package sleep

import (
	"encoding/binary"
	"time"

	"paxos/internal/transport"
	"paxos/protocol"
)

// After is how long a cluster must have been idle before it falls asleep.
const After = time.Second

// Node is the sleep of one node. All times are since the same moment. The zero value is awake since
// that moment. It is not safe for concurrent use.
type Node struct {
	asleep  bool
	since   time.Duration // when it fell asleep
	total   time.Duration // of the sleeps before
	busyAt  time.Duration // when it was last busy, or woke
	idle    bool          // at the end of the last turn
	objects bool          // the leader has fallen asleep while this node was busy
}

// New returns a node that starts now.
func New(now time.Duration) Node { return Node{busyAt: now} }

// Asleep reports whether the node sleeps.
func (n *Node) Asleep() bool { return n.asleep }

// Clock returns what the node's clock shows: the time without the sleeps.
func (n *Node) Clock(now time.Duration) time.Duration {
	if n.asleep {
		now = n.since
	}
	return now - n.total
}

// Wake ends the sleep, and reports whether there was one. It must be called when
// a connection closes, and before the node sends: then the others must receive the signal Awake first.
func (n *Node) Wake(now time.Duration) bool {
	if !n.asleep {
		return false
	}
	n.total += now - n.since
	n.asleep = false
	n.busyAt = now
	return true
}

// Arrived calls Wake for a message, unless it is a link report. The leader
// cannot know whether one is in flight between two followers when it falls asleep.
func (n *Node) Arrived(now time.Duration, data []byte) bool {
	if !n.asleep {
		return false
	}
	_, kind, _ := protocol.Peek(protocol.PeekCluster(data), data) // a malformed one has no kind
	return kind != protocol.TypeLinkReport && n.Wake(now)
}

// EndTurn handles the end of a turn of the event loop. It returns the signal for the other members, or
// 0: Asleep if the node has just fallen asleep, Awake if it has work while it or its leader sleeps.
func (n *Node) EndTurn(now time.Duration, a transport.Activity) Signal {
	if n.objects { // also if it is idle by now: it has missed the signal
		n.objects, n.idle = false, a != transport.Busy
		return Awake
	}
	if n.idle = a != transport.Busy; !n.idle {
		if n.Wake(now) {
			return Awake
		}
		n.busyAt = now
	}
	if a != transport.Settled || n.asleep || now-n.busyAt < After {
		return 0
	}
	n.asleep, n.since = true, now
	return Asleep
}

// OnSignal handles a signal of another member. It reports whether the node needs a turn: it
// has woken, has fallen asleep and may release memory, or must object to the sleep.
func (n *Node) OnSignal(now time.Duration, s Signal) (turn bool) {
	switch {
	case s == Awake:
		return n.Wake(now)
	case s != Asleep || n.asleep:
		return false
	case n.idle:
		n.asleep, n.since = true, now
	default:
		n.objects = true
	}
	return true
}

// Signal is a message between the hosts of a cluster's members.
type Signal byte

const (
	Asleep Signal = 's' // the leader has fallen asleep
	Awake  Signal = 'w' // a member that slept is about to send
	Ping   Signal = 'p' // a host is there; it concerns no cluster
)

// signalBytes is the size of a signal. All messages are longer.
const signalBytes = 9

// Encode returns the datagram for the members of a cluster.
func (s Signal) Encode(cluster protocol.ClusterID) []byte {
	return binary.LittleEndian.AppendUint64([]byte{byte(s)}, uint64(cluster))
}

// Decode returns the signal in a datagram. ok is false if it is a message.
func Decode(data []byte) (s Signal, cluster protocol.ClusterID, ok bool) {
	if len(data) != signalBytes {
		return 0, 0, false
	}
	return Signal(data[0]), protocol.ClusterID(binary.LittleEndian.Uint64(data[1:])), true
}
