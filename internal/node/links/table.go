package links

import (
	"iter"
	"slices"
	"time"

	"paxos/protocol"
)

// Every is the interval between two reports to a peer. Servers rely on each other to keep it within a twentieth.
const Every = 200 * time.Millisecond

// Config configures a Table.
type Config struct {
	Life      uint64 // random, for each start of the process
	BodyBytes int    // maximum size of a message's body
	// Sent returns the size of all messages to a peer so far. The code that counts them also sets LinkReport.Sent.
	Sent func(protocol.NodeID) uint64
}

// Table has the links to all peers.
type Table struct {
	Config
	links    []*Link
	reportAt protocol.Time // of the next periodic reports
}

// setPeers adds and removes links.
func (t *Table) setPeers(now protocol.Time, ids []protocol.NodeID) {
	t.links = slices.DeleteFunc(t.links, func(l *Link) bool { return !slices.Contains(ids, l.ID) })
	for _, id := range ids {
		if t.To(id) == nil {
			t.links = append(t.links, &Link{ID: id, contactAt: now})
		}
	}
}

// All returns the links. The caller must not modify the slice.
func (t *Table) All() []*Link { return t.links }

// To returns the link to a peer, or nil if there is none.
func (t *Table) To(id protocol.NodeID) *Link {
	for _, l := range t.links {
		if l.ID == id {
			return l
		}
	}
	return nil
}

// Arrived must be called for every message from a peer, after it was handled.
func (t *Table) Arrived(now protocol.Time, from protocol.NodeID, bytes int) {
	l := t.To(from)
	if l == nil {
		return
	}
	if returned := l.Silent(now); returned {
		l.hurry()
	}
	l.next.Received += uint64(bytes)
	l.heardAt = max(now, 1)
	l.disconnected = false
}

// disconnected records that the connection from a peer has ended.
func (t *Table) disconnected(id protocol.NodeID) {
	if l := t.To(id); l != nil {
		l.disconnected = true
		l.Last.Fit = false // the peer may restart, and send other messages before its first report
	}
}

// step handles a report. answered is true if it has a new echo, which shows that the link works in both directions.
func (t *Table) step(now protocol.Time, from protocol.NodeID, r protocol.LinkReport) (loss Loss, answered bool) {
	l := t.To(from)
	if l == nil {
		return None, false
	}
	l.receive(now, &r)
	if r.EchoLife == t.Life && r.Echo != 0 && r.Echo <= now {
		answered = r.Echo != l.Last.Echo
		l.confirm(now, &r, t.Sent(from))
	} else { // the peer has not heard of this life, so the age of the report is unknown
		r = protocol.LinkReport{Life: r.Life, At: r.At, Fit: r.Fit} // a leader relies on Fit only with an Echo
	}
	r.Padding = nil
	l.Last = r
	if answered && r.Echo >= l.noticedAt {
		loss = l.loss
		l.loss = None
	}
	return loss, answered
}

// Poll asks all peers for a report in this turn.
func (t *Table) Poll() {
	for _, l := range t.links {
		l.poll()
	}
}

// Deadline returns when the periodic reports are due.
func (t *Table) Deadline() protocol.Time { return t.reportAt }

// report sends the reports that are due. describe adds the fields that concern the server, not the link.
func (t *Table) report(now protocol.Time, describe func(*protocol.LinkReport), out *protocol.Output) {
	periodic := now >= t.reportAt
	if periodic {
		t.reportAt = now.Add(Every)
	}
	for _, l := range t.links {
		if periodic || l.due {
			describe(t.send(now, l, out))
		}
		l.due = false
		if periodic {
			l.hurried = 0
		}
	}
}

func (t *Table) send(now protocol.Time, l *Link, out *protocol.Output) *protocol.LinkReport {
	r := l.next
	r.Life = t.Life
	r.At = max(now, 1)
	r.Held = max(now.Sub(l.arrivedAt), 0)
	l.next.Urgent = false
	l.echoed = true
	out.SendTo(protocol.Peer{Role: protocol.RoleServer, ID: l.ID}, &r)
	return &r
}

// reportBytes bounds the body of a report without its padding.
const reportBytes = 160

// Padding returns that many bytes, in parts that fit reports with bodies of bodyBytes.
func Padding(bytes, bodyBytes int) iter.Seq[[]byte] {
	return slices.Chunk(make([]byte, bytes), max(bodyBytes-reportBytes, 1))
}

// Pad sends at least that many bytes to a peer, which reports at once when they have arrived.
func (t *Table) Pad(now protocol.Time, l *Link, bytes int, out *protocol.Output) {
	for padding := range Padding(bytes, t.BodyBytes) {
		t.send(now, l, out).Padding = padding
	}
	l.poll()
}
