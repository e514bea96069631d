package protocol

import (
	"math"
	"time"
)

// LinkReport is sent by each list server to each other one, several times a second. It travels in order
// with all other messages, so it shows how long they wait, and whether any were lost. No safety rule depends on it.
//
// Multicast proposers use only Ballot, Quorum, HandsOver and Padding, and only while their leader is slow.
type LinkReport struct {
	Life   uint64 // random, chosen when the sender's process starts
	At     Time   // on the sender's clock
	Sent   uint64 // bytes of all earlier messages to the receiver in this life
	Urgent bool   // the receiver must answer with a report at once

	// What the sender has got from the receiver:
	EchoLife uint64        // Life of the receiver's last report
	Echo     Time          // At of a recent report of that life; 0: none has arrived
	Held     time.Duration // since that report arrived
	Received uint64        // bytes
	Missing  uint64        // bytes that did not arrive
	Refusals uint64        // grows when Accepts or Submits were dropped after their arrival

	Applied   Instance // the sender's last applied instance
	FarBehind bool     // Accepts are of no use to the sender's list at present
	Fit       bool     // the sender could lead: its list and its state machine are up to date, and its disk works

	// Only a leader sets these fields.
	Ballot    Ballot
	Fresh     Time          // At of a report of the receiver, before which nothing above Applied was decided
	Quorum    time.Duration // its round trip to a majority
	HandsOver bool          // to a faster server that has at least its Priority
	Priority  uint32

	Padding []byte // ignored; it tests the rate of a link
}

func (*LinkReport) Type() MessageType { return TypeLinkReport }
func (m *LinkReport) valid() bool     { return true }

func (m *LinkReport) appendBody(b []byte) []byte {
	b = appendU64(b, m.Life)
	b = appendUv(b, uint64(m.At))
	b = appendUv(b, m.Sent)
	b = appendBool(b, m.Urgent)
	b = appendU64(b, m.EchoLife)
	b = appendUv(b, uint64(m.Echo))
	b = appendUv(b, uint64(m.Held))
	b = appendUv(b, m.Received)
	b = appendUv(b, m.Missing)
	b = appendUv(b, m.Refusals)
	b = appendU64(b, uint64(m.Applied))
	b = appendBool(b, m.FarBehind)
	b = appendBool(b, m.Fit)
	b = appendBallot(b, m.Ballot)
	b = appendUv(b, uint64(m.Fresh))
	b = appendUv(b, uint64(m.Quorum))
	b = appendBool(b, m.HandsOver)
	b = appendU32(b, m.Priority)
	return appendBytes(b, m.Padding)
}

func (m *LinkReport) decodeBody(r *reader) {
	m.Life = r.u64()
	m.At = Time(r.duration())
	m.Sent = r.uvarint()
	m.Urgent = r.bool()
	m.EchoLife = r.u64()
	m.Echo = Time(r.duration())
	m.Held = r.duration()
	m.Received = r.uvarint()
	m.Missing = r.uvarint()
	m.Refusals = r.uvarint()
	m.Applied = r.instance()
	m.FarBehind = r.bool()
	m.Fit = r.bool()
	m.Ballot = r.ballot()
	m.Fresh = Time(r.duration())
	m.Quorum = r.duration()
	m.HandsOver = r.bool()
	m.Priority = r.u32()
	m.Padding = r.bytes()
}

// Ping measures the round trip between two multicast roles, while one sends datagrams
// again. It shows whether these were lost or wait in a queue. Target returns it at once.
type Ping struct {
	Target Peer   // zero: the leader
	Token  uint64 // identifies the sender, because a whole group receives the answer
	At     Time   // on the sender's clock
	Answer bool
	// Onward is the leader's round trip to the acceptors, if that meets a queue. A
	// client on the leader's host adds to that queue, although its Ping does not pass it.
	Onward time.Duration
}

func (*Ping) Type() MessageType { return TypePing }
func (m *Ping) valid() bool     { return m.Target.valid() }

func (m *Ping) appendBody(b []byte) []byte {
	b = appendPeer(b, m.Target)
	b = appendU64(b, m.Token)
	b = appendUv(b, uint64(m.At))
	b = appendBool(b, m.Answer)
	return appendUv(b, uint64(m.Onward))
}

func (m *Ping) decodeBody(r *reader) {
	m.Target = r.peer()
	m.Token = r.u64()
	m.At = Time(r.duration())
	m.Answer = r.bool()
	m.Onward = r.duration()
}

// duration reads a time that is not negative, and so small that a sum of a few cannot overflow.
func (r *reader) duration() time.Duration {
	n := r.uvarint()
	r.failed = r.failed || n > math.MaxInt64/4
	return time.Duration(n)
}
