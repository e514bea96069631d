//go:build unix

package multicast

import (
	"net"
	"slices"
	"testing"

	"golang.org/x/net/ipv4"

	"paxos/internal/lab/testutil/ensure"
	"paxos/internal/transport"
)

func TestARefusedDatagramIsLostAndNoDataIsKept(t *testing.T) {
	conn, err := net.ListenUDP("udp4", &net.UDPAddr{IP: net.IPv4(127, 0, 0, 1)})
	ensure.NoError(t, err)
	defer conn.Close()
	lost := 0
	s := Sender{Conn: ipv4.NewPacketConn(conn), Counters: new(transport.Counters), Lost: func(net.Addr) { lost++ }}
	for _, size := range []int{3, 70_000, 4} {
		s.Add(conn.LocalAddr(), []byte("header"), make([]byte, size))
	}
	s.Flush()
	if got := s.Counters.Snapshot(); got.SentDatagrams != 2 || got.SentBytes != 7 || got.SendFailures != 1 || lost != 1 {
		t.Errorf("%+v, and %d calls of Lost", got, lost)
	}
	for _, m := range s.batch {
		if slices.ContainsFunc(m.Buffers, func(part []byte) bool { return part != nil }) {
			t.Fatal("the sender still refers to the caller's data")
		}
	}
}
