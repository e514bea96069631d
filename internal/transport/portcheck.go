package transport

import (
	"errors"
	"math"
	"net"
	"net/netip"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/hashicorp/go-hclog"

	"paxos/protocol"
)

// maxProbes limits the probes after a leader's last heartbeat (rule 8). With
// the default timing, they last as long as the longest election timeout.
const maxProbes = 16

const never = protocol.Time(math.MaxInt64)

// PortChecker checks the port of the leader with the highest ballot. It is
// not safe for concurrent use. A nil PortChecker does nothing.
type PortChecker struct {
	interval time.Duration // between two heartbeats
	wake     func()
	log      hclog.Logger

	ballot  protocol.Ballot
	port    *port         // nil: the ballot is not checked
	lateAt  protocol.Time // from when its next heartbeat is late
	probeAt protocol.Time
	probes  int // since its last heartbeat
}

// NewPortChecker returns a PortChecker for a leader that sends a heartbeat at each interval.
// wake is called from another goroutine when Check must be called.
func NewPortChecker(interval time.Duration, wake func(), log hclog.Logger) *PortChecker {
	return &PortChecker{interval: interval, wake: wake, log: log}
}

// Heard records a valid heartbeat and its source address.
func (c *PortChecker) Heard(now protocol.Time, b protocol.Ballot, from netip.AddrPort) {
	switch {
	case b.Less(c.ballot):
	case b != c.ballot:
		c.Close()
		c.ballot = b
		c.lateAt, c.probes = never, maxProbes // until the first probe has had time to fail
		var err error
		if c.port, err = dial(from, c.wake); err != nil {
			c.giveUp(err)
		}
	case c.port == nil:
	case c.port.failure() != nil:
		c.giveUp(c.port.failure())
	default:
		c.lateAt = now.Add(c.interval + c.interval/5)
		c.probeAt, c.probes = c.lateAt, 0
	}
}

// giveUp leaves the current ballot to the election timeout.
func (c *PortChecker) giveUp(cause error) {
	c.log.Info("cannot check the leader's port", "ballot", c.ballot.String(), "error", cause)
	c.Close()
}

// Deadline returns when Check must be called next, or 0 if there is no such time.
func (c *PortChecker) Deadline() protocol.Time {
	if c == nil || c.port == nil || c.probes == maxProbes {
		return 0
	}
	return c.probeAt
}

// Check sends a probe if one is due. It returns the leader, once, if
// its heartbeat is late and its port is closed.
func (c *PortChecker) Check(now protocol.Time) (leader protocol.NodeID, closed bool) {
	if c == nil || c.port == nil || now < c.lateAt {
		return 0, false
	}
	if at := c.Deadline(); at != 0 && at <= now {
		c.probeAt, c.probes = now.Add(c.interval), c.probes+1
		c.port.probe()
	}
	if !errors.Is(c.port.failure(), syscall.ECONNREFUSED) {
		return 0, false
	}
	c.log.Info("leader's port is closed", "ballot", c.ballot.String())
	c.Close()
	return c.ballot.Proposer, true
}

// Close ends the check of the current ballot, and releases its socket.
func (c *PortChecker) Close() {
	if c != nil && c.port != nil {
		_ = c.port.conn.Close() // there is no data to lose
		c.port = nil
	}
}

// port is a connected UDP socket. The kernel reports ICMP errors only to such sockets.
type port struct {
	conn   *net.UDPConn
	failed atomic.Pointer[error]
}

// dial connects to an address, and sends the first probe. It calls wake when a probe fails.
func dial(to netip.AddrPort, wake func()) (*port, error) {
	if ip := to.Addr().Unmap(); !ip.IsLoopback() && !ip.IsGlobalUnicast() && !ip.IsLinkLocalUnicast() {
		return nil, errors.New("its heartbeat has no source address")
	}
	conn, err := net.DialUDP("udp4", nil, net.UDPAddrFromAddrPort(to))
	if err != nil {
		return nil, err
	}
	p := &port{conn: conn}
	p.probe()
	go func() {
		_, err := conn.Read(make([]byte, 1)) // a leader sends nothing here, so it ends with an error
		if p.note(err) {
			wake()
		}
	}()
	return p, nil
}

// probe sends an empty datagram. The failure of an earlier
// one is returned by the next call, which may be this write.
func (p *port) probe() {
	_, err := p.conn.Write(nil)
	p.note(err)
}

// note records the failure of a probe, and reports whether err is one.
func (p *port) note(err error) bool {
	failed := err != nil && !errors.Is(err, net.ErrClosed)
	if failed {
		p.failed.Store(&err)
	}
	return failed
}

// failure returns the latest failure of a probe, or nil.
func (p *port) failure() error {
	if err := p.failed.Load(); err != nil {
		return *err
	}
	return nil
}
