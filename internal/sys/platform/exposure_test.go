package platform

import (
	"errors"
	"net"
	"testing"
)

func TestOnlyLoopbackNeedsNoSecret(t *testing.T) {
	for address, loopback := range map[string]bool{
		"127.0.0.1:5000": true, "127.9.9.9:0": true, "[::1]:5000": true, "[::ffff:127.0.0.1]:5000": true, "localhost:5000": true, "LOCALHOST:1": true,
		":5000": false, "0.0.0.0:5000": false, "[::]:5000": false, "10.0.0.1:5000": false, "[fe80::1%lo]:5000": false,
		"n1:5000": false, "localhost.example.org:5000": false, "127.0.0.1.example.org:5000": false, "pipe": false, "": false,
	} {
		if err := (Protection{}).CheckAddress(address); errors.Is(err, ErrExposed) == loopback {
			t.Errorf("%q without a secret: %v", address, err)
		}
		for _, p := range []Protection{{Secret: true}, {Insecure: true}} {
			if err := p.CheckAddress(address); err != nil {
				t.Errorf("%q with %+v: %v", address, p, err)
			}
		}
	}
}

func TestAListenerIsJudgedByItsAddress(t *testing.T) {
	for bound, local := range map[net.Addr]bool{
		&net.UnixAddr{Net: "unix", Name: "/run/peers"}:  true,
		&net.TCPAddr{IP: net.IPv6loopback, Port: 5000}:  true,
		&net.TCPAddr{IP: net.IPv6unspecified, Port: 80}: false,
	} {
		if err := (Protection{}).CheckListener(bound); errors.Is(err, ErrExposed) == local {
			t.Errorf("%s: %v", bound, err)
		}
	}
}

func TestOnlyTheLoopbackInterfaceNeedsNoSecret(t *testing.T) {
	all, err := net.Interfaces()
	if err != nil {
		t.Fatal(err)
	}
	for _, i := range append(all, net.Interface{Name: "absent0"}) {
		if err := (Protection{}).CheckInterface(i.Name); errors.Is(err, ErrExposed) == (i.Flags&net.FlagLoopback != 0) {
			t.Errorf("%s: %v", i.Name, err)
		}
	}
}
