package proposer

import (
	"math/rand/v2"
	"testing"
	"time"

	"paxos/protocol"
)

func windowConfig(t *testing.T) Config {
	q, err := protocol.QuorumOf(3)
	must(t, err)
	return Config{
		Self: protocol.Sender{Peer: protocol.Peer{Role: protocol.RoleProposer, ID: 1}}, Quorum: q, ValueBytes: 1000, WindowBytes: 20_000,
	}.withDefaults()
}

func TestWindowHalvesOncePerTimeoutAndGrowsBack(t *testing.T) {
	cfg := windowConfig(t)
	w := newWindow(cfg)
	now := protocol.Time(time.Second)
	w.lost(now)
	w.lost(now.Add(time.Millisecond))
	if w.congestion != 10_000 {
		t.Fatalf("window %d after the losses of one time-out", w.congestion)
	}
	for range 10 {
		now = now.Add(time.Second)
		w.lost(now)
	}
	if w.congestion != 20_000/8 {
		t.Fatalf("window %d after many losses", w.congestion)
	}
	for range 500 {
		w.sent(1000)
		w.settled(1000)
	}
	if w.congestion != 20_000 {
		t.Fatalf("window %d after a long time without losses", w.congestion)
	}
}

func TestWindowGrowsWithLargeValuesOn32Bits(t *testing.T) {
	const value = protocol.MaxValue
	w := window{valueCost: value, limit: 16 * value, congestion: 8 * value}
	w.sent(value)
	if w.settled(value); w.congestion != 8*value+value/8 {
		t.Errorf("the window grew by %d bytes, want %d", w.congestion-8*value, value/8)
	}
}

func TestWindowFollowsTheLeastAcceptor(t *testing.T) {
	w := newLeadership(windowConfig(t))
	offer := func(place, bytes int) { w.acceptors[place].window = bytes; w.findLimit() }
	offer(0, 8000)
	offer(1, 5000)
	offer(2, 0) // not reported
	if w.limit != 5000 || w.congestion != 5000 {
		t.Fatalf("limit %d, window %d", w.limit, w.congestion)
	}
	offer(1, 10)
	if w.limit != w.valueCost {
		t.Fatalf("limit %d: one value must always fit", w.limit)
	}
	offer(1, 1<<30)
	if w.limit != 8000 {
		t.Fatalf("limit %d after the smallest one grew", w.limit)
	}
}

// TestBytesInFlightStayInTheWindow checks that the bytes in flight never exceed
// the window, however much is queued and however slowly acceptors answer.
func TestBytesInFlightStayInTheWindow(t *testing.T) {
	d := newDriver(t, 1000)
	d.list.last[1] = 0
	rng := rand.New(rand.NewPCG(1, 1))
	full := 0
	for next := 1; next < 3000; {
		run := makeRun(1, next, 1+rng.IntN(60), 20)
		if int(run.Last()) <= int(d.list.last[1])+protocol.SessionWindow {
			d.submit(run)
			next = int(run.Last()) + 1
		}
		d.p.onHeartbeatAck(0, 1, &protocol.HeartbeatAck{Ballot: d.p.ballot, Window: 5000}, new(protocol.Output))
		d.flush()
		bytes := 0
		for _, a := range d.open {
			bytes += len(a.Value)
		}
		if bytes > 5000 {
			t.Fatalf("%d bytes in flight", bytes)
		}
		if bytes > 3500 {
			full++
		}
		if rng.IntN(3) == 0 {
			d.settle(1 + rng.IntN(3))
		}
	}
	if full < 20 {
		t.Fatalf("the window was full only %d times: the test proves nothing", full)
	}
}

func TestTimeoutFollowsTheRoundTrips(t *testing.T) {
	cfg := windowConfig(t)
	r := newWindow(cfg)
	if got := r.timer.Wait(0); got != cfg.retransmitMin {
		t.Fatalf("without a sample: %v", got)
	}
	for range 200 {
		r.timer.Sample(30 * time.Millisecond)
	}
	if got := r.timer.Wait(0); got < 30*time.Millisecond || got > 40*time.Millisecond {
		t.Fatalf("after steady answers in 30 ms: %v", got)
	}
	if got := r.timer.Wait(40); got != cfg.retransmitMax {
		t.Fatalf("after many tries: %v", got)
	}
}
