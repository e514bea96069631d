package client

import (
	"encoding/binary"

	"paxos/internal/base/rtt"
	"paxos/protocol"
)

// A client that sends datagrams again also probes its way to the leader, which returns a Ping at once.
// If that meets a queue, the client halves what it has in flight, including the copies.

// sendProbe sends a probe behind the datagrams in out.
func (c *Client) sendProbe(now protocol.Time, out *protocol.Output) {
	c.unanswered++
	c.probe = protocol.Ping{Token: binary.LittleEndian.Uint64(c.cfg.Nonce[:]), At: now}
	out.Send(protocol.GroupProposers, &c.probe)
}

// onEcho handles the leader's answer to the probe of any client.
func (c *Client) onEcho(now protocol.Time, m *protocol.Ping) {
	if !m.Answer || m.Token != c.probe.Token || m.At > c.probe.At {
		return
	}
	if c.unanswered--; m.At == c.probe.At && c.unanswered != 0 {
		c.unanswered = 0
		c.timer.Missed()
	}
	// A probe from before the last reduction cannot show its effect.
	if c.timer.Probed(max(now.Sub(m.At), m.Onward)) && m.At >= c.halvedAt {
		c.halvedAt = now
		c.congestion = max(min(c.congestion, c.block.used())/2, rtt.LeastWindow)
	}
}

// delivered widens the window after bytes were acknowledged: by a little in each round trip, and faster without a congestion.
func (c *Client) delivered(bytes int) {
	if c.timer.Congested() {
		bytes = max(int(int64(bytes)*rtt.CongestedStep/int64(c.congestion)), 1)
	}
	c.congestion = min(c.congestion+bytes, c.cfg.WindowBytes)
}

// repeatable returns how many of the runs in flight fit the window, and so may be sent again.
func (c *Client) repeatable() (n int) {
	for bytes := 0; n < c.runs.inFlight() && (bytes < c.congestion || c.runs.at(n).continuesBatch()); n++ {
		bytes += c.runs.at(n).end - c.runs.at(n).start
	}
	return n
}

// runBytes returns the size up to which commands share a Submit.
func (c *Client) runBytes() int { return c.timer.MessageBytes(4*c.congestion, c.cfg.SubmitBytes) }
