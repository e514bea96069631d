package frontend

import (
	"errors"
	"testing"

	"paxos/internal/node/membership"
	"paxos/list"
	"paxos/protocol"
)

// newAdministered returns the front end of a cluster of two servers, whose list has had a policy.
func newAdministered(t *testing.T) *testFrontend {
	d := newTestFrontend(t)
	d.list = list.New(list.Options{Members: list.FirstMembers([]protocol.Member{{ID: 1}, {ID: 2, Address: "two:1"}})})
	d.decide(d.nextPolicy(1000))
	d.sent() // it learns of the leader
	return d
}

// nextPolicy returns the command with which another server would limit the entries now.
func (d *testFrontend) nextPolicy(entries uint64) protocol.Message {
	return &protocol.Retain{Epoch: d.list.Front().Epoch + 1, Policy: &protocol.Retention{MaxEntries: entries}}
}

// nextChange returns the command with which another server would carry out a plan now.
func (d *testFrontend) nextChange(plan membership.Plan) protocol.Message {
	c, _, err := plan(new(d.list.Members()))
	if err != nil {
		d.t.Fatal(err)
	}
	return &protocol.Reconfigure{Change: c}
}

// repeated returns what the front end sends until its next repetition.
func (d *testFrontend) repeated() []protocol.Message {
	d.now = d.now.Add(repeatAfter)
	d.Tick(d.now)
	return d.sent()
}

// reversible has the requests whose effect a later command can undo.
var reversible = map[string]struct {
	begin func(*testFrontend, *Call)
	undo  func(*testFrontend) protocol.Message
	rival func(*testFrontend) protocol.Message
}{
	"a policy": {
		begin: func(d *testFrontend, c *Call) {
			d.Retain(d.now, protocol.Retain{Policy: &protocol.Retention{MaxEntries: 10}}, c)
		},
		undo:  func(d *testFrontend) protocol.Message { return d.nextPolicy(1000) },
		rival: func(d *testFrontend) protocol.Message { return d.nextPolicy(20) },
	},
	"an addition": {
		begin: func(d *testFrontend, c *Call) {
			d.Reconfigure(d.now, membership.Request{Plan: membership.AddServer("new:1", "")}, c)
		},
		undo:  func(d *testFrontend) protocol.Message { return d.nextChange(membership.Remove(3)) },
		rival: func(d *testFrontend) protocol.Message { return d.nextChange(membership.AddServer("other:1", "")) },
	},
	"a move": {
		begin: func(d *testFrontend, c *Call) {
			d.Reconfigure(d.now, membership.Request{Plan: membership.Move(2, "new:1")}, c)
		},
		undo:  func(d *testFrontend) protocol.Message { return d.nextChange(membership.Move(2, "two:1")) },
		rival: func(d *testFrontend) protocol.Message { return d.nextChange(membership.Move(2, "other:1")) },
	},
}

func TestARequestThatWasUndoneWithinACheckpointIsNotRepeated(t *testing.T) {
	for name, r := range reversible {
		t.Run(name, func(t *testing.T) {
			d, c := newAdministered(t), NewCall(nil)
			r.begin(d, c)
			command := d.sent()
			d.decideUnseen(command...)
			d.decideUnseen(r.undo(d))
			d.CaughtUp(d.now)
			if again := d.repeated(); len(again) > 0 || !errors.Is(c.Err, ErrUnknown) {
				t.Errorf("%d further commands and the error %v; want none, and an unknown outcome", len(again), c.Err)
			}
			if e := d.decideUnseen(command...); e.Members || e.Retained {
				t.Error("a delayed copy of the command was applied")
			}
		})
	}
}

func TestARequestThatLostToAnotherOneIsRepeated(t *testing.T) {
	for name, r := range reversible {
		t.Run(name, func(t *testing.T) {
			d, c := newAdministered(t), NewCall(nil)
			r.begin(d, c)
			d.decide(append([]protocol.Message{r.rival(d)}, d.sent()...)...)
			if answered(c) {
				t.Fatalf("answered with %v although it was skipped", c.Err)
			}
			d.decide(d.repeated()...)
			if !answered(c) || c.Err != nil {
				t.Errorf("answered: %v, with %v", answered(c), c.Err)
			}
		})
	}
}

func TestARequestForNotesReplacesNoPolicy(t *testing.T) {
	d, c := newAdministered(t), NewCall(nil)
	d.EnableNotes(d.now, c)
	d.decideAll()
	if policy := d.list.Front().Policy; !answered(c) || c.Err != nil || policy.MaxEntries != 1000 {
		t.Errorf("answered: %v, with %v; the policy is %+v", answered(c), c.Err, policy)
	}
}
