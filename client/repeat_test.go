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
	wantDue(t, c, at(11+2000))
	ack(c, at(12), 19)
	wantDue(t, c, at(12+2000))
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

func TestAnArenaKnowsItsUsedPart(t *testing.T) {
	for a, want := range map[*arena]int{{size: 100}: 0, {size: 100, head: 10, tail: 100}: 90, {size: 100, head: 80, tail: 5}: 25} {
		if got := a.used(); got != want {
			t.Errorf("%+v: %d bytes are used, want %d", *a, got, want)
		}
	}
}

func TestATimeoutOnAConnectionRepeatsEachRunOnce(t *testing.T) {
	c := open(t, Config{Reliable: true})
	for range 100 {
		offer(t, c, strings.Repeat("x", 8000))
	}
	flush(c, at(10))
	ack(c, at(11), 1)
	submits := 0
	for now, _ := c.Deadline(); now < at(5000); now, _ = c.Deadline() {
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
	wantDue(t, c, at(10+2000))
}

// submitsAfterProbe returns how many runs a client repeats in the 300 ms after a probe that took so long.
func submitsAfterProbe(t *testing.T, took float64, token uint64) uint64 {
	c := streaming(t, false)
	c.timer.Probed(time.Millisecond)
	tick(c, at(18))
	c.Step(at(18+took), protocol.Sender{}, &protocol.Ping{Token: c.probe.Token + token, At: c.probe.At, Answer: true}, new(protocol.Output))
	before := c.Repeated()
	for now := at(18 + took); now < at(318+took); now += ms {
		tick(c, now)
	}
	return c.Repeated() - before
}

func TestAQueueSlowsTheCopiesDownAndALossDoesNot(t *testing.T) {
	if lost, queued := submitsAfterProbe(t, 1, 0), submitsAfterProbe(t, 100, 0); lost < 40 || queued > 10 {
		t.Errorf("%d copies after a quick probe, and %d after a slow one", lost, queued)
	}
	if n := submitsAfterProbe(t, 100, 1); n < 40 {
		t.Errorf("%d copies after the slow probe of another client", n)
	}
}

// The leader answers after 50 ms. It runs an earlier release, so it ignores the probes.
func TestAClientWhoseCopiesAreNeedlessLearnsTheRoundTrip(t *testing.T) {
	c := open(t, Config{})
	var early uint64
	for now := at(10); now < at(3000); now += ms {
		if now%at(50) == at(10) {
			ack(c, now, c.offered)
			offer(t, c, strings.Repeat("x", 1000))
			flush(c, now)
		}
		if tick(c, now); now < at(2000) {
			early = c.Repeated()
		}
	}
	if late := c.Repeated() - early; early == 0 || late > 0 {
		t.Errorf("%d copies in the first two seconds, and %d in the third", early, late)
	}
}

func TestAClientWithALargeWindowBacksOffWithoutAnswers(t *testing.T) {
	c := streaming(t, false)
	for range 80 {
		offer(t, c, strings.Repeat("x", 8000))
	}
	flush(c, at(12))
	var early uint64
	for now := at(12); now < at(2000); now += ms {
		if tick(c, now); now < at(1000) {
			early = c.Repeated()
		}
	}
	if late := c.Repeated() - early; late == 0 || late > 10 {
		t.Errorf("%d copies in the second second", late)
	}
}

func TestAQueueBehindTheLeaderShrinksTheWindow(t *testing.T) {
	c := streaming(t, false)
	c.timer.Probed(time.Millisecond)
	tick(c, at(18))
	c.onEcho(at(19), &protocol.Ping{Token: c.probe.Token, At: c.probe.At, Answer: true, Onward: time.Second})
	if c.Offer([]byte("x")) {
		t.Error("the client accepts further commands")
	}
}
