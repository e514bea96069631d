//go:build unix

package transport

import (
	"bytes"
	"net"
	"net/netip"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"

	"paxos/internal/lab/testutil/ensure"
	"paxos/protocol"
)

const (
	ms       = protocol.Time(time.Millisecond)
	patience = time.Minute
)

var first, second = protocol.Ballot{Round: 1, Proposer: 7}, protocol.Ballot{Round: 2, Proposer: 8}

// follower is a Checker for heartbeats at intervals of 50 ms.
type follower struct {
	*PortChecker
	t     *testing.T
	woken chan struct{}
	log   bytes.Buffer
}

func newFollower(t *testing.T) *follower {
	f := &follower{t: t, woken: make(chan struct{}, 8)}
	f.PortChecker = NewPortChecker(50*time.Millisecond, func() { f.woken <- struct{}{} }, hclog.New(&hclog.LoggerOptions{Output: &f.log}))
	t.Cleanup(f.Close)
	return f
}

// follows passes the first two heartbeats of a ballot, the second at the given time.
func (f *follower) follows(now protocol.Time, b protocol.Ballot, l leader) {
	f.t.Helper()
	f.Heard(now-1, b, l.at)
	l.isProbed(1)
	f.Heard(now, b, l.at)
}

func (f *follower) waitForRefusal() {
	f.t.Helper()
	select {
	case <-f.woken:
	case <-time.After(patience):
		f.t.Fatal("no probe was refused")
	}
}

func (f *follower) reportsNothing(now protocol.Time) {
	f.t.Helper()
	if id, closed := f.Check(now); closed {
		f.t.Fatalf("at %v, the port of %v is reported as closed", now.Sub(0), id)
	}
}

// leader is the socket of a leader.
type leader struct {
	*net.UDPConn
	t  *testing.T
	at netip.AddrPort
}

func newLeader(t *testing.T) leader {
	conn, err := net.ListenUDP("udp4", &net.UDPAddr{IP: net.IPv4(127, 0, 0, 1)})
	ensure.NoError(t, err)
	t.Cleanup(func() { conn.Close() })
	return leader{conn, t, conn.LocalAddr().(*net.UDPAddr).AddrPort()}
}

// isProbed fails unless exactly n probes have arrived since the last call.
func (l leader) isProbed(n int) {
	l.t.Helper()
	ensure.NoError(l.t, l.SetReadDeadline(time.Now().Add(patience)))
	for i := range n + 1 {
		want := 0
		if i == n { // a datagram of one byte marks the end
			want = 1
			_, err := l.WriteToUDPAddrPort([]byte{0}, l.at)
			ensure.NoError(l.t, err)
		}
		if size, err := l.Read(make([]byte, 2)); size != want || err != nil {
			l.t.Fatalf("want %d probes: datagram %d has %d bytes: %v", n, i+1, size, err)
		}
	}
}

func TestAClosedPortIsReportedOnceWhenAHeartbeatIsLate(t *testing.T) {
	f, l := newFollower(t), newLeader(t)
	f.follows(100*ms, first, l)
	l.Close()
	if f.Deadline() != 160*ms {
		t.Fatalf("the next probe is due at %v", f.Deadline().Sub(0))
	}
	id, closed := f.Check(160 * ms)
	if !closed { // the answer is rarely that fast
		f.waitForRefusal()
		id, closed = f.Check(161 * ms)
	}
	if !closed || id != first.Proposer {
		t.Fatalf("got %v, %v", id, closed)
	}
	if f.reportsNothing(300 * ms); f.Deadline() != 0 {
		t.Error("the check continues")
	}
}

func TestHeartbeatsInTimeCauseNoProbes(t *testing.T) {
	f, l := newFollower(t), newLeader(t)
	for now := ms; now < 1000*ms; now += 55 * ms {
		f.Heard(now, first, l.at)
		f.reportsNothing(now + 54*ms)
	}
	l.isProbed(1)
}

func TestAPausedLeaderIsProbedALimitedNumberOfTimesAndNotReported(t *testing.T) {
	f, l := newFollower(t), newLeader(t)
	f.follows(ms, first, l)
	for _, pause := range []protocol.Time{2 * ms, 5000 * ms} {
		f.Heard(pause, first, l.at)
		for now := pause; now < pause+4000*ms; now += ms {
			if f.reportsNothing(now); now == pause+200*ms {
				l.isProbed(3)
			}
		}
		if l.isProbed(maxProbes - 3); f.Deadline() != 0 {
			t.Error("the probes continue")
		}
	}
}

// To the follower, a port behind a firewall that rejects UDP is a closed port that sends heartbeats.
func TestARefusalBeforeAHeartbeatEndsTheCheckOfThatBallot(t *testing.T) {
	f, hidden, next := newFollower(t), newLeader(t), newLeader(t)
	hidden.Close()
	f.Heard(ms, first, hidden.at)
	f.waitForRefusal()
	f.reportsNothing(200 * ms)
	f.Heard(201*ms, first, hidden.at)
	f.Heard(251*ms, first, hidden.at)
	f.reportsNothing(500 * ms)
	if f.Deadline() != 0 || strings.Count(f.log.String(), "cannot check") != 1 {
		t.Errorf("next probe at %v, log %q", f.Deadline().Sub(0), &f.log)
	}
	f.Heard(600*ms, second, next.at)
	next.isProbed(1)
}

// A host that is down, and many firewalls, cause this error.
func TestAnUnreachableHostIsNotAClosedPort(t *testing.T) {
	f, l := newFollower(t), newLeader(t)
	f.follows(ms, first, l)
	f.port.note(syscall.EHOSTUNREACH)
	f.reportsNothing(100 * ms)
	if f.Heard(101*ms, first, l.at); !strings.Contains(f.log.String(), syscall.EHOSTUNREACH.Error()) {
		t.Errorf("log %q", &f.log)
	}
}

func TestOnlyTheHighestBallotIsChecked(t *testing.T) {
	f, deposed, l := newFollower(t), newLeader(t), newLeader(t)
	f.follows(ms, first, deposed)
	old := f.port.conn
	f.follows(10*ms, second, l)
	f.Heard(50*ms, first, deposed.at)
	f.reportsNothing(70 * ms)
	deposed.isProbed(0)
	l.isProbed(1)
	if old.Close() == nil {
		t.Error("the socket of the first ballot was left open")
	}
}

func TestAHeartbeatWithoutASourceAddressIsNotProbed(t *testing.T) {
	l := newLeader(t)
	for _, from := range []netip.AddrPort{{}, netip.AddrPortFrom(netip.IPv4Unspecified(), l.at.Port())} {
		f := newFollower(t)
		f.Heard(ms, first, from)
		f.Heard(2*ms, first, from)
		if f.reportsNothing(100 * ms); f.Deadline() != 0 {
			t.Errorf("%v is checked", from)
		}
	}
	l.isProbed(0)
}
