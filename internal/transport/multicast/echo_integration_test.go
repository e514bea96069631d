//go:build integration

package multicast

import (
	"fmt"
	"net"
	"runtime"
	"testing"

	"golang.org/x/net/ipv4"

	"paxos/internal/lab/testutil/needs"
	"paxos/internal/transport"
)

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
