package shared

import (
	"cmp"
	"math"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"paxos/internal/transport"
	"paxos/internal/transport/sleep"
	"paxos/internal/transport/stream"
	"paxos/protocol"
)

const (
	// queueBytes is the maximum size of the datagrams that wait for a
	// node; each counts its size plus datagramCost.
	queueBytes   = 8 << 20
	datagramCost = 64
	// window is the result of Window, in bytes, as in package stream.
	window = 1 << 20
)

// Transport is the part of the Connections that belongs to one node.
type Transport struct {
	shared   *Connections
	cluster  protocol.ClusterID
	began    time.Time // the times of sleep are since then
	counters transport.Counters
	members  atomic.Pointer[[]member] // the others, sorted by id; replaced, never modified
	ready    chan struct{}            // holds a value if Receive must return
	ended    chan struct{}            // closed with failure set

	sending   sync.Mutex           // guards addressed
	addressed []transport.Datagram // buffer of send

	mu      sync.Mutex
	queue   []transport.Datagram // received
	queued  int                  // size of queue, with datagramCost
	lost    []protocol.NodeID    // members whose hosts have disconnected since the last Receive
	failure error                // why Receive ends
	sleep   sleep.Node
	woken   chan struct{} // closed at the end of the sleep; nil: no goroutine waits

	// Used only by the goroutine that calls Receive.
	alarm        *time.Timer
	overdue      bool // WakeAt got a time that had passed, so alarm is stopped; see ensure.NoExpiredTimer
	disconnected []protocol.NodeID
}

// member is another member of the cluster.
type member struct {
	id      protocol.NodeID
	host    protocol.NodeID // see hostID
	address string
}

var (
	_ transport.Connected = (*Transport)(nil)
	_ transport.Sleeper   = (*Transport)(nil)
)

func newTransport(c *Connections, cluster protocol.ClusterID) *Transport {
	t := &Transport{
		shared: c, cluster: cluster, began: time.Now(), ready: make(chan struct{}, 1), ended: make(chan struct{}),
		alarm: time.NewTimer(math.MaxInt64),
	}
	t.members.Store(new([]member))
	return t
}

// SetPeers sets the other members of the cluster, and the addresses of their hosts.
func (t *Transport) SetPeers(addresses map[protocol.NodeID]string) {
	members := make([]member, 0, len(addresses))
	for id, address := range addresses {
		members = append(members, member{id, hostID(address), address})
	}
	slices.SortFunc(members, func(a, b member) int { return cmp.Compare(a.id, b.id) })
	t.members.Store(&members)
	t.shared.mu.Lock()
	defer t.shared.mu.Unlock()
	t.shared.connect()
}

// Peers returns the status of the connection to the host of each other member, sorted by id. The
// member itself may have stopped.
func (t *Transport) Peers() []stream.PeerStatus {
	hosts, members := t.shared.stream.Peers(), *t.members.Load()
	all := make([]stream.PeerStatus, 0, len(members))
	for _, m := range members {
		for _, h := range hosts {
			if h.ID == m.host {
				h.ID = m.id
				all = append(all, h)
			}
		}
	}
	return all
}

// LastHeader returns the header with which a member's host has last connected
// to this one, or nil if it never has. It must not be modified.
func (t *Transport) LastHeader(from protocol.NodeID) http.Header {
	return t.shared.stream.LastHeader(t.hostOf(from))
}

// hostOf returns the number of a member's host, or 0 if there is no such member.
func (t *Transport) hostOf(id protocol.NodeID) protocol.NodeID {
	for _, m := range *t.members.Load() {
		if m.id == id {
			return m.host
		}
	}
	return 0
}

// Handler returns that of the Connections.
func (t *Transport) Handler() http.Handler { return t.shared.Handler() }

// Send implements transport.Transport.
func (t *Transport) Send(out []transport.Datagram) {
	t.mu.Lock()
	failure, slept := t.failure, t.sleep.Wake(time.Since(t.began))
	t.mu.Unlock()
	if failure != nil {
		t.counters.SendFailed(len(out), failure)
		return
	}
	if slept {
		t.signal(sleep.Awake)
	}
	t.send(out)
}

// signal sends a signal to the other members.
func (t *Transport) signal(s sleep.Signal) {
	if s == sleep.Awake {
		t.Wake() // the alarm must be set again
	}
	t.send([]transport.Datagram{{Group: protocol.GroupAcceptors, Data: s.Encode(t.cluster)}})
}

func (t *Transport) onSignal(s sleep.Signal) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.sleep.OnSignal(time.Since(t.began), s) {
		t.Wake()
	}
}

// Now implements transport.Sleeper.
func (t *Transport) Now() time.Time {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.began.Add(t.sleep.Clock(time.Since(t.began)))
}

