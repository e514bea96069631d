package node

import (
	"context"
	"errors"
	"slices"

	"paxos/internal/node/frontend"
	"paxos/internal/node/membership"
	"paxos/protocol"
)

// Call is a request to the front end of a Process. It is answered by a later Turn.
type Call struct {
	c   *frontend.Call
	err error // of a call that was withdrawn, or has reused a number of its session
}

// Done reports whether the call was answered or withdrawn.
func (c *Call) Done() bool {
	if c.err != nil {
		return true
	}
	select {
	case <-c.c.Done:
		return true
	default:
		return false
	}
}

// Err returns why the request failed, which is one of the errors in
// api.go. It returns nil if the request succeeded or is not answered yet.
func (c *Call) Err() error {
	if c.err == nil && c.Done() {
		return c.c.Err
	}
	return c.err
}

// Placed returns the places of appended commands, or nil if there is no answer yet.
func (c *Call) Placed() []Placed {
	if c.err != nil || !c.Done() || c.c.Forgotten > 0 {
		return nil
	}
	return c.c.Placed
}

// Session returns the handle of an opened session, or 0 if there is no answer yet.
func (c *Call) Session() protocol.SessionID {
	if c.err != nil || !c.Done() {
		return 0
	}
	return c.c.Session
}

// Withdraw stops waiting, as a client does after a timeout or when its server has ended. It reports
// whether the outcome is unknown, because the request may have reached the cluster. Otherwise the
// request had no effect and never will, or it was already answered (call Done first).
func (c *Call) Withdraw() (unknown bool) {
	if !c.Done() {
		c.err = c.c.Withdraw(context.Canceled)
	}
	return errors.Is(c.Err(), ErrUnknown)
}

// Append appends payloads in order. Other commands may be placed between them.
func (p *Process) Append(payloads [][]byte) *Call {
	return p.call(func() *frontend.Call { return p.calls.submitAppend(payloads) })
}

// AppendParts is like Server.AppendParts.
func (p *Process) AppendParts(parts [][]byte) *Call {
	return p.call(func() *frontend.Call { return p.calls.submitParts(parts) })
}

// AppendIn is like Server.AppendIn, but may append the new commands of a request that it refuses for a reused number.
func (p *Process) AppendIn(session protocol.SessionID, first protocol.Seq, payloads [][]byte) *Call {
	c := p.call(func() *frontend.Call { return p.calls.submitAppendIn(session, first, frontend.NewCall(payloads)) })
	p.checkLater(c, first, payloads)
	return c
}

// AppendAtomic is like Server.AppendAtomic.
func (p *Process) AppendAtomic(a Atomic, payloads [][]byte) *Call {
	c := p.call(func() *frontend.Call { return p.calls.submitAtomic(a, payloads) })
	if a.Session != 0 {
		p.checkLater(c, a.First, payloads)
	}
	return c
}

// sessionCall is an append in a session, whose answer must be compared with the list.
type sessionCall struct {
	*Call
	first    protocol.Seq
	payloads [][]byte
}

// checkLater keeps a call for checkAnswers. The caller may reuse the payloads at once, so they are copied.
func (p *Process) checkLater(c *Call, first protocol.Seq, payloads [][]byte) {
	copies := make([][]byte, len(payloads))
	for i, payload := range payloads {
		copies[i] = slices.Clone(payload)
	}
	p.inSessions = append(p.inSessions, sessionCall{Call: c, first: first, payloads: copies})
}

// checkAnswers does what the callers of a Server do when their appends in sessions are answered.
func (p *Process) checkAnswers() {
	p.inSessions = slices.DeleteFunc(p.inSessions, func(c sessionCall) bool {
		if c.Done() && c.err == nil {
			c.err = checkAnswer(p.View, p, c.c, c.first, c.payloads)
		}
		return c.Done()
	})
}

// OpenSession is like Server.OpenSession.
func (p *Process) OpenSession(n protocol.Nonce) *Call {
	return p.call(func() *frontend.Call { return p.calls.submitOpen(n) })
}

// Read is like Server.Barrier: once it is done, List
// contains everything that was acknowledged before the call.
func (p *Process) Read() *Call {
	return p.call(func() *frontend.Call { return p.calls.submitRead() })
}

// AddMember is like Server.AddMember.
func (p *Process) AddMember(address string) *Call { return p.AddMemberAs(address, "") }

// AddMemberAs is like Server.AddMemberAs.
func (p *Process) AddMemberAs(address string, kind protocol.MemberKind) *Call {
	return p.change(membership.AddServer(address, kind))
}

// PromoteMember is like Server.PromoteMember.
func (p *Process) PromoteMember(id protocol.NodeID) *Call { return p.change(membership.Promote(id)) }

// RemoveMember is like Server.RemoveMember or, in an observer, Observer.RemoveAcceptor.
func (p *Process) RemoveMember(id protocol.NodeID) *Call { return p.change(membership.Remove(id)) }

// AddAcceptor is like Observer.AddAcceptor.
func (p *Process) AddAcceptor(id protocol.NodeID) *Call { return p.change(membership.AddAcceptor(id)) }

// TrimList is Server.Trim.
func (p *Process) TrimList(before uint64) *Call {
	return p.call(func() *frontend.Call { return p.calls.submitRetain(protocol.Retain{Before: before}) })
}

// SetRetention is Server.SetRetention.
func (p *Process) SetRetention(policy protocol.Retention) *Call {
	return p.call(func() *frontend.Call { return p.calls.submitRetain(protocol.Retain{Policy: &policy}) })
}

// EnableNotes is Server.EnableNotes.
func (p *Process) EnableNotes() *Call { return p.call(p.calls.submitEnableNotes) }

func (p *Process) change(w membership.Plan) *Call {
	return p.call(func() *frontend.Call { return p.calls.submitChange(membership.Request{Plan: w}) })
}

// TransferLeadership asks the leader to hand over to a list server,
// or to any other one if to is 0. The transfer may fail; see Leads.
func (p *Process) TransferLeadership(to protocol.NodeID) {
	if p.err == nil {
		p.calls.transferLeadership(to)
	}
}

// call submits a request, unless the process has ended.
func (p *Process) call(ask func() *frontend.Call) *Call {
	switch {
	case p.err != nil:
		return &Call{c: frontend.NewCall(nil).Refuse(ErrStopped)}
	case p.calls == nil:
		panic("node: only a list server and an observer have a front end")
	}
	return &Call{c: ask()}
}

// Seed is like Server.Seed.
func (p *Process) Seed(ids []protocol.NodeID) {
	if p.err == nil {
		p.calls.seed(ids)
	}
}
