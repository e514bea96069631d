package sleep

import (
	"testing"
	"time"

	"paxos/internal/transport"
)

func TestTheClockOfASleepingNodeStandsStill(t *testing.T) {
	const began = time.Minute
	n := New(began)
	if s := n.EndTurn(began+After/2, transport.Settled); s != 0 {
		t.Fatalf("signal %q too early", s)
	}
	if s := n.EndTurn(began+After, transport.Settled); s != Asleep || !n.Asleep() {
		t.Fatalf("signal %q, want %q", s, Asleep)
	}
	if got := n.Clock(time.Hour); got != began+After {
		t.Errorf("while it sleeps, the clock shows %v, want %v", got, began+After)
	}
	if !n.Wake(time.Hour) || n.Wake(time.Hour) {
		t.Error("Wake must report one sleep, once")
	}
	if got := n.Clock(time.Hour + time.Second); got != began+After+time.Second {
		t.Errorf("a second after it woke, the clock shows %v, want %v", got, began+After+time.Second)
	}
	if s := n.EndTurn(time.Hour+After/2, transport.Settled); s != 0 {
		t.Errorf("signal %q: asleep again too early", s)
	}
}

func TestWorkEndsTheSleep(t *testing.T) {
	n := New(0)
	n.EndTurn(After, transport.Settled)
	if s := n.EndTurn(2*After, transport.Settled); s != 0 || !n.Asleep() {
		t.Errorf("a turn without work: signal %q, asleep %v", s, n.Asleep())
	}
	if s := n.EndTurn(2*After, transport.Busy); s != Awake || n.Asleep() {
		t.Errorf("a turn with work: signal %q, asleep %v", s, n.Asleep())
	}
}

func TestOnlyAnIdleNodeFollowsItsLeader(t *testing.T) {
	for _, c := range []struct {
		activity transport.Activity
		sleeps   bool
	}{{transport.Busy, false}, {transport.Idle, true}} {
		n := New(0)
		if s := n.EndTurn(time.Hour, c.activity); s != 0 {
			t.Errorf("activity %d: signal %q", c.activity, s)
		}
		if !n.OnSignal(time.Hour, Asleep) || n.Asleep() != c.sleeps {
			t.Errorf("activity %d: asleep %v, want %v", c.activity, n.Asleep(), c.sleeps)
		}
		if s := n.EndTurn(time.Hour, c.activity); (s == Awake) == c.sleeps {
			t.Errorf("activity %d: answers with signal %q", c.activity, s)
		}
		if woke := n.OnSignal(time.Hour, Awake); woke != c.sleeps || n.Asleep() {
			t.Errorf("activity %d: woke %v, want %v", c.activity, woke, c.sleeps)
		}
	}
}

func TestASignalIsNotAMessage(t *testing.T) {
	data := Awake.Encode(7)
	if s, cluster, ok := Decode(data); s != Awake || cluster != 7 || !ok {
		t.Errorf("decoded %q for cluster %v, %v", s, cluster, ok)
	}
	if _, _, ok := Decode(append(data, 0)); ok {
		t.Error("a longer datagram is taken for a signal")
	}
}
