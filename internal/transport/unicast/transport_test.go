//go:build unix

package unicast

import (
	"fmt"
	"io"
	"net"
	"net/netip"
	"strings"
	"testing"
	"time"

	"paxos/internal/lab/local/process"
	"paxos/internal/transport"
	"paxos/internal/transport/memory"
	"paxos/protocol"
)

// patience limits every wait, so that a blocked test fails.
const patience = 3 * time.Minute

// cluster returns addresses on this host for a proposer and two acceptors.
func cluster(t *testing.T) [protocol.Groups][]netip.AddrPort {
	t.Helper()
	chosen, err := process.ChoosePorts(3, func(port int) (io.Closer, error) {
		return net.ListenUDP("udp4", &net.UDPAddr{IP: net.IPv4(127, 0, 0, 1), Port: port})
	})
	must(t, err)
	local := func(i int) netip.AddrPort {
		return netip.AddrPortFrom(netip.AddrFrom4([4]byte{127, 0, 0, 1}), uint16(chosen[i]))
	}
	return [protocol.Groups][]netip.AddrPort{proposers: {local(0)}, acceptors: {local(1), local(2)}}
}

// open opens the transport of a process. It is closed at the end
// of the test, or after patience to end a blocked Receive.
func open(t *testing.T, peers [protocol.Groups][]netip.AddrPort, role protocol.Role, id protocol.NodeID) *Transport {
	t.Helper()
	tr, err := Open(Options{Self: peer(role, id), Peers: peers})
	must(t, err)
	timer := time.AfterFunc(patience, func() { tr.Close() })
	t.Cleanup(func() {
		timer.Stop()
		if err := tr.Close(); err != nil {
			t.Error(err)
		}
	})
	return tr
}

// hears fails unless the next datagrams that a process receives are these, as "GROUP TEXT".
func hears(t *testing.T, tr *Transport, want ...string) (last transport.Datagram) {
	t.Helper()
	var got []transport.Datagram
	for len(got) < len(want) {
		var err error
		if got, err = tr.Receive(got); err != nil {
			t.Fatalf("after %d of %d datagrams: %v", len(got), len(want), err)
		}
	}
	for i, d := range got {
		if text := fmt.Sprintf("%s %s", d.Group, d.Data); i >= len(want) || text != want[i] {
			t.Fatalf("datagram %d: got %q, want %q", i, text, want)
		}
	}
	return got[len(got)-1]
}

func datagram(g protocol.Group, text string) transport.Datagram {
	return transport.Datagram{Group: g, Data: []byte(text)}
}

func TestAGroupHearsADatagramOnceAndInOrder(t *testing.T) {
	peers := cluster(t)
	p := open(t, peers, protocol.RoleProposer, 1)
	first, second := open(t, peers, protocol.RoleAcceptor, 1), open(t, peers, protocol.RoleAcceptor, 2)
	var sent []transport.Datagram
	var want []string
	for i := range 100 { // more than a batch
		sent = append(sent, datagram(acceptors, fmt.Sprint(i)))
		want = append(want, fmt.Sprintf("acceptors %d", i))
	}
	only := datagram(acceptors, "only for the second")
	only.Only = peer(protocol.RoleAcceptor, 2)
	p.Send(append(sent, only, datagram(acceptors, ""), datagram(learners, "nobody"), datagram(acceptors, "end")))
	hears(t, first, append(want[:100:100], "acceptors ", "acceptors end")...)
	last := hears(t, second, append(want[:100:100], "acceptors only for the second", "acceptors ", "acceptors end")...)
	if last.From != peers[proposers][0] {
		t.Errorf("the sender is %s, want %s", last.From, peers[proposers][0])
	}
	if s := p.Stats(); s.SentDatagrams != 205 || s.SendFailures != 0 {
		t.Errorf("the sender counts %+v, want 205 datagrams", s)
	}
	if s := first.Stats(); s.ReceivedDatagrams != 102 {
		t.Errorf("the first acceptor counts %+v, want 102 datagrams", s)
	}
}

func TestAClientIsAnsweredOnceItWasHeard(t *testing.T) {
	peers := cluster(t)
	p, client := open(t, peers, protocol.RoleProposer, 1), open(t, peers, protocol.RoleClient, 1)
	if client.Listed() || !p.Listed() {
		t.Errorf("client listed: %v, proposer listed: %v", client.Listed(), p.Listed())
	}
	client.Send([]transport.Datagram{datagram(proposers, "question")})
	question := hears(t, p, "proposers question")
	p.Send([]transport.Datagram{datagram(clients, "too early")})
	p.Heard(peer(protocol.RoleClient, 1), question.From)
	p.Send([]transport.Datagram{datagram(clients, "answer")})
	hears(t, client, "clients answer")
}

func TestADatagramOfAnotherProgramIsPassedOnUnlessItIsEmpty(t *testing.T) {
	peers := cluster(t)
	p := open(t, peers, protocol.RoleProposer, 1)
	conn, err := net.Dial("udp4", peers[proposers][0].String())
	must(t, err)
	defer conn.Close()
	for _, text := range []string{"", "GET /"} {
		_, err := conn.Write([]byte(text))
		must(t, err)
	}
	hears(t, p, "clients GET /")
}

func TestARefusedDatagramIsCountedAndTheRestIsSent(t *testing.T) {
	peers := cluster(t)
	p, a := open(t, peers, protocol.RoleProposer, 1), open(t, peers, protocol.RoleAcceptor, 1)
	huge := transport.Datagram{Group: acceptors, Data: make([]byte, 70_000)}
	p.Send([]transport.Datagram{datagram(acceptors, "a"), huge, datagram(acceptors, "b")})
	hears(t, a, "acceptors a", "acceptors b")
	if s := p.Stats(); s.SendFailures != 2 || s.LastSendError == nil { // once for each acceptor
		t.Errorf("got %+v", s)
	}
}

func TestWhatEndsReceive(t *testing.T) {
	memory.CheckContract(t, func(t *testing.T) (sender, receiver transport.Transport) {
		peers := cluster(t)
		return open(t, peers, protocol.RoleProposer, 1), open(t, peers, protocol.RoleAcceptor, 1)
	})
}

func TestAPortInUseIsNamed(t *testing.T) {
	peers := cluster(t)
	open(t, peers, protocol.RoleProposer, 1)
	second, err := Open(Options{Self: peer(protocol.RoleProposer, 1), Peers: peers})
	if err == nil {
		second.Close()
		t.Fatal("two processes have the same address")
	}
	if !strings.Contains(err.Error(), "another process uses the port") {
		t.Errorf("got %v", err)
	}
}

// In a container, the configured address is often that of the host, which forwards the port.
func TestAnAddressOfAnotherHostIsUsedWithItsPort(t *testing.T) {
	peers := cluster(t)
	own := peers[acceptors][0]
	udp, err := listen(netip.AddrPortFrom(netip.MustParseAddr("192.0.2.1"), own.Port()), own.Addr())
	must(t, err)
	defer udp.Close()
	if got := udp.LocalAddr().(*net.UDPAddr); !got.IP.IsUnspecified() || got.Port != int(own.Port()) {
		t.Errorf("listens on %s, want port %d of all addresses", got, own.Port())
	}
}
