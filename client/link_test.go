package client

import (
	"testing"
	"time"

	"paxos/protocol"
)

// inFlightOn returns the bytes that a busy client has in flight after a second on a link that carries perMilli commands of 1 kB in a millisecond.
func inFlightOn(t *testing.T, perMilli int) int {
	c, command := open(t, Config{}), make([]byte, 1000)
	for now := at(10); now < at(1000); now = now.Add(time.Millisecond) {
		ack(c, now, min(c.Acked()+protocol.Seq(perMilli), c.sent()))
		for c.Offer(command) {
		}
		flush(c, now)
	}
	return c.Outstanding() * len(command)
}

func TestTheWindowFollowsTheLink(t *testing.T) {
	if bytes := inFlightOn(t, 1); bytes > leastWindow {
		t.Errorf("%d bytes wait for a link of 1 MB/s", bytes)
	}
	if bytes := inFlightOn(t, 100); bytes < 1e6 {
		t.Errorf("only %d bytes are in flight on a link of 100 MB/s", bytes)
	}
}
