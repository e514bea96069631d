//go:build integration && !nolinux

package unicast

import (
	"net"
	"net/netip"
	"testing"

	"paxos/protocol"
)

// While lo lacks the addresses, as early in a boot, the default route leads to them.
func TestLoopbackAddressesNeverOpenAPortToOtherHosts(t *testing.T) {
	peers := [protocol.Groups][]netip.AddrPort{
		proposers: {netip.MustParseAddrPort("127.0.0.1:6001")},
		acceptors: {netip.MustParseAddrPort("127.0.0.2:7001")},
	}
	for name, c := range map[string]struct {
		commands []string
		opened   int
	}{
		"lo is down":         {nil, 0},
		"lo has one address": {[]string{"link set lo up", "addr flush dev lo", "addr add 127.0.0.1/32 dev lo"}, 3},
		"lo is up":           {[]string{"link set lo up"}, 4},
	} {
		t.Run(name, func(t *testing.T) {
			enterNamespace(t, append(c.commands, "route add default dev v0")...)
			opened := 0
			for _, role := range []protocol.Role{protocol.RoleClient, protocol.RoleProposer, protocol.RoleAcceptor, protocol.RoleLearner} {
				tr, err := Open(Options{Self: peer(role, 1), Peers: peers})
				if err != nil {
					t.Logf("%s: %v", role, err)
					continue
				}
				opened++
				if bound := tr.udp.LocalAddr().(*net.UDPAddr); !bound.IP.IsLoopback() {
					t.Errorf("the %s is bound to %s", role, bound)
				}
				must(t, tr.Close())
			}
			if opened != c.opened {
				t.Errorf("%d roles have opened a socket, want %d", opened, c.opened)
			}
		})
	}
}

func TestBehindANATTheSocketUsesAllAddresses(t *testing.T) {
	enterNamespace(t, "link set lo up")
	peers := [protocol.Groups][]netip.AddrPort{proposers: {netip.MustParseAddrPort("10.9.9.2:6001")}}
	if bound := open(t, peers, protocol.RoleProposer, 1).udp.LocalAddr().String(); bound != "0.0.0.0:6001" {
		t.Errorf("it is bound to %s", bound)
	}
}
