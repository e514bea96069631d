package multicast

import (
	"fmt"
	"math"
	"net"
	"runtime"
	"testing"

	"golang.org/x/net/ipv4"

	"paxos/internal/testutil/needs"
	"paxos/protocol"
	"paxos/transport"
)

func TestOnlyOthersHearASender(t *testing.T) {
	if err := onlyOthersHear("lo"); err != nil {
		t.Error(err)
	}
}

// onlyOthersHear sends from one of three transports on an interface to the groups of all.
// If a transport receives the second one's datagram first, it has not received its own.
func onlyOthersHear(interfaceName string, meanwhile ...string) error {
	var members [3]*Transport
	o := onLoopback(groups(), learners, acceptors)
	o.Interface = interfaceName
	for i := range members {
		m, err := openBounded(o)
		if err != nil {
			return err
		}
		defer m.Close()
		members[i] = m
	}
	if err := run(meanwhile...); err != nil {
		return err
	}
	return secondIsHeard(members)
}

// secondIsHeard tests one group after the other, because datagrams are ordered only within a group.
func secondIsHeard(members [3]*Transport) error {
	for _, g := range []protocol.Group{learners, acceptors} {
		own, others := numbered(g, 100), []transport.Datagram{{Group: g, Data: []byte("of the second")}}
		members[0].Send(own)
		members[1].Send(others)
		for i, want := range [][]transport.Datagram{others, own, append(own[:100:100], others...)} {
			if err := hears(members[i], want); err != nil {
				return fmt.Errorf("member %d: %w", i, err)
			}
		}
	}
	for i, m := range members {
		if s := m.Stats(); s.Overflowed != 0 || s.SendFailures != 0 {
			return fmt.Errorf("member %d: echoes are counted as lost: %+v", i, s)
		}
	}
	return nil
}

func TestOnlyOthersHearASenderWhateverTheAddresses(t *testing.T) {
	for name, c := range map[string]struct {
		interfaceName string
		before, after []string
	}{
		"plain lo":            {"lo", nil, nil},
		"lo routed":           {"lo", []string{"ip link set lo multicast on", "ip route add 224.0.0.0/4 dev lo"}, nil},
		"lo with two more":    {"lo", []string{"ip addr add 10.9.8.1/24 dev lo", "ip addr add 10.9.9.1/24 dev lo"}, nil},
		"lo beside another":   {"lo", []string{"ip addr add 10.9.9.1/24 dev d0"}, nil},
		"none":                {"d0", nil, nil},
		"only another's":      {"d0", []string{"ip addr add 10.9.9.1/24 dev lo"}, nil},
		"one":                 {"d0", []string{"ip addr add 10.9.9.1/24 dev d0"}, nil},
		"several":             {"d0", []string{"ip addr add 10.9.8.1/24 dev d0", "ip addr add 10.9.9.1/24 dev d0", "ip addr add 10.9.9.2/24 dev d0"}, nil},
		"added while open":    {"d0", nil, []string{"ip addr add 10.9.9.1/24 dev d0"}},
		"replaced while open": {"d0", []string{"ip addr add 10.9.9.1/24 dev d0"}, []string{"ip addr flush dev d0", "ip addr add 10.9.8.1/24 dev d0"}},
	} {
		t.Run(name, func(t *testing.T) {
			inNamespace(t, func() error {
				if err := run(append(veth[:len(veth):len(veth)], c.before...)...); err != nil {
					return err
				}
				return onlyOthersHear(c.interfaceName, c.after...)
			})
		})
	}
}

// veth creates two interfaces that are connected to each other.
var veth = []string{
	"ip link set lo up",
	"ip link add d0 type veth peer name d1",
	"ip link set d0 up",
	"ip link set d1 up",
}

