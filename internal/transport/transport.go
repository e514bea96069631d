package transport

import (
	"errors"
	"net/netip"
	"time"

	"paxos/protocol"
)

// ErrClosed is returned by Receive after Close.
var ErrClosed = errors.New("transport closed")

// Datagram is an opaque message, with the group that it is sent to or received from. If Only is
// not zero, only that process of the group needs the datagram: multicast sends it to the whole
// group, and the other transports only there. From is the sender's address if the transport uses
// UDP, and otherwise zero; Send ignores it.
type Datagram struct {
	Group protocol.Group
	Only  protocol.Peer
	Data  []byte
	From  netip.AddrPort
}

// Transport carries datagrams between members of groups.
type Transport interface {
	// Send sends the datagrams in order. Datagrams that the network refuses (because of a
	// firewall, a full queue, or more than MaxDatagram bytes) are counted as SendFailures, and
	// the others are sent. Send blocks for a few milliseconds at most. The caller may reuse out
	// and its Data when Send returns.
	Send(out []Datagram)

	// Receive blocks until a datagram arrives, and appends all datagrams that are available to
	// into. It does not return datagrams sent by this transport. The caller owns each Data.
	// Receive returns ErrClosed after Close; any other error is fatal. After a Wake it may return
	// without a datagram. It may block its thread and not only its goroutine: a caller that has
	// just passed work to another goroutine must call runtime.Gosched before Receive.
	Receive(into []Datagram) ([]Datagram, error)

	// Wake makes the current Receive return, or the next one that would block. It allows one
	// goroutine to wait for datagrams and other events, such as a completed write or a tick:
	// publish the event before calling Wake, and check for events after Receive.
	Wake()

	// WakeAt makes Receive return at about the given time if it is blocked. A later call replaces
	// an earlier one; the zero time means never. It must be called from the goroutine that calls
	// Receive. It costs less than a timer that calls Wake.
	WakeAt(at time.Time)

	// MaxDatagram returns the maximum payload size for Send, in bytes. It is constant. Members
	// with other settings may send larger datagrams.
	MaxDatagram() int

	// Window returns the number of payload bytes, in datagrams of MaxDatagram bytes, that may be
	// in flight to one receiver without overflowing a receive buffer of the same size as this
	// transport's. It is constant and at least MaxDatagram. Small datagrams use more of the
	// buffer than their payload; see the implementation.
	Window() int

	// Stats returns the counters since the transport was opened.
	Stats() Stats

	// Close releases all resources and ends a blocked Receive. Further calls return nil. After
	// Close, Wake has no effect and Send only counts failures.
	Close() error
}

// Connected is a Transport with connections, which close when a process dies.
type Connected interface {
	Transport

	// Disconnected returns the peers whose connections closed during the last Receive. A
	// closed connection also makes Receive return. The peer may have died, or it may
	// reconnect. Disconnected must be called from the goroutine that calls Receive, and the
	// slice is valid until the next Receive.
	Disconnected() []protocol.NodeID
}

// Activity is what a process is doing at the end of a turn of its event loop.
type Activity uint8

const (
	// Busy means that work is pending.
	Busy Activity = iota
	// Idle means that the process only exchanges heartbeats.
	Idle
	// Settled means that the process leads, and that all members are idle: they have
	// applied everything, and no message from or to this process is in flight.
	Settled
)

// Sleeper is a Transport that lets an idle process sleep. Its clock is that of the process, and
// stands still meanwhile. So no timer of the process expires, and none has when it wakes.
type Sleeper interface {
	Transport

	// Now returns the time of the clock, to which WakeAt refers, too.
	Now() time.Time

	// EndTurn must be called after each turn of the event loop.
	EndTurn(Activity)
}

// Unicast is a Transport that sends a datagram to the address of each member of its group. It
// knows some addresses from its configuration, and learns the others from what it receives.
type Unicast interface {
	Transport

	// Heard reports that a datagram from this address had a valid message of the process from. If
	// the address is not configured, the process receives what is sent to its groups from then on,
	// until nothing was heard of it for half a minute.
	Heard(from protocol.Peer, at netip.AddrPort)

	// Listed reports whether the address of this process is configured. If it is not, the others
	// know it only while this process sends something.
	Listed() bool
}

// AsUnicast returns t, or the transport that it wraps, if that is a Unicast, and otherwise nil.
func AsUnicast(t Transport) Unicast {
	if wrapper, ok := t.(interface{ Unwrap() Transport }); ok {
		t = wrapper.Unwrap()
	}
	u, _ := t.(Unicast)
	return u
}
