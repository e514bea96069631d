package stream

import (
	"cmp"
	"context"
	"maps"
	"net/http"
	"slices"

	"paxos/protocol"
)

// PeerStatus is the state of the connections with one peer.
type PeerStatus struct {
	ID          protocol.NodeID
	Address     string
	Connected   bool   // this server can send to the peer
	Heard       bool   // the peer has a connection to this server, as far as Receive has noticed
	QueuedBytes int    // size of the send queue, with 64 bytes added per datagram
	Shed        uint64 // datagrams lost on this server, not in the network
	Reconnects  uint64 // connections after the first one
	LastError   string // why the last connection closed or failed; "" while connected
	WrongToken  bool   // a connection is missing, because one side refuses the other's token
}

// SetPeers sets the other servers and their addresses (host:port). Peers that are no longer
// listed are disconnected, and their connections are refused. The server's own ID is ignored.
// SetPeers is safe for concurrent use.
func (t *Transport) SetPeers(addresses map[protocol.NodeID]string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	addresses = maps.Clone(addresses)
	delete(addresses, t.options.Self.ID)
	if t.closed.Load() {
		addresses = nil
	}
	var peers []*peer
	for _, p := range *t.outgoing.Load() {
		if address, stays := addresses[p.id]; stays && address == p.address {
			delete(addresses, p.id)
			peers = append(peers, p)
		} else {
			p.stop()
		}
	}
	for id, address := range addresses {
		peers = append(peers, t.startPeer(id, address))
	}
	slices.SortFunc(peers, func(a, b *peer) int { return cmp.Compare(a.id, b.id) })
	t.outgoing.Store(&peers)
	for id, in := range t.accepted {
		if t.peer(id) == nil {
			t.drop(in)
		}
	}
}

// startPeer starts the goroutine that keeps a peer connected. The caller holds mu.
func (t *Transport) startPeer(id protocol.NodeID, address string) *peer {
	p := &peer{t: t, id: id, address: address, dialNow: make(chan struct{}, 1), queueReady: make(chan struct{}, 1), moved: make(chan struct{}, 1)}
	p.log = t.options.Log.With("peer", id, "address", address)
	ctx, stop := context.WithCancel(t.ctx)
	p.stop = stop
	t.goroutines.Go(func() { p.run(ctx) })
	return p
}

// peer returns the peer with the given ID, or nil.
func (t *Transport) peer(id protocol.NodeID) *peer {
	peers := *t.outgoing.Load()
	i, found := slices.BinarySearchFunc(peers, id, func(p *peer, id protocol.NodeID) int { return cmp.Compare(p.id, id) })
	if !found {
		return nil
	}
	return peers[i]
}

// Peers returns the status of each peer, sorted by ID.
func (t *Transport) Peers() []PeerStatus {
	peers := *t.outgoing.Load()
	all := make([]PeerStatus, 0, len(peers))
	for _, p := range peers {
		s := p.status()
		t.mu.Lock()
		s.Heard = t.accepted[p.id] != nil
		t.mu.Unlock()
		s.WrongToken = s.WrongToken && !(s.Connected && s.Heard) // any host can send a wrong token in a peer's name
		all = append(all, s)
	}
	return all
}

// LastHeader returns the header of the upgrade request with which a peer has last connected
// to this server, or nil if it never has. It must not be modified.
func (t *Transport) LastHeader(from protocol.NodeID) http.Header {
	t.mu.Lock()
	defer t.mu.Unlock()
	if p := t.peer(from); p != nil {
		return p.lastHeader
	}
	return nil
}
