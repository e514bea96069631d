package cluster

import (
	"io"
	"math/rand/v2"
	"net"
	"net/netip"

	"github.com/hashicorp/go-hclog"

	"paxos/internal/lab/local/process"
	"paxos/internal/node/submit"
	"paxos/internal/sys/config"
	"paxos/internal/transport/multicast"
	"paxos/protocol"
)

// FreeGroups chooses a random group address and free ports, so that clusters
// on one host do not spend time on each other's datagrams. Safety does not
// depend on this: clusters with different names ignore each other's messages.
func FreeGroups() (groups [protocol.Groups]netip.AddrPort, err error) {
	// 239.255/16 is for local use (RFC 2365).
	addr := netip.AddrFrom4([4]byte{239, 255, byte(rand.IntN(256)), byte(1 + rand.IntN(254))})
	chosen, err := process.ChoosePorts(len(groups), func(port int) (io.Closer, error) {
		return net.ListenUDP("udp4", &net.UDPAddr{IP: net.IPv4(127, 0, 0, 1), Port: port})
	})
	if err != nil {
		return groups, err
	}
	for g, port := range chosen {
		groups[g] = netip.AddrPortFrom(addr, uint16(port))
	}
	return groups, nil
}

// Client opens a client's transport to the groups of a cluster, and
// returns the options that run `paxos client` on it in this process.
func Client(c config.Config) (submit.Options, error) {
	t, err := Join(c, protocol.RoleClient)
	return submit.Options{
		Self:    protocol.Peer{Role: protocol.RoleClient, ID: 1}, // distinguished by its session
		Cluster: c.ClusterID(""), Acceptors: c.Acceptors, Transport: t, Log: hclog.NewNullLogger(),
	}, err
}

// Join joins the groups of a role, with the buffer sizes that `paxos` uses.
func Join(c config.Config, role protocol.Role) (*multicast.Transport, error) {
	return multicast.Open(multicast.Options{
		Groups: c.Groups, Join: role.Joins(), Interface: c.Interface, TTL: c.TTL,
		ReceiveBuffer: multicast.DefaultBuffer, SendBuffer: multicast.DefaultBuffer,
	})
}
