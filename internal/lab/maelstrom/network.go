package maelstrom

import (
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"sync"
	"time"

	"paxos/internal/transport"
	"paxos/protocol"
)

const (
	// maxDatagram is the maximum size of a datagram in bytes, as on Ethernet with jumbo frames. A
	// line of Maelstrom's protocol is a third longer.
	maxDatagram = 8 << 10
	// maxQueued and maxQueuedBytes limit the datagrams that wait for the engine.
	maxQueued      = 4096
	maxQueuedBytes = 4 << 20
	// window is the maximum number of bytes in flight to one node.
	window = 512 << 10
)

// typePaxos is the type of messages between nodes:
//
//	{"type": "paxos", "group": 2, "data": "...a datagram in base64..."}
const typePaxos = "paxos"

// Reasons why a datagram was lost at its sender.
var (
	errTooLarge = errors.New("maelstrom: datagram larger than the largest")
	errNoPeer   = errors.New("maelstrom: no such peer")
	errBacklog  = errors.New("maelstrom: stdout is not read fast enough")
)

// network sends the engine's datagrams as messages of Maelstrom's network. The nodes have the ids
// 1, 2, ... in the order of their names.
type network struct {
	out      *printer
	peers    []peer // by id - 1
	counters transport.Counters

	mu      sync.Mutex
	arrived sync.Cond
	queue   []transport.Datagram
	bytes   int // in queue
	closed  bool
	woken   bool // Wake was called since Receive last returned
	alarm   *time.Timer
}

var _ transport.Transport = (*network)(nil)

// peer is a node of the network, possibly this one.
type peer struct {
	name   string
	self   bool
	prefix []byte // of every line to this peer, up to the body
}

// newNetwork returns the network of the node names[self].
func newNetwork(out *printer, names []string, self int) (*network, error) {
	n := &network{out: out}
	n.arrived.L = &n.mu
	src, err := encodeText(names[self])
	if err != nil {
		return nil, err
	}
	for i, name := range names {
		dest, err := encodeText(name)
		if err != nil {
			return nil, err
		}
		prefix := fmt.Appendf(nil, `{"src":%s,"dest":%s,"body":`, src, dest)
		n.peers = append(n.peers, peer{name, i == self, prefix})
	}
	return n, nil
}

// Send implements transport.Transport. Every peer receives every group, because list servers have
// all roles. A datagram for one peer goes only to that peer.
func (n *network) Send(out []transport.Datagram) {
	var body []byte
	for _, d := range out {
		if len(d.Data) > maxDatagram {
			n.counters.SendFailed(1, errTooLarge)
			continue
		}
		if d.Only.ID > protocol.NodeID(len(n.peers)) {
			n.counters.SendFailed(1, errNoPeer)
			continue
		}
		body = appendBody(body[:0], d)
		for i := range n.peers {
			if p := &n.peers[i]; !p.self && (d.Only.ID == 0 || d.Only.ID == protocol.NodeID(i+1)) {
				if n.out.print(datagramBacklog, p.prefix, body) {
					n.counters.Sent(1, len(d.Data))
				} else {
					n.counters.SendFailed(1, errBacklog)
				}
			}
		}
	}
}

// appendBody appends the body and the end of a message.
func appendBody(b []byte, d transport.Datagram) []byte {
	b = append(b, `{"type":"`+typePaxos+`","group":`...)
	b = strconv.AppendUint(b, uint64(d.Group), 10)
	b = append(b, `,"data":"`...)
	b = base64.StdEncoding.AppendEncode(b, d.Data)
	return append(b, `"}}`...)
}

// deliver queues a datagram from a peer. The engine checks its content (rule 11).
func (n *network) deliver(m *message) {
	var body struct {
		Group uint8  `json:"group"`
		Data  []byte `json:"data"`
	}
	known := slices.ContainsFunc(n.peers, func(p peer) bool { return p.name == m.Src && !p.self })
	if err := json.Unmarshal(m.Body, &body); err != nil || body.Group >= protocol.Groups || !known {
		n.counters.ReceiveError()
		return
	}
	if len(body.Data) > maxDatagram {
		n.counters.Oversized(1)
		return
	}
	n.put(transport.Datagram{Group: protocol.Group(body.Group), Data: body.Data})
}

func (n *network) put(d transport.Datagram) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.closed || len(n.queue) >= maxQueued || n.bytes+len(d.Data) > maxQueuedBytes {
		n.counters.Overflowed(1)
		return
	}
	n.queue = append(n.queue, d)
	n.bytes += len(d.Data)
	n.arrived.Signal()
}

// Receive implements transport.Transport.
func (n *network) Receive(into []transport.Datagram) ([]transport.Datagram, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	for len(n.queue) == 0 && !n.woken && !n.closed {
		n.arrived.Wait()
	}
	n.woken = false
	if n.closed {
		return into, transport.ErrClosed
	}
	into = append(into, n.queue...)
	n.counters.Received(len(n.queue), n.bytes)
	clear(n.queue)
	n.queue, n.bytes = n.queue[:0], 0
	return into, nil
}

// Wake implements transport.Transport.
func (n *network) Wake() {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.woken = true
	n.arrived.Signal()
}

// WakeAt implements transport.Transport.
func (n *network) WakeAt(at time.Time) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.alarm != nil {
		n.alarm.Stop()
		n.alarm = nil
	}
	if !at.IsZero() {
		n.alarm = time.AfterFunc(time.Until(at), n.Wake)
	}
}

// MaxDatagram implements transport.Transport.
func (n *network) MaxDatagram() int { return maxDatagram }

// Window implements transport.Transport.
func (n *network) Window() int { return window }

// Stats implements transport.Transport. A datagram counts once for each peer.
func (n *network) Stats() transport.Stats { return n.counters.Snapshot() }

// Close implements transport.Transport.
func (n *network) Close() error {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.closed = true
	n.queue, n.bytes = nil, 0
	if n.alarm != nil {
		n.alarm.Stop()
	}
	n.arrived.Broadcast()
	return nil
}
