//go:build integration && !nolinux

package unicast

import (
	"net"
	"net/netip"
	"os/exec"
	"runtime"
	"strings"
	"syscall"
	"testing"
	"time"

	"paxos/internal/lab/testutil/needs"
	"paxos/internal/transport"
	"paxos/protocol"
)

// enterNamespace moves the test into a new network namespace, whose interface v0 leads
// to no other host, and runs further commands of ip there.
func enterNamespace(t *testing.T, commands ...string) {
	t.Helper()
	needs.Namespaces(t, "ip")
	runtime.LockOSThread() // and never unlock: the thread ends with this test
	_, err := needs.NewNetwork()
	must(t, err)
	link := []string{"link add v0 type veth peer name v1", "addr add 10.9.9.1/24 dev v0", "link set v0 up", "link set v1 up"}
	for _, command := range append(link, commands...) {
		if out, err := exec.Command("ip", strings.Fields(command)...).CombinedOutput(); err != nil {
			t.Fatalf("ip %s: %v: %s", command, err, out)
		}
	}
}

// Datagrams to hosts that are off wait for ARP in the kernel, and count against the send buffer.
func TestHostsThatAreOffDoNotHoldUpTheOthers(t *testing.T) {
	enterNamespace(t, "link set lo up")
	at := netip.MustParseAddrPort
	peers := [protocol.Groups][]netip.AddrPort{
		proposers: {at("10.9.9.1:7000")},
		acceptors: {at("10.9.9.2:7001"), at("10.9.9.3:7001"), at("10.9.9.4:7001"), at("10.9.9.1:7001")},
	}
	p, on := open(t, peers, protocol.RoleProposer, 1), open(t, peers, protocol.RoleAcceptor, 4)
	full := datagram(acceptors, strings.Repeat("x", 1400))
	for i := 0; p.Stats().SendFailures == 0; i++ {
		if i == 10_000 {
			t.Fatal("the send buffer was never full: the test proves nothing")
		}
		p.Send([]transport.Datagram{full})
	}
	on.Close() // with what it has received so far
	on = open(t, peers, protocol.RoleAcceptor, 4)

	for i := range 300 {
		before := p.Stats().SentDatagrams
		if p.Send([]transport.Datagram{full}); p.Stats().SentDatagrams == before {
			t.Fatalf("datagram %d was sent to no host: %v", i, p.Stats().LastSendError)
		}
		if from := hears(t, on, "acceptors "+string(full.Data)).From; from != peers[proposers][0] {
			t.Fatalf("the sender is %s, want %s", from, peers[proposers][0])
		}
	}
	on.Send([]transport.Datagram{datagram(proposers, "answer")})
	hears(t, p, "proposers answer")

	// The port is still exclusive, even for a socket that asks to share it.
	config := net.ListenConfig{Control: func(_, _ string, raw syscall.RawConn) error { return reuseAddress(raw, 1) }}
	if conn, err := config.ListenPacket(t.Context(), "udp4", "10.9.9.1:7000"); err == nil {
		conn.Close()
		t.Error("another socket has taken the port")
	}

	p.lanesUntil = time.Time{}
	if p.Send(nil); p.lanes != nil {
		t.Errorf("%d lanes are open after their time", len(p.lanes))
	}
}
