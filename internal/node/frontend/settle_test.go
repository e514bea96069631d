package frontend

import (
	"errors"
	"slices"
	"testing"

	"paxos/protocol"
)

func (d *testFrontend) drain() *Call {
	c := NewCall(nil)
	d.Drain(c)
	return c
}

func TestADrainWaitsForEarlierCommandsOnly(t *testing.T) {
	d := withSession(t)
	earlier := d.appends("earlier")
	c := d.drain()
	wantWaiting := func(while string) {
		if d.decide(); answered(c) {
			t.Fatalf("answered while the command is %s", while)
		}
	}
	wantWaiting("queued")
	d.sent()
	_ = earlier.Withdraw(ErrStopped)
	wantWaiting("in flight without a caller")
	second := d.appends("second")
	c = d.drain()
	d.sent()
	d.decide(evictions()...)
	d.decideAll()
	sent := d.sent()
	wantWaiting("sent again in a new session")
	d.appends("later")
	if d.decide(sent...); !answered(second) || !answered(c) || c.Err != nil {
		t.Errorf("answered is %v, with %v", answered(c), c.Err)
	}
}

func TestADrainFailsIfTheCommandsAreAbandoned(t *testing.T) {
	d := withSession(t)
	d.appends("a")
	d.sent()
	c := d.drain()
	d.Abandon(ErrStopped)
	if d.decide(); !errors.Is(c.Err, ErrStopped) {
		t.Error(c.Err)
	}
}

func TestDrainsAreBounded(t *testing.T) {
	d := withSession(t)
	d.appends("a")
	for range MaxCalls {
		_ = d.drain().Withdraw(ErrStopped)
	}
	if err := d.drain().Err; !errors.Is(err, ErrBusy) {
		t.Error(err)
	}
	if d.decide(); d.Waiting() != 1 {
		t.Errorf("%d calls wait, want only the command", d.Waiting())
	}
}

func TestEarlierSessionsAreAllThatMayBeThisServers(t *testing.T) {
	d := withSession(t)
	const self, peer, former = 1, 2, 3
	for _, owner := range []protocol.NodeID{self, former, peer, noOwner} {
		d.decide(&protocol.Open{Nonce: d.nonceFor(owner)})
	}
	if got := d.EarlierSessions([]protocol.NodeID{self, peer}); !slices.Equal(got, []protocol.SessionID{3, 2}) {
		t.Errorf("sessions %v", got)
	}
}
