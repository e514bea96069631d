package node

import (
	"net"
	"net/netip"

	"paxos/protocol"
)

// addressOwner returns the known address of member self, if it differs from
// address, and the member that has address. A member that is not in the list
// yet may have the address of a former one, because the list may be outdated.
func addressOwner(members []Member, self protocol.NodeID, address string) (own string, other Member) {
	for _, m := range members {
		switch {
		case m.ID == self && (m.Address == "" || SameAddress(m.Address, address)):
			return "", Member{}
		case m.ID == self:
			own = m.Address
		case SameAddress(m.Address, address):
			other = m
		}
	}
	if own == "" {
		return "", Member{}
	}
	return own, other
}

// SameAddress reports whether two addresses are the same,
// as far as that is possible without resolving names.
func SameAddress(a, b string) bool {
	hostA, portA, errA := net.SplitHostPort(a)
	hostB, portB, errB := net.SplitHostPort(b)
	if errA != nil || errB != nil {
		return a == b
	}
	return portA == portB && (hostA == hostB || sameHost(hostA, hostB))
}

func sameHost(a, b string) bool {
	ipA, errA := netip.ParseAddr(a)
	ipB, errB := netip.ParseAddr(b)
	switch {
	case errA == nil && errB == nil:
		return ipA.Unmap() == ipB.Unmap()
	case errA == nil:
		return b == "localhost" && ipA.IsLoopback()
	}
	return errB == nil && a == "localhost" && ipB.IsLoopback()
}
