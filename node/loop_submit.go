package node

import (
	"errors"

	"paxos/node/internal/frontend"
	"paxos/node/internal/membership"
	"paxos/protocol"
)

// Each of these functions puts a call for the front end into the loop's mailbox
// and returns immediately. A call that is refused here is already answered.

func (r *runner) submitAppend(payloads [][]byte) *frontend.Call {
	return r.submitCall(frontend.NewCall(payloads))
}

// submitParts is submitAppend for parts of large commands (package internal/large).
func (r *runner) submitParts(parts [][]byte) *frontend.Call {
	return r.submitCall(frontend.NewParts(parts))
}

func (r *runner) submitCall(c *frontend.Call) *frontend.Call {
	return r.submit(c, r.published.refuses(), request{append: c})
}

func (r *runner) submitAppendIn(session protocol.SessionID, first protocol.Seq, payloads [][]byte) *frontend.Call {
	c := frontend.NewCall(payloads)
	return r.submit(c, r.published.refuses(), request{do: func(now protocol.Time) { r.machine.frontend.AppendIn(now, session, first, c) }})
}

func (r *runner) submitOpen(nonce protocol.Nonce) *frontend.Call {
	c := frontend.NewCall(nil)
	return r.submit(c, r.published.refuses(), request{do: func(now protocol.Time) { r.machine.frontend.Open(now, nonce, c) }})
}

func (r *runner) submitRead() *frontend.Call {
	c := frontend.NewCall(nil)
	refused := r.published.refuses()
	if errors.Is(refused, ErrFull) { // a read needs no space
		refused = nil
	}
	return r.submit(c, refused, request{do: func(protocol.Time) { r.machine.frontend.Read(c) }})
}

// submitChange submits a membership change behind a barrier, so
// that it applies to the current members, not to outdated ones.
func (r *runner) submitChange(want membership.Request) *frontend.Call {
	return r.submitAfterBarrier(func(now protocol.Time, c *frontend.Call) { r.machine.frontend.Reconfigure(now, want, c) })
}

// submitRetain submits a trim or a policy behind a barrier, so that it is checked against the current list.
func (r *runner) submitRetain(command protocol.Retain) *frontend.Call {
	return r.submitAfterBarrier(func(now protocol.Time, c *frontend.Call) { r.machine.frontend.Retain(now, command, c) })
}

// submitAfterBarrier submits a request that is accepted even while a disk is nearly full.
func (r *runner) submitAfterBarrier(begin func(protocol.Time, *frontend.Call)) *frontend.Call {
	c := frontend.NewCall(nil)
	if r.published.gone.Load() {
		return c.Refuse(ErrRemoved)
	}
	return r.submit(c, nil, request{do: func(protocol.Time) {
		r.machine.frontend.AfterBarrier(c, func(now protocol.Time) { begin(now, c) })
	}})
}

// transferLeadership asks the leader to hand over to a server, or to any other one if to is 0.
func (r *runner) transferLeadership(to protocol.NodeID) {
	r.mailbox.do(func(now protocol.Time) { r.machine.transferLeadership(now, to) })
}

// submit puts the request of a call into the mailbox, unless refused is a reason not to.
func (r *runner) submit(c *frontend.Call, refused error, a request) *frontend.Call {
	if refused == nil {
		refused = r.mailbox.submit(a, c.Size())
	}
	if refused != nil {
		return c.Refuse(refused)
	}
	return c
}

func (r *runner) setSeeds(ids []protocol.NodeID) {
	r.mailbox.do(func(protocol.Time) {
		r.machine.seed(ids)
		r.machine.newMembers = true
	})
}
