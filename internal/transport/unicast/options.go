package unicast

import (
	"errors"
	"fmt"
	"net/netip"

	"paxos/protocol"
)

// Options configures a transport.
type Options struct {
	// Self is the role and id of this process.
	Self protocol.Peer
	// Peers holds the configured IPv4 addresses: by the group that is named after the role of the
	// processes, and there in the order of their ids, from 1. Every proposer needs an address.
	// Other processes that are not here are reached once they have sent something.
	Peers [protocol.Groups][]netip.AddrPort
	// ReceiveBuffer and SendBuffer are the requested sizes of the socket buffers in bytes. The system
	// may grant less; see sysctl net.core.rmem_max and wmem_max. 0 keeps the system's default.
	ReceiveBuffer, SendBuffer int
}

// check returns an error for the first invalid option.
func (o *Options) check() error {
	if !o.Self.Role.Valid() || o.Self.Role == protocol.RoleServer || o.Self.ID == 0 {
		return fmt.Errorf("unicast: %s %d is not a role and id", o.Self.Role, o.Self.ID)
	}
	proposers := len(o.Peers[protocol.GroupProposers])
	if proposers == 0 {
		return errors.New("unicast: no proposer has an address")
	}
	if o.Self.Role == protocol.RoleProposer && uint64(o.Self.ID) > uint64(proposers) {
		return fmt.Errorf("unicast: proposer %d has no address, so clients cannot reach it: the last proposer with an address is %d; add one to the config file of every process", o.Self.ID, proposers)
	}
	seen := make(map[netip.AddrPort]bool)
	for g, addresses := range o.Peers {
		for _, a := range addresses {
			if !a.Addr().Is4() || a.Addr().IsMulticast() || a.Addr().IsUnspecified() || a.Port() == 0 {
				return fmt.Errorf("unicast: %s: %s is not the IPv4 address and port of a process", protocol.Group(g), a)
			}
			if seen[a] {
				return fmt.Errorf("unicast: %s: %s is listed twice", protocol.Group(g), a)
			}
			seen[a] = true
		}
	}
	if o.ReceiveBuffer < 0 || o.SendBuffer < 0 {
		return fmt.Errorf("unicast: buffers of %d and %d bytes: must not be negative", o.ReceiveBuffer, o.SendBuffer)
	}
	return nil
}
