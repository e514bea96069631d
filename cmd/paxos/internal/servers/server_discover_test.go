package servers

import (
	"context"
	"net"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"

	"paxos/internal/server"
	"paxos/internal/sys/config"
	"paxos/internal/sys/platform"
)

func TestAServerListensOnItsIPAddressOrEverywhere(t *testing.T) {
	for host, want := range map[string]string{"127.0.0.1": "127.0.0.1:7", "::1": "[::1]:7", "localhost": "localhost:7", "n1.example.org": ":7"} {
		if got := bindAddress(config.Server{Host: host, Port: 7}, ""); got != want {
			t.Errorf("%s: listens on %s, want %s", host, got, want)
		}
	}
}

func TestDiscoveryTakesTheFirstLineThatLeadsHere(t *testing.T) {
	addresses := freeAddresses(t, 3)
	taken, err := net.Listen("tcp", addresses[0])
	ok(t, err)
	defer taken.Close()
	all, err := config.ParseServers("s", strings.NewReader(strings.Join(addresses, "\n")), 1)
	ok(t, err)
	d := newLineFinder(platform.OS{}, all, "", security{}, hclog.NewNullLogger())
	self, l, err := d.run(t.Context())
	ok(t, err)
	defer l.Close()
	if self.ID != 2 || l.Addr().String() != addresses[1] {
		t.Errorf("it is server %s at %s, want server 2 at %s", self.ID, l.Addr(), addresses[1])
	}
	third, err := net.Listen("tcp", addresses[2])
	if err != nil {
		t.Fatalf("it still listens at another server's address: %v", err)
	}
	third.Close()
	go func() {
		c, err := net.Dial("tcp", addresses[1])
		if err == nil {
			c.Close()
		}
	}()
	c, err := l.Accept() // the listener works
	ok(t, err)
	c.Close()
}

func TestDiscoveryIsNotDeceivedByAnotherServer(t *testing.T) {
	const ours, theirs = "127.0.0.3", "127.0.0.2"
	other, err := net.Listen("tcp", theirs+":0")
	ok(t, err)
	defer other.Close()
	go func() { _ = http.Serve(other, server.Starting(server.NewServerID())) }()
	port := other.Addr().(*net.TCPAddr).Port
	all := config.Servers{{ID: 1, Host: theirs, Port: uint16(port)}, {ID: 2, Host: ours, Port: uint16(port)}}
	self, l, err := newLineFinder(platform.OS{}, all, all[1].Address(), security{}, hclog.NewNullLogger()).run(t.Context())
	ok(t, err)
	l.Close()
	if self.ID != 2 {
		t.Errorf("it considers itself server %s, but is server 2", self.ID)
	}
}

func TestDiscoveryGivesUpAndReportsWhatItTried(t *testing.T) {
	address := freeAddress(t)
	taken, err := net.Listen("tcp", address)
	ok(t, err)
	defer taken.Close()
	all, err := config.ParseServers("s", strings.NewReader(address), 1)
	ok(t, err)
	ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
	defer cancel()
	_, _, err = newLineFinder(platform.OS{}, all, "", security{}, hclog.NewNullLogger()).run(ctx)
	if err == nil || !strings.Contains(err.Error(), "--node") || !strings.Contains(err.Error(), "address already in use") {
		t.Errorf("error %v; want a remedy, and what was tried", err)
	}
}
