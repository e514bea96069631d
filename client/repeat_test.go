package client

import (
	"strings"
	"testing"
	"time"

	"paxos/protocol"
)

// streaming returns a client that sent 20 runs of 8 KiB at 10 ms, of which the first was acknowledged at 11 ms.
func streaming(t *testing.T, reliable bool) *Client {
	c := open(t, Config{Reliable: reliable})
	c.path.Sample(1<<20, 1<<20, time.Millisecond) // a fast link
	for range 20 {
		offer(t, c, strings.Repeat("x", 8000))
	}
	flush(c, at(10))
	ack(c, at(11), 1)
	return c
}

func wantDue(t *testing.T, c *Client, want protocol.Time) {
	t.Helper()
	if due, _ := c.Deadline(); due != want {
		t.Fatalf("a retransmission is due at %v, want %v", due.Sub(0), want.Sub(0))
	}
}

func TestRunsThatMayBeQueuedAreNotRepeatedWhileOthersArrive(t *testing.T) {
	wantDue(t, streaming(t, false), at(10+8))
	c := streaming(t, true)
	wantDue(t, c, at(11+8+250))
	ack(c, at(12), 19)
	if due, _ := c.Deadline(); due < at(12+8+30) || due > at(12+8+32) {
		t.Errorf("the last 8 KiB are due at %v", due.Sub(0))
	}
}

func TestANewLeaderGetsQueuedRunsAtOnce(t *testing.T) {
	c := streaming(t, true)
	c.NewLeader(at(20))
	wantDue(t, c, at(20))
	ack(c, at(21), 2) // decided by the old one
	if due, _ := c.Deadline(); due > at(30) {
		t.Errorf("the rest is due at %v", due.Sub(0))
	}
}

func TestTheAnswerToAProbeIsFollowedByTheOtherRuns(t *testing.T) {
	c := streaming(t, true)
	now := repeatAll(t, c, 19+19+1)
	ack(c, now+ms, 2)
	wantDue(t, c, now+ms)
}

// repeatAll lets time pass until that many Submits were retransmitted.
func repeatAll(t *testing.T, c *Client, submits int) (now protocol.Time) {
	t.Helper()
	for range 100 {
		now, _ = c.Deadline()
		if submits -= len(tick(c, now)); submits <= 0 {
			return now
		}
	}
	t.Fatalf("%d Submits were not retransmitted", submits)
	return now
}

func TestAnArenaKnowsItsUsedPart(t *testing.T) {
	for a, want := range map[*arena]int{{size: 100}: 0, {size: 100, head: 10, tail: 100}: 90, {size: 100, head: 80, tail: 5}: 25} {
		if got := a.used(); got != want {
			t.Errorf("%+v: %d bytes are used, want %d", *a, got, want)
		}
	}
}

func TestAClientWaitsLongerWhileItsCopiesMayBeQueued(t *testing.T) {
	c := streaming(t, true)
	repeatAll(t, c, 19)
	ack(c, at(300), 2)
	wantDue(t, c, at(300+8+500))
	for range 20 {
		offer(t, c, strings.Repeat("x", 8000))
	}
	flush(c, at(301))
	ack(c, at(301.5), 20)
	ack(c, at(302), 21) // sent once
	wantDue(t, c, at(302+8+250))
}

func TestATimeoutOnAConnectionRepeatsEachRunOnce(t *testing.T) {
	c := open(t, Config{Reliable: true})
	for range 100 {
		offer(t, c, strings.Repeat("x", 8000))
	}
	flush(c, at(10))
	ack(c, at(11), 1)
	submits := 0
	for now, _ := c.Deadline(); now < at(500); now, _ = c.Deadline() {
		submits += len(tick(c, now))
	}
	if submits != 99 {
		t.Errorf("%d Submits were retransmitted for 99 runs", submits)
	}
}

func TestTheFirstRunsOfASessionMayBeQueued(t *testing.T) {
	c := New(Config{Reliable: true})
	c.Step(at(10), protocol.Sender{}, &protocol.Opened{Session: 1}, new(protocol.Output))
	for range 20 {
		offer(t, c, strings.Repeat("x", 8000))
	}
	flush(c, at(10))
	wantDue(t, c, at(10+8+250))
}
