package messages

import (
	"slices"
	"sync"

	"github.com/hashicorp/go-hclog"

	"paxos/internal/base/scratch"
	"paxos/internal/transport"
	"paxos/protocol"
)

// Outbox encodes messages and passes them to the transport. The
// event loop, the disk goroutine and the catch-up server share it.
type Outbox struct {
	Transport transport.Transport
	Cluster   protocol.ClusterID
	Self      protocol.Sender
	// Own receives released messages that are, or may be, for this process. Only list
	// servers set it: the transports of other processes return their own messages to them.
	Own func([]protocol.Send)
	// Watch, if not nil, is called with each message that is sent.
	Watch func(protocol.Send)
	// Log, if not nil, gets a line for each message at the level trace.
	Log hclog.Logger

	mu        sync.Mutex
	buffer    []byte
	keeper    scratch.Keeper // of buffer
	ends      []int
	datagrams []transport.Datagram

	counting sync.Mutex // guards the counts of bytes, which are read while another goroutine sends
	toAll    uint64
	toOne    map[protocol.NodeID]uint64
}

// outboxBytes is the approximate size of the messages that are passed to the transport at once.
const outboxBytes = 256 << 10

// Send encodes and sends messages in order. Errors count as loss; the transport counts them.
func (o *Outbox) Send(sends []protocol.Send) {
	if len(sends) == 0 {
		return
	}
	tracing := traces(o.Log)
	o.mu.Lock()
	defer o.mu.Unlock()
	for _, s := range sends {
		if o.Watch != nil {
			o.Watch(s)
		}
		if r, ok := s.Msg.(*protocol.LinkReport); ok { // only here is the order of all goroutines' messages known
			r.Sent = o.SentTo(s.Only.ID)
		}
		if tracing {
			trace(o.Log, "sent", recipient(s), o.Self.ID, s.Msg)
		}
		if o.isLocal(s) {
			continue
		}
		start := len(o.buffer)
		o.buffer = protocol.AppendMessage(o.buffer, o.Cluster, o.Self, s.Msg)
		o.count(s.Only, len(o.buffer)-start)
		o.ends = append(o.ends, len(o.buffer))
		o.datagrams = append(o.datagrams, transport.Datagram{Group: s.To, Only: s.Only})
		if len(o.buffer) >= outboxBytes {
			o.flush()
		}
	}
	o.flush()
}

// maxCounted bounds the peers in toOne, which include removed members (rule 8).
const maxCounted = 1024

func (o *Outbox) count(only protocol.Peer, bytes int) {
	if o.Self.Role != protocol.RoleServer {
		return
	}
	o.counting.Lock()
	defer o.counting.Unlock()
	if only == (protocol.Peer{}) {
		o.toAll += uint64(bytes)
		return
	}
	if o.toOne == nil || len(o.toOne) > maxCounted { // the peers take a new count for a loss, which is harmless
		o.toOne = map[protocol.NodeID]uint64{}
	}
	o.toOne[only.ID] += uint64(bytes)
}

// SentTo returns the size of all datagrams that this list server has addressed to another one, in bytes.
func (o *Outbox) SentTo(id protocol.NodeID) uint64 {
	o.counting.Lock()
	defer o.counting.Unlock()
	return o.toAll + o.toOne[id]
}

// flush passes the encoded messages to the transport.
func (o *Outbox) flush() {
	start := 0
	for i, end := range o.ends { // the buffer does not grow any more
		o.datagrams[i].Data = o.buffer[start:end]
		start = end
	}
	if len(o.datagrams) > 0 {
		o.Transport.Send(o.datagrams)
	}
	clear(o.datagrams) // so that large datagrams do not stay reachable
	o.buffer, o.ends, o.datagrams = o.keeper.Recycle(o.buffer), o.ends[:0], o.datagrams[:0]
}

// isLocal reports whether a message need not leave this list server: it is for itself or for
// its clients, which the front end answers.
func (o *Outbox) isLocal(s protocol.Send) bool {
	return o.Own != nil && (s.To == protocol.GroupClients || s.Only == o.Self.Peer)
}

// Release sends messages that waited for the disk. A list server receives its own ones too:
// once they are durable, and not before (rule 1).
func (o *Outbox) Release(sends []protocol.Send) {
	if len(sends) == 0 {
		return
	}
	o.Send(sends)
	if o.Own != nil {
		o.Own(sends)
	}
}

// Detach returns a client's message without references
// to the client's memory, as a network would deliver it.
func Detach(m protocol.Message) protocol.Message {
	if submit, ok := m.(*protocol.Submit); ok {
		run := submit.Run
		run.Block = slices.Clone(run.Block)
		return &protocol.Submit{Run: run}
	}
	return m
}
