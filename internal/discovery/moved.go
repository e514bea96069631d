package discovery

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"paxos/internal/node"
	"paxos/internal/sys/config"
	"paxos/internal/transport/stream"
	"paxos/protocol"
	"paxos/storage"
)

// A member can get a new address; its operator records that in its store ('paxos member move').
// Voters and quorums do not change. The member announces the address to each node that it asks for
// the members, and these nodes connect to it. That works even if all members have moved, because
// each asks at the addresses in its options. Once the member has caught up, it has its address
// changed in the list, where new nodes and clients find it.
//
// A store is refused if it records another address than the one at which it is started: the folder
// may have been copied to the recorded address, where the member continues to vote (rule 10).

// MovedHeader is the header of a moved member's requests for the members: CLUSTER ID HOST:PORT.
const MovedHeader = "Paxos-Moved"

// move is a member's new address. It is used as long as the list has the old one.
type move struct {
	from, to string
	back     bool      // the old one is tried, because the new one did not answer
	since    time.Time // when the address in use was chosen
}

// readMove reads whether the store is recorded to have moved,
// and checks that it is started at the recorded address.
func (p *Identity) readMove(o Options) error {
	address, err := ReadMoved(o.Dir)
	if err != nil || address == "" {
		return err
	}
	if !node.SameAddress(address, o.Self) {
		return fmt.Errorf("%w: the member in %s has moved to %s, but was started at %s: start it at the new address, with the folder that it has there (to move it back, see 'paxos member move --help')",
			storage.ErrForeign, o.Dir, address, o.Self)
	}
	p.Moved = true
	return nil
}

// announcement returns the value of MovedHeader, or "" if this member has not moved.
func (p *Identity) announcement() string {
	if !p.Moved {
		return ""
	}
	return fmt.Sprintf("%s %s %s", p.Cluster, p.ID, p.Self)
}

// onMoveAnnounced handles a member's announcement that it is at another address.
func (t *Tracker) onMoveAnnounced(announcement string) {
	fields := strings.Fields(announcement)
	if len(fields) != 3 || fields[0] != t.identity.Cluster.String() {
		return
	}
	id, err := strconv.ParseUint(fields[1], 10, 32)
	if err != nil {
		return
	}
	server, err := config.ParseServer(fields[2], config.DefaultPort)
	if err != nil {
		return
	}
	member, address := protocol.NodeID(id), server.Address()
	for _, p := range t.transport.Peers() {
		if p.ID == member && p.Connected && p.Address != address {
			t.log.Warn("ignored a member's new address: it still answers at the old one", "member", member, "address", p.Address, "new", address)
			return
		}
	}
	if seeds, changed := t.identity.recordMove(member, address); changed {
		t.log.Info("a member's address has changed", "member", member, "address", address)
		t.node.Seed(seeds) // makes the node report its members again
	}
}

// recordMove records a member's new address, and reports whether it differs from the one in use.
func (p *Identity) recordMove(id protocol.NodeID, to string) (seeds []protocol.NodeID, changed bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	from, known := p.known[id]
	m, moved := p.moves[id]
	if !known || from == to || moved && m.from == from && m.to == to && !m.back {
		return nil, false
	}
	p.moves[id] = move{from: from, to: to, since: time.Now()}
	return IDs(p.seeds), true
}

// switchAddresses switches between the new and the old address of members
// that have not answered since before at the one in use, because the
// new one may be wrong. It reports whether there was such a member.
func (p *Identity) switchAddresses(before time.Time, answers func(protocol.NodeID) bool) (seeds []protocol.NodeID, changed bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for id, m := range p.moves {
		if m.since.Before(before) && !answers(id) {
			m.back, m.since = !m.back, time.Now()
			p.moves[id], changed = m, true
		}
	}
	return IDs(p.seeds), changed
}

// followMoves replaces old addresses by new ones. If the old address is no longer
// the known one, the move was decided or is outdated. The caller must hold mu.
func (p *Identity) followMoves(peers map[protocol.NodeID]string) {
	for id, m := range p.moves {
		switch {
		case peers[id] != m.from:
			delete(p.moves, id)
		case !m.back:
			peers[id] = m.to
		}
	}
}

// switchAddresses is called periodically.
func (t *Tracker) switchAddresses() {
	peers := t.transport.Peers()
	answers := func(id protocol.NodeID) bool {
		return slices.ContainsFunc(peers, func(p stream.PeerStatus) bool { return p.ID == id && p.Connected })
	}
	if seeds, changed := t.identity.switchAddresses(time.Now().Add(-t.finder.patience.Moved), answers); changed {
		t.node.Seed(seeds)
	}
}

// recordMove proposes this member's new address, and reports whether it was decided. The store's
// record remains until a later start finds the address in the store's own list; see ForgetMove.
func (t *Tracker) recordMove(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, 4*t.finder.patience.Answer) // a barrier and a decision, also on slow links
	defer cancel()
	if err := t.node.MoveMember(ctx, t.identity.ID, t.identity.Self); err != nil {
		return false // the caller tries again
	}
	t.log.Info("the list has this member's new address", "address", t.identity.Self)
	return true
}

// ForgetMove removes the store's record of a move if the store's own list has the new address.
func (t *Tracker) ForgetMove() error {
	for _, m := range t.node.Status().Members {
		if t.identity.Moved && m.ID == t.identity.ID && m.Address == t.identity.Self {
			t.identity.Moved = false
			return RemoveMoved(t.dir)
		}
	}
	return nil
}
