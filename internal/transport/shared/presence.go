package shared

import (
	"slices"
	"time"

	"paxos/internal/transport"
	"paxos/internal/transport/sleep"
	"paxos/protocol"
)

// A sleeping node cannot notice that it is cut off: TCP's keep-alive messages end at a relay, which may
// have stalled. So hosts send each other pings, one for all their nodes. When a host falls silent or
// returns, the nodes that have a member there wake, and the protocol finds out what has changed.

const (
	pingEvery = time.Second
	// absentAfter is the number of missed pings after which a host is absent.
	absentAfter = 4
)

// watchHosts sends pings and counts the missed ones, until the connections are closed.
func (c *Connections) watchHosts() {
	ticker := time.NewTicker(pingEvery)
	defer ticker.Stop()
	// The place of the cluster has the sender.
	ping := sleep.Ping.Encode(protocol.ClusterID(hostID(c.self)))
	for {
		select {
		case <-ticker.C:
		case <-c.ended:
			return
		}
		var pings []transport.Datagram
		for _, host := range c.countSilence() {
			to := protocol.Peer{Role: protocol.RoleServer, ID: host}
			pings = append(pings, transport.Datagram{Group: protocol.GroupAcceptors, Only: to, Data: ping})
		}
		c.stream.Send(pings)
	}
}

// countSilence counts one more interval for each other host, and returns these hosts.
func (c *Connections) countSilence() (hosts []protocol.NodeID) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for host, silent := range c.silent {
		c.setSilence(host, min(silent+1, absentAfter+1))
		hosts = append(hosts, host)
	}
	return hosts
}

// setSilence records for how many intervals a host has been silent. The caller holds mu.
func (c *Connections) setSilence(host protocol.NodeID, intervals int) {
	before, needed := c.silent[host]
	if !needed {
		return
	}
	c.silent[host] = intervals
	if absent := intervals > absentAfter; absent != (before > absentAfter) {
		if absent {
			c.absent.Store(host, true)
		} else {
			c.absent.Delete(host)
		}
		for _, t := range c.nodes {
			t.wakeFor(host)
		}
	}
}

// keepHosts limits the hosts that are watched to the given ones. The caller holds mu.
func (c *Connections) keepHosts(addresses map[protocol.NodeID]string) {
	for host := range c.silent {
		if _, needed := addresses[host]; !needed {
			delete(c.silent, host)
			c.absent.Delete(host)
		}
	}
	for host, address := range addresses {
		if _, known := c.silent[host]; !known && address != c.self {
			c.silent[host] = 0
		}
	}
}

// wakeFor ends the sleep if the cluster has a member on a host.
func (t *Transport) wakeFor(host protocol.NodeID) {
	if !slices.ContainsFunc(*t.members.Load(), func(m member) bool { return m.host == host }) {
		return
	}
	t.mu.Lock()
	slept := t.sleep.Wake(time.Since(t.began))
	t.mu.Unlock()
	if slept {
		t.signal(sleep.Awake) // the others must not miss the leader's heartbeats, nor the leader their answers
	}
}

// Absent reports whether the host of a member has been silent for some seconds. The cluster
// may sleep without that member, because the host's return wakes it.
func (t *Transport) Absent(id protocol.NodeID) bool {
	_, absent := t.shared.absent.Load(t.hostOf(id))
	return absent
}

// Asleep reports whether the node sleeps.
func (t *Transport) Asleep() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.sleep.Asleep()
}
