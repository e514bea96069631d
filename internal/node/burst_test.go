//go:build !race

package node

import (
	"testing"
	"time"

	"paxos/protocol"
)

const (
	burstHop    = 100 * time.Microsecond // time of a datagram
	burstWrites = 20                     // enough to begin a burst
	burstPause  = time.Millisecond       // ends a burst
)

// burstCluster is a cluster of nearby servers that counts their messages.
type burstCluster struct {
	*manualCluster
	leader, follower *manualHost
	votes            int // Accepted that crossed the network, once for each receiver
	heartbeats       int
}

// newBurst returns a cluster whose leader is in a burst of writes.
func newBurst(t *testing.T, servers int) *burstCluster {
	c := &burstCluster{manualCluster: newManualCluster(t, 1, servers)}
	c.ordered = true
	c.far = burstHop
	for id := range protocol.NodeID(servers) {
		c.host(protocol.RoleServer, id+1).startWith(func(o *Options, e *Env) {
			o.HandOver = true
			e.Watch.Sent = func(s protocol.Send) { c.count(o.Self, s) }
		})
	}
	c.pass(2 * time.Second)
	c.leader, c.follower = leaders(c.hosts)
	c.write(c.follower, 1) // opens its session
	c.write(c.leader, burstWrites)
	return c
}

func (c *burstCluster) count(from protocol.Peer, s protocol.Send) {
	switch s.Msg.(type) {
	case *protocol.Heartbeat:
		c.heartbeats++
	case *protocol.Accepted:
		if s.Only == (protocol.Peer{}) {
			c.votes += c.voters - 1
		} else if s.Only != from {
			c.votes++
		}
	}
}

// write appends n values, one at a time.
func (c *burstCluster) write(at *manualHost, n int) {
	for range n {
		must(c.t, c.await(at.process.Append(payloads("v"))))
	}
}

// votesPerWrite returns the mean over some calls of write. It is rounded, because the votes of a minority come late.
func (c *burstCluster) votesPerWrite(write func()) int {
	const writes = 100
	c.votes = 0
	for range writes {
		write()
	}
	return (c.votes + writes/2) / writes
}

// lag returns how long the follower takes to apply what the leader has applied.
func (c *burstCluster) lag() time.Duration {
	began := c.now
	applied := c.leader.process.Applied()
	c.until("the follower has applied it", func() bool { return c.follower.process.Applied() >= applied })
	return c.now.Sub(began)
}

func TestInABurstOnlyTheLeaderGetsVotes(t *testing.T) {
	for _, servers := range []int{2, 3, 5} {
		c := newBurst(t, servers)
		c.heartbeats = 0
		if votes := c.votesPerWrite(func() { c.write(c.leader, 1) }); votes != servers-1 || c.heartbeats > 2 {
			t.Errorf("%d servers: %d votes for each write, and %d heartbeats in all", servers, votes, c.heartbeats)
		}
	}
}

func TestOutsideABurstAllServersGetVotes(t *testing.T) {
	for name, write := range map[string]func(*burstCluster){
		"at a follower": func(c *burstCluster) { c.write(c.follower, 1) },
		"with pauses": func(c *burstCluster) {
			c.pass(burstPause)
			c.write(c.leader, 1)
		},
		"with distance": func(c *burstCluster) {
			c.far = 2 * time.Millisecond
			c.write(c.leader, 1)
		},
		"beside reads at a follower": func(c *burstCluster) {
			c.follower.process.Read()
			c.write(c.leader, 1)
		},
	} {
		c := newBurst(t, 3)
		if votes := c.votesPerWrite(func() { write(c) }); votes != 6 {
			t.Errorf("%s: %d votes for each write, want 6", name, votes)
		}
	}
}

func TestOneHeartbeatReportsTheEndOfABurst(t *testing.T) {
	c := newBurst(t, 3)
	c.heartbeats = 0
	if lag := c.lag(); lag > burstPause+burstHop || c.heartbeats != 1 {
		t.Errorf("the follower is %v behind, after %d heartbeats", lag, c.heartbeats)
	}
}

func TestASecondValueInFlightEndsABurst(t *testing.T) {
	c := newBurst(t, 3)
	c.leader.process.Append(payloads("v"))
	must(t, c.leader.process.Turn())
	c.write(c.leader, 1)
	if lag := c.lag(); lag >= burstPause {
		t.Errorf("the follower is %v behind", lag)
	}
}

func TestAFollowerDoesNotWaitForTheEndOfABurst(t *testing.T) {
	for name, begin := range map[string]func(*Process) *Call{
		"read":  (*Process).Read,
		"write": func(p *Process) *Call { return p.Append(payloads("f")) },
	} {
		c := newBurst(t, 5)
		inFlight := c.leader.process.Append(payloads("v"))
		call := begin(c.follower.process)
		must(t, c.await(inFlight))
		if lag := c.lag(); lag > burstHop {
			t.Errorf("%s: the follower is %v behind", name, lag)
		}
		must(t, c.await(call))
	}
}

func TestTheEndOfABurstSurvivesItsLeader(t *testing.T) {
	c := newBurst(t, 3)
	if c.follower.process.Applied() == c.leader.process.Applied() {
		t.Fatal("the follower knows the last decision")
	}
	want := len(c.leader.entries())
	c.leader.crash()
	if got := len(c.follower.caughtUp()); got != want {
		t.Errorf("%d of %d acknowledged values are left", got, want)
	}
}

func TestALeaderReportsTheEndOfABurstBeforeItStops(t *testing.T) {
	c := newBurst(t, 2) // the follower cannot recover the decision alone
	want := c.leader.process.Applied()
	must(t, c.leader.process.Stop())
	c.leader.process = nil
	c.until("the follower has applied the last value", func() bool { return c.follower.process.Applied() >= want })
}
