package frontend

import (
	"fmt"
	"slices"

	"paxos/internal/node/membership"
	"paxos/list"
	"paxos/protocol"
)

// change is a membership change that was requested from the front end.
type change struct {
	membership.Request
	call    *Call
	check   *majorityCheck // the latest one; nil: none is needed
	attempt Attempt
}

// Reconfigure starts a change of the membership. Its plan is called again whenever the members
// have changed.
func (f *Frontend) Reconfigure(now protocol.Time, r membership.Request, c *Call) {
	f.changes = append(f.changes, &change{Request: r, call: c})
	f.otherCalls++
	f.askChanges(now)
}

// askChanges proposes the next step of each change, and answers the calls whose change is done.
func (f *Frontend) askChanges(now protocol.Time) {
	members := f.list.Members()
	f.changes = slices.DeleteFunc(f.changes, func(x *change) bool {
		if x.call.wanted() {
			done, err := f.advanceChange(now, x, &members)
			if err == nil && !done {
				f.arm(now)
				return false
			}
			f.finish(x.call, x.attempt.Refuse(err))
		}
		f.otherCalls--
		return true
	})
}

// advanceChange sends the next step of x to the leader, if that is possible now.
func (f *Frontend) advanceChange(now protocol.Time, x *change, members *list.Members) (done bool, err error) {
	c, done, err := x.Plan(members)
	if done || err != nil {
		return done, err
	}
	if err := x.attempt.Unfulfilled("members", members.Epoch); err != nil {
		return false, err
	}
	if err := c.Check(); err != nil {
		return false, fmt.Errorf("%w: %w", membership.ErrConflict, err)
	}
	if members.Changing() {
		return false, nil
	}
	// A change that keeps the voters needs no check: a majority of them has answered its barrier.
	if !x.Force && !slices.Equal(protocol.IDs(c.Voters), protocol.IDs(members.Voters)) {
		if passed, err := f.checkMajority(now, x, &c); !passed {
			return false, err
		}
	}
	if x.call.Begin() {
		x.attempt.Send()
		f.Out.Send(protocol.GroupProposers, &protocol.Reconfigure{Change: c})
	}
	return false, nil
}

// checkMajority starts or continues the check of c, the next step of x, and reports whether it has passed.
func (f *Frontend) checkMajority(now protocol.Time, x *change, c *protocol.Change) (passed bool, err error) {
	// A step is repeated until it is decided. If that takes long, the voters must confirm again.
	if k := x.check; k == nil || k.epoch != c.Epoch || k.passed() && now >= k.endAt {
		x.check = f.beginCheck(now, c)
	}
	if f.cfg.Self.Role.Votes() && (f.cfg.Dependable == nil || f.cfg.Dependable()) {
		x.check.confirm(f.cfg.Self.ID)
	}
	switch {
	case x.check.passed():
		return true, nil
	case now >= x.check.endAt:
		return false, x.check.refusal()
	}
	x.check.ask(f.voterRole(), &f.Out)
	return false, nil
}

// voterRole returns the role of the cluster's members.
func (f *Frontend) voterRole() protocol.Role {
	if f.cfg.Self.Role == protocol.RoleServer {
		return protocol.RoleServer
	}
	return protocol.RoleAcceptor
}

// Hear passes a message from another process to the requests that wait for answers of the voters.
func (f *Frontend) Hear(now protocol.Time, from protocol.Sender, msg protocol.Message) {
	if len(f.retains) > 0 {
		f.hearFeatures(now, from.Peer, msg)
	}
	if len(f.changes) == 0 || !from.Role.Votes() {
		return
	}
	if bound := f.cfg.Bindings.Store(from.ID); bound != 0 && bound != from.Store {
		return // its votes would not count (rule 10)
	}
	passed := false
	for _, x := range f.changes {
		if k := x.check; k != nil && !k.passed() {
			k.hear(from.ID, msg)
			passed = passed || k.passed()
		}
	}
	if passed {
		f.askChanges(now)
	}
}