func TestAnotherHostThatUsesTheSamePortIsHeard(t *testing.T) {
	inNamespace(t, func() error {
		if err := run(append(veth[:len(veth):len(veth)], "ip addr add 10.9.9.1/24 dev d0")...); err != nil {
			return err
		}
		o := onLoopback(groups(), learners)
		o.Interface = "d0"
		m, err := openBounded(o)
		if err != nil {
			return err
		}
		defer m.Close()
		port := m.udp.LocalAddr().(*net.UDPAddr).Port
		if err := sendFromAnotherHost(port, net.UDPAddrFromAddrPort(o.Groups[learners])); err != nil {
			return err
		}
		got, err := m.Receive(nil)
		if err == nil {
			err = same(got, []transport.Datagram{{Group: learners, Data: []byte("from afar")}})
		}
		if want := fmt.Sprint("10.9.9.2:", port); err == nil && got[0].From.String() != want {
			err = fmt.Errorf("it is from %s, want %s", got[0].From, want)
		}
		return err
	})
}

// sendFromAnotherHost moves d1 into a separate network namespace, and sends from there.
func sendFromAnotherHost(port int, to net.Addr) error {
	thread, moved, done := make(chan int, 1), make(chan struct{}), make(chan error, 1)
	go func() {
		runtime.LockOSThread() // and never unlock: the namespace ends with the thread
		id, err := needs.NewNetwork()
		if err != nil {
			done <- err
			return
		}
		thread <- id
		<-moved
		done <- sendThrough("d1", "10.9.9.2", port, to)
	}()
	select {
	case err := <-done:
		return err
	case id := <-thread:
		err := run(fmt.Sprintf("ip link set d1 netns %d", id))
		close(moved)
		if err != nil {
			return err
		}
		return <-done
	}
}

func sendThrough(interfaceName, address string, port int, to net.Addr) error {
	if err := run("ip addr add "+address+"/24 dev "+interfaceName, "ip link set "+interfaceName+" up"); err != nil {
		return err
	}
	ifi, err := net.InterfaceByName(interfaceName)
	if err != nil {
		return err
	}
	udp, err := net.ListenUDP("udp4", &net.UDPAddr{Port: port})
	if err != nil {
		return err
	}
	defer udp.Close()
	if err := ipv4.NewPacketConn(udp).SetMulticastInterface(ifi); err != nil {
		return err
	}
	_, err = udp.WriteTo([]byte("from afar"), to)
	return err
}

func TestOverflowsAreDistinguishedFromEchoes(t *testing.T) {
	needs.Linux(t, "it counts what a socket drops")
	from, m := pair(t, onLoopback(groups(), learners))
	m.Send(numbered(learners, 300))
	m.Send([]transport.Datagram{{Group: learners, Data: make([]byte, 70_000)}}) // refused, so there is no echo
	sent := numbered(learners, 2*m.ReceiveBuffer()/Charge(20))
	from.Send(sent)
	got := receive(t, m, len(sent))
	if lost := int(m.Stats().Overflowed); lost == 0 || lost+len(got) != len(sent) {
		t.Errorf("sent %d, received %d, overflowed %d", len(sent), len(got), lost)
	}
}

func TestOverflowsGrowAcrossTheKernelsCounter(t *testing.T) {
	for _, c := range []struct {
		seen   uint64
		drops  uint32
		echoes uint64
		want   uint64
	}{
		{0, 0, 0, 0},
		{0, 105, 100, 5},
		{5, 105, 100, 5},
		{5, 105, 164, 5}, // echoes in flight
		{5, 170, 164, 6},
		{5, 4, math.MaxUint32, 5}, // all of them echoes; the counter has wrapped
		{5, 7, math.MaxUint32, 8}, // and three overflows
		{5, 8, 1<<40 + 1, 7},      // the counter has wrapped many times
		{math.MaxUint32, 100, 100, math.MaxUint32 + 1}, // the overflows exceed 32 bits
	} {
		if got := overflowsNow(c.seen, c.drops, c.echoes); got != c.want {
			t.Errorf("seen %d, then %d drops, %d echoes: got %d, want %d", c.seen, c.drops, c.echoes, got, c.want)
		}
	}
}
