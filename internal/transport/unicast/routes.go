package unicast

import (
	"maps"
	"net"
	"net/netip"
	"time"

	"paxos/internal/transport"
	"paxos/protocol"
)

const (
	// rememberFor is how long a learned address is used after the last message from it.
	rememberFor = 30 * time.Second
	// maxLearned is the maximum number of learned addresses for each group (rule 8).
	maxLearned = 1024
)

// routes determines which addresses get a datagram.
type routes struct {
	self    protocol.Peer
	listed  [protocol.Groups][]*net.UDPAddr             // like Options.Peers
	members [protocol.Groups][]*net.UDPAddr             // the listed processes that join each group, without this one
	learned [protocol.Groups]map[netip.AddrPort]learned // other processes that join it
}

// learned is a process whose address is not configured.
type learned struct {
	peer  protocol.Peer
	to    *net.UDPAddr
	until time.Time
}

// entry returns the entry of a process in lists like Options.Peers, or the zero value if there is none.
func entry[T any](lists *[protocol.Groups][]T, of protocol.Peer) (none T) {
	list := lists[protocol.GroupOf(of.Role)]
	if of.ID == 0 || uint64(of.ID) > uint64(len(list)) {
		return none
	}
	return list[of.ID-1]
}

func newRoutes(self protocol.Peer, peers [protocol.Groups][]netip.AddrPort) *routes {
	r := &routes{self: self}
	for g := range r.learned {
		r.learned[g] = make(map[netip.AddrPort]learned)
	}
	for _, role := range []protocol.Role{protocol.RoleClient, protocol.RoleProposer, protocol.RoleAcceptor, protocol.RoleLearner} {
		own := protocol.GroupOf(role)
		for i, address := range peers[own] {
			to := net.UDPAddrFromAddrPort(address)
			r.listed[own] = append(r.listed[own], to)
			if self == (protocol.Peer{Role: role, ID: protocol.NodeID(i + 1)}) {
				continue
			}
			for _, g := range role.Joins() {
				r.members[g] = append(r.members[g], to)
			}
		}
	}
	return r
}

// appendTo appends the addresses to which a datagram must be sent.
func (r *routes) appendTo(into []*net.UDPAddr, d transport.Datagram, now time.Time) []*net.UDPAddr {
	all := d.Only == protocol.Peer{}
	switch only := entry(&r.listed, d.Only); {
	case all:
		into = append(into, r.members[d.Group]...)
	case d.Only == r.self:
		return into
	case only != nil:
		return append(into, only)
	}
	for at, l := range r.learned[d.Group] {
		switch {
		case now.After(l.until):
			delete(r.learned[d.Group], at)
		case all || l.peer == d.Only:
			into = append(into, l.to)
		}
	}
	return into
}

// learn records the address of a process that is not listed.
func (r *routes) learn(peer protocol.Peer, at netip.AddrPort, now time.Time) {
	for _, g := range peer.Role.Joins() {
		l, known := r.learned[g][at]
		if !known {
			if len(r.learned[g]) >= maxLearned {
				maps.DeleteFunc(r.learned[g], func(_ netip.AddrPort, l learned) bool { return now.After(l.until) })
			}
			if len(r.learned[g]) >= maxLearned {
				continue
			}
			l.to = net.UDPAddrFromAddrPort(at)
		}
		l.peer, l.until = peer, now.Add(rememberFor)
		r.learned[g][at] = l
	}
}
