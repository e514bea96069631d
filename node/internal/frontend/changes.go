package frontend

import (
	"fmt"
	"slices"

	"paxos/node/internal/membership"
	"paxos/protocol"
)

// change is a membership change that was requested from the front end.
type change struct {
	call  *Call
	plan  membership.Plan
	asked bool
}

// Reconfigure starts a change of the membership. plan is called again whenever the members
// have changed.
func (f *Frontend) Reconfigure(now protocol.Time, plan membership.Plan, c *Call) {
	f.changes = append(f.changes, &change{call: c, plan: plan})
	f.others++
	f.askChanges(now)
}

// askChanges proposes the next step of each change, and answers the calls whose change is done.
func (f *Frontend) askChanges(now protocol.Time) {
	members := f.list.Members()
	f.changes = slices.DeleteFunc(f.changes, func(x *change) bool {
		c, done, err := x.plan(&members)
		if err == nil && !done {
			if malformed := c.Check(); malformed != nil {
				err = fmt.Errorf("%w: %w", membership.ErrConflict, malformed)
			}
		}
		switch {
		case !x.call.wanted():
		case err != nil && x.asked:
			f.finish(x.call, fmt.Errorf("%w: %w", ErrUnknown, err))
		case done || err != nil:
			f.finish(x.call, err)
		default:
			if !members.Changing() && x.call.Begin() {
				x.asked = true
				f.Out.Send(protocol.GroupProposers, &protocol.Reconfigure{Change: c})
			}
			f.arm(now)
			return false
		}
		f.others--
		return true
	})
}
