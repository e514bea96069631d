package frontend

import (
	"errors"
	"slices"
	"testing"

	"paxos/internal/node/membership"
	"paxos/protocol"
)

func TestACommandThatWasGivenUpIsStillSettled(t *testing.T) {
	d := withSession(t)
	length := d.list.Length()
	inFlight := d.appends("in flight")
	sent := d.sent()
	queued, early := d.appends("queued"), d.drain()
	d.GiveUp(ErrStopped)
	d.GiveUp(ErrStopped)
	late := d.drain()
	d.decideAll()
	if !errors.Is(inFlight.Err, ErrUnknown) || queued.Err != ErrStopped || early.Err != ErrStopped || answered(late) {
		t.Fatalf("in flight: %v; queued: %v; drains: %v, and answered %v", inFlight.Err, queued.Err, early.Err, answered(late))
	}
	if d.decide(sent...); !answered(late) || d.list.Length() != length+1 || !d.Idle() {
		t.Errorf("drained: %v; %d new entries; idle: %v", answered(late), d.list.Length()-length, d.Idle())
	}
}

func TestACallThatWasOfferedInPartIsGivenUpOnce(t *testing.T) {
	d := withSession(t)
	c := d.appends(slices.Repeat([]string{"v"}, MaxCalls+1)...)
	sent := d.sent()
	d.GiveUp(ErrStopped)
	for len(sent) > 0 {
		for _, m := range sent {
			d.decide(m)
		}
		sent = d.sent()
	}
	if !errors.Is(c.Err, ErrUnknown) || !d.Idle() {
		t.Errorf("%v; idle: %v", c.Err, d.Idle())
	}
}

func TestAdministrationIsGivenUpOnce(t *testing.T) {
	d := newAdministered(t)
	change, policy := NewCall(nil), NewCall(nil)
	d.Reconfigure(d.now, membership.Request{Plan: membership.AddServer("new:1", "")}, change)
	d.Retain(d.now, protocol.Retain{Policy: &protocol.Retention{MaxEntries: 77}}, policy)
	d.GiveUp(ErrStopped)
	d.GiveUp(ErrStopped)
	d.decideAll()
	if !errors.Is(change.Err, ErrUnknown) || !errors.Is(policy.Err, ErrUnknown) || !d.Idle() {
		t.Errorf("%v; %v; idle: %v", change.Err, policy.Err, d.Idle())
	}
}