// EndTurn implements transport.Sleeper.
func (t *Transport) EndTurn(a transport.Activity) {
	t.mu.Lock()
	s := t.sleep.EndTurn(time.Since(t.began), a)
	if t.woken != nil && !t.sleep.Asleep() { // a turn follows whatever ends the sleep
		close(t.woken)
		t.woken = nil
	}
	t.mu.Unlock()
	if s != 0 {
		t.signal(s)
	}
}

// Sleeping returns a channel that is closed when the node wakes, or nil if it is awake.
func (t *Transport) Sleeping() <-chan struct{} {
	t.mu.Lock()
	defer t.mu.Unlock()
	if !t.sleep.Asleep() {
		return nil
	}
	if t.woken == nil {
		t.woken = make(chan struct{})
	}
	return t.woken
}

// send addresses the datagrams to the hosts of the members.
func (t *Transport) send(out []transport.Datagram) {
	members, bytes := *t.members.Load(), 0
	t.sending.Lock()
	defer t.sending.Unlock()
	for _, d := range out {
		for _, m := range members {
			if d.Only == (protocol.Peer{}) || d.Only.ID == m.id {
				to := protocol.Peer{Role: protocol.RoleServer, ID: m.host}
				t.addressed = append(t.addressed, transport.Datagram{Group: d.Group, Only: to, Data: d.Data})
				bytes += len(d.Data)
			}
		}
	}
	if len(t.addressed) == 0 {
		return
	}
	t.counters.Sent(len(t.addressed), bytes)
	t.shared.stream.Send(t.addressed)
	clear(t.addressed) // do not keep the data alive
	t.addressed = t.addressed[:0]
}

// put adds a received datagram, and reports whether it is the only one that waits.
func (t *Transport) put(d transport.Datagram) (first bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.sleep.Arrived(time.Since(t.began), d.Data)
	cost := len(d.Data) + datagramCost
	if t.queued+cost > queueBytes {
		t.counters.Overflowed(1)
		return false
	}
	t.queue, t.queued = append(t.queue, d), t.queued+cost
	return len(t.queue) == 1
}

// disconnect reports that the connection from a host has closed.
func (t *Transport) disconnect(host protocol.NodeID) {
	for _, m := range *t.members.Load() {
		if m.host != host {
			continue
		}
		t.mu.Lock()
		if !slices.Contains(t.lost, m.id) {
			t.lost = append(t.lost, m.id)
		}
		t.sleep.Wake(time.Since(t.began))
		t.mu.Unlock()
		t.Wake()
	}
}

// Receive implements transport.Transport. It blocks only its goroutine.
func (t *Transport) Receive(into []transport.Datagram) ([]transport.Datagram, error) {
	if t.overdue {
		t.overdue = false
		t.Wake()
	}
	select {
	case <-t.ready:
	case <-t.alarm.C:
	case <-t.ended:
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.disconnected, t.lost = append(t.disconnected[:0], t.lost...), t.lost[:0]
	if t.failure != nil {
		return into, t.failure
	}
	t.counters.ReceivedAll(t.queue)
	into = append(into, t.queue...)
	clear(t.queue) // do not keep the data alive
	t.queue, t.queued = t.queue[:0], 0
	return into, nil
}

// Disconnected implements transport.Connected.
func (t *Transport) Disconnected() []protocol.NodeID { return t.disconnected }

// Wake implements transport.Transport. It does not end the sleep.
func (t *Transport) Wake() {
	select {
	case t.ready <- struct{}{}:
	default:
	}
}

// WakeAt implements transport.Transport.
func (t *Transport) WakeAt(at time.Time) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.alarm.Stop()
	t.overdue = false
	if at.IsZero() || t.sleep.Asleep() { // the end of the sleep makes Receive return
		return
	}
	if left := at.Sub(t.began) - t.sleep.Clock(time.Since(t.began)); left > 0 {
		t.alarm.Reset(left)
	} else {
		t.overdue = true
	}
}

// MaxDatagram implements transport.Transport.
func (t *Transport) MaxDatagram() int { return protocol.MaxDatagram }

// Window implements transport.Transport.
func (t *Transport) Window() int { return window }

// Stats implements transport.Transport. Datagrams that are lost on
// the way to a host are counted for each peer; see Peers.
func (t *Transport) Stats() transport.Stats { return t.counters.Snapshot() }

// Close implements transport.Transport. The connections remain open for other nodes.
func (t *Transport) Close() error {
	t.end(transport.ErrClosed)
	c := t.shared
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.nodes[t.cluster] == t { // unless it was closed before
		delete(c.nodes, t.cluster)
		c.connect()
	}
	return nil
}

// end makes Receive return err from now on, unless it has ended before.
func (t *Transport) end(err error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.failure == nil {
		t.failure = err
		close(t.ended)
	}
}
