package stream

import (
	"runtime"

	"paxos/internal/transport"
	"paxos/protocol"
)

// Send implements transport.Transport. A datagram with Only is sent to the peer with that ID,
// others are sent to all peers. Datagrams for a peer that is not connected are lost at once: they
// would be outdated when it reconnects, and Paxos repeats the important ones.
func (t *Transport) Send(out []transport.Datagram) {
	if t.sendAll(out) {
		runtime.Gosched() // Receive may block this thread next: let the queues' goroutines run first
	}
}

// sendAll reports whether it woke a goroutine that writes a queue.
func (t *Transport) sendAll(out []transport.Datagram) (woke bool) {
	t.sending.Lock()
	defer t.sending.Unlock()
	if t.closed.Load() {
		t.counters.SendFailed(len(out), transport.ErrClosed)
		return false
	}
	peers := *t.outgoing.Load()
	for len(out) > 0 {
		out = out[t.batch.fill(out, t.sendable):]
		for _, p := range peers {
			if t.batch.encode(p.id) && p.send(&t.batch) {
				woke = true
			}
		}
	}
	t.batch.release()
	return woke
}

// sendable reports whether a peer may receive d, and counts d as lost if not.
func (t *Transport) sendable(d transport.Datagram) bool {
	var err error
	switch {
	case len(d.Data) > protocol.MaxDatagram:
		err = errTooLarge
	case len(d.Data) == 0:
		err = errEmpty
	case d.Group >= protocol.Groups:
		err = errGroup
	case d.Only != protocol.Peer{} && t.peer(d.Only.ID) == nil:
		err = errNoPeer
	default:
		return true
	}
	t.counters.SendFailed(1, err)
	return false
}
