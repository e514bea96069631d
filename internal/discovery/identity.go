package discovery

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"sync/atomic"

	"paxos/internal/core/meeting"
	"paxos/internal/node"
	"paxos/internal/sys/config"
	"paxos/protocol"
	"paxos/storage"
)

// Identity is a node's identity in its cluster, and the nodes that it can ask.
type Identity struct {
	ID      protocol.NodeID
	Self    string // host:port
	Cluster protocol.ClusterID
	First   []node.Member // the cluster's initial nodes
	Moved   bool          // the store records a move to Self; see moved.go
	IsNew   bool          // there is no store yet
	Notes   bool          // the list that this start has joined may have notes, although the new store does not show that yet

	running chan struct{} // closed when server is set
	server  *node.Server
	joined  protocol.FoundingID          // of the cluster that has answered the join; the node learns it later
	card    atomic.Pointer[meeting.Card] // see Introduce

	mu    sync.Mutex
	seeds []node.Member              // members reported by others, while the own list may be old
	known map[protocol.NodeID]string // the others' addresses from the list and the seeds
	moves map[protocol.NodeID]move
}

// newIdentity returns the identity that follows from the options. Its ID is 0 if the node is not among the first members.
func newIdentity(o Options, first config.Servers) *Identity {
	p := &Identity{Self: o.Self, Cluster: first.ClusterID(o.Cluster), moves: map[protocol.NodeID]move{}, running: make(chan struct{})}
	for _, s := range first {
		p.First = append(p.First, node.Member{ID: s.ID, Address: s.Address(), Voter: true})
		if s.Address() == o.Self {
			p.ID = s.ID
		}
	}
	return p
}

// Identify determines the identity of this node: from its store if there is one,
// otherwise from the cluster that it joins, otherwise from its position among the peers.
func Identify(ctx context.Context, o Options, first config.Servers) (*Identity, error) {
	p := newIdentity(o, first)
	identity, err := storage.ReadIdentity(o.Dir)
	p.IsNew = errors.Is(err, storage.ErrNotFormatted)
	switch {
	case err == nil && identity.Role == protocol.RoleServer:
		p.ID = identity.ID
		if o.Cluster == "" || config.HasName(identity.Cluster, o.Cluster) {
			p.Cluster = identity.Cluster
		}
		return p, p.readMove(o)
	case errors.Is(err, storage.ErrNotFormatted) && o.Join:
		return p, p.join(ctx, o)
	case p.ID == 0 && !errors.Is(err, storage.ErrNotFormatted):
		return p, fmt.Errorf("read the store of node %s: %w", o.Self, err)
	case p.ID == 0:
		return p, fmt.Errorf("%w: %s is not in the list of peers %v; use the same spelling, or set Join", ErrNotMember, o.Self, o.Peers)
	}
	return p, nil // opening the store will report what is wrong with it
}

// join asks the running cluster for the identity of this node.
func (p *Identity) join(ctx context.Context, o Options) error {
	m, err := newFinder(o, p).awaitMembership(ctx, o)
	switch {
	case errors.Is(err, errAlone):
		return fmt.Errorf("%w: join: %w", ErrNotMember, err)
	case err != nil:
		return fmt.Errorf("%w: join: %w: %w; start the members, or correct the cluster file (Options.Peers)", ErrNotMember, ErrUnreachable, err)
	}
	p.Cluster, p.First = m.Cluster, m.First
	p.joined = m.Origin.Founding
	p.Notes = m.Notes
	p.ID = 0
	for _, x := range m.Members {
		switch {
		case x.Address == p.Self && x.Voter: // its store is lost, and so are its votes (rule 10)
			return fmt.Errorf("%w in %s: %s is member %s, which already votes: name the right folder; if its store is lost, remove the member and add its address again (RemoveMember, AddMember; paxos member remove, add)",
				storage.ErrNotFormatted, o.Dir, p.Self, x.ID)
		case x.Address == p.Self && (x.Kind == protocol.KindWitness) != o.Witness:
			return fmt.Errorf("%w: member %s at %s was added %s: start it that way, or remove it and add it again",
				ErrNotMember, x.ID, p.Self, startOf(x.Kind))
		case x.Address == p.Self:
			p.ID = x.ID
		default:
			p.seeds = append(p.seeds, x)
		}
	}
	if p.ID == 0 {
		return fmt.Errorf("%w: %s was not added; add it first (AddMember; paxos member add), and name only nodes of its cluster in the cluster file (Options.Peers)", ErrNotMember, p.Self)
	}
	return nil
}

// startOf describes how a member of a kind must be started.
func startOf(k protocol.MemberKind) string {
	if k == protocol.KindWitness {
		return "as a witness (Options.Witness; paxos server --witness)"
	}
	return "as a full member (without Options.Witness; paxos server without --witness)"
}

// setSeeds sets further nodes to connect to.
func (p *Identity) setSeeds(members []node.Member) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.seeds = members
}

// Peers returns the addresses of the other members. The seeds take precedence over the
// node's own list, which may be old: that of a new node starts with the initial members.
func (p *Identity) Peers(members []node.Member) map[protocol.NodeID]string {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.known = make(map[protocol.NodeID]string)
	for _, m := range slices.Concat(members, p.seeds) {
		if m.ID != p.ID {
			p.known[m.ID] = m.Address
		}
	}
	peers := maps.Clone(p.known)
	p.followMoves(peers)
	maps.DeleteFunc(peers, p.replaced)
	return peers
}

// replaced reports whether a member is only in an old list, and a later member has its address, as after
// a rebuild. That member, which may be this node, would refuse each connection with a warning.
func (p *Identity) replaced(id protocol.NodeID, address string) bool {
	if slices.Contains(IDs(p.seeds), id) {
		return false
	}
	current := append([]node.Member{{ID: p.ID, Address: p.Self}}, p.seeds...)
	return slices.ContainsFunc(current, func(m node.Member) bool { return m.ID > id && m.Address == address })
}

// Seeds returns the members that other nodes have reported.
func (p *Identity) Seeds() []protocol.NodeID {
	p.mu.Lock()
	defer p.mu.Unlock()
	return IDs(p.seeds)
}

// IDs returns the IDs of members.
func IDs(members []node.Member) (all []protocol.NodeID) {
	for _, m := range members {
		all = append(all, m.ID)
	}
	return all
}

// memberAt returns the newest member that this node knows at an address, or 0.
func (p *Identity) memberAt(address string) (id protocol.NodeID) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for member, at := range p.known {
		if at == address {
			id = max(id, member)
		}
	}
	return id
}
