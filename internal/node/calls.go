package node

import (
	"context"

	"paxos/internal/node/frontend"
	"paxos/internal/node/membership"
	"paxos/protocol"
)

// calls connects the callers of a list server or an observer, in any goroutine, to the machine's front end.
type calls struct {
	passive
	*core
	mailbox   *mailbox
	published *published
	placed    []*Proposal // buffer for Options.Placed

	removed context.Context // ends when this server is no longer a member
	remove  context.CancelFunc
}

func newCalls(c *core, box *mailbox) *calls {
	removed, remove := context.WithCancel(context.Background())
	return &calls{core: c, mailbox: box, published: &published{witness: c.o.Witness}, removed: removed, remove: remove}
}

func (q *calls) start(protocol.Time) { q.published.publish(q.machine) }

// receive handles what is in the mailbox.
func (q *calls) receive(now protocol.Time) {
	envelopes, requests := q.mailbox.take()
	// This server's own promises and votes count only from here on, when they are durable (rule 1).
	for _, e := range envelopes {
		q.machine.Step(now, e.From, e.Msg)
	}
	for _, r := range requests {
		if r.append != nil {
			q.machine.Frontend.Append(r.append)
		} else {
			r.do(now)
		}
	}
}

// endTurn answers the finished calls, after publishing the list that
// contains their results. Options.Placed receives its proposals before that.
func (q *calls) endTurn(context.Context, protocol.Time) error {
	justRemoved := q.machine.MembersChanged() && q.machine.Removed()
	// A server that no longer follows the list would never see the answers to its calls.
	gone := q.published.gone.Load() || justRemoved
	if gone {
		q.machine.Frontend.Abandon(ErrRemoved)
	} else if q.machine.Space.Stranded() {
		q.machine.Frontend.GiveUp(ErrFullHere)
	}
	finished := q.machine.Frontend.TakeFinished()
	// The order matters. The applier must have a proposal before a view shows its command, or the
	// result would be lost. And a caller that has its answer must find its command in the view.
	others := q.notifyPlaced(finished)
	q.published.publish(q.machine)
	for _, c := range others {
		c.Answer()
	}
	if gone { // after the answers, which include that of its own removal
		q.remove()
	}
	if len(finished) > 0 {
		// The loop is about to wait in a system call, which would keep the goroutines
		// that were woken off this processor for a while. Let them run first.
		q.o.environment.scheduler.yield()
	}
	return nil
}

// notifyPlaced passes the proposals that have their index in the list to
// Options.Placed, before any View contains them, and returns the other calls.
func (q *calls) notifyPlaced(finished []*frontend.Call) (others []*frontend.Call) {
	if q.o.Placed == nil {
		frontend.IndexAsResult(finished)
		return finished
	}
	others, q.placed = frontend.TakePlaced(finished, q.placed)
	if len(q.placed) > 0 {
		q.o.Placed(q.placed)
		clear(q.placed)
		q.placed = q.placed[:0]
	}
	return others
}

// endProposals answers the proposals that are left when the event loop has ended.
func (q *calls) endProposals() {
	var offered []*frontend.Call
	for _, a := range q.mailbox.close() {
		if a.append != nil {
			offered = append(offered, a.append)
		}
	}
	q.machine.Frontend.End(offered)
}

// Each of these functions puts a call for the front end into the loop's mailbox
// and returns immediately. A call that is refused here is already answered.

func (q *calls) submitAppend(payloads [][]byte) *frontend.Call {
	return q.submitCall(frontend.NewCall(payloads))
}

// submitParts is submitAppend for parts of large commands (package internal/core/large).
func (q *calls) submitParts(parts [][]byte) *frontend.Call {
	return q.submitCall(frontend.NewParts(parts))
}

func (q *calls) submitCall(c *frontend.Call) *frontend.Call {
	return q.submit(c, q.published.refuses(), request{append: c})
}

func (q *calls) submitAppendIn(session protocol.SessionID, first protocol.Seq, c *frontend.Call) *frontend.Call {
	return q.submit(c, q.published.refuses(), request{do: func(now protocol.Time) { q.machine.Frontend.AppendIn(now, session, first, c) }})
}

func (q *calls) submitAtomic(a Atomic, payloads [][]byte) *frontend.Call {
	c, batch := frontend.NewCall(payloads), protocol.Batch{First: a.First}
	if a.IfLength != nil {
		batch.Conditional, batch.Length = true, *a.IfLength
	}
	return q.submit(c, q.published.refuses(), request{do: func(now protocol.Time) { q.machine.Frontend.AppendAtomic(now, a.Session, batch, c) }})
}

func (q *calls) submitOpen(nonce protocol.Nonce) *frontend.Call {
	c := frontend.NewCall(nil)
	return q.submit(c, q.published.refuses(), request{do: func(now protocol.Time) { q.machine.Frontend.Open(now, nonce, c) }})
}

func (q *calls) submitOpenUnused() *frontend.Call {
	c := frontend.NewCall(nil)
	return q.submit(c, q.published.refuses(), request{do: func(now protocol.Time) { q.machine.Frontend.OpenUnused(now, c) }})
}

func (q *calls) submitRead() *frontend.Call { return q.submitWait((*frontend.Frontend).Read) }

func (q *calls) submitDrain() *frontend.Call { return q.submitWait((*frontend.Frontend).Drain) }

// submitWait submits a call that writes nothing, and so needs no space.
func (q *calls) submitWait(begin func(*frontend.Frontend, *frontend.Call)) *frontend.Call {
	c := frontend.NewCall(nil)
	if q.published.witness {
		return c.Refuse(ErrWitness)
	}
	return q.submit(c, q.published.refusesReads(), request{do: func(protocol.Time) { begin(q.machine.Frontend, c) }})
}

// submitChange submits a membership change behind a barrier, so
// that it applies to the current members, not to outdated ones.
func (q *calls) submitChange(want membership.Request) *frontend.Call {
	return q.submitAfterBarrier(func(now protocol.Time, c *frontend.Call) { q.machine.Frontend.Reconfigure(now, want, c) })
}

// submitEnableNotes submits a request for notes behind a barrier, so that the current members are checked.
func (q *calls) submitEnableNotes() *frontend.Call {
	return q.submitAfterBarrier(func(now protocol.Time, c *frontend.Call) { q.machine.Frontend.EnableNotes(now, c) })
}

// submitRetain submits a trim or a policy behind a barrier, so that it is checked against the current list.
func (q *calls) submitRetain(command protocol.Retain) *frontend.Call {
	return q.submitAfterBarrier(func(now protocol.Time, c *frontend.Call) { q.machine.Frontend.Retain(now, command, c) })
}

// submitAfterBarrier submits a request that is accepted even while no majority has room.
func (q *calls) submitAfterBarrier(begin func(protocol.Time, *frontend.Call)) *frontend.Call {
	c := frontend.NewCall(nil)
	return q.submit(c, q.published.refusesReads(), request{do: func(protocol.Time) {
		q.machine.Frontend.AfterBarrier(c, func(now protocol.Time) { begin(now, c) })
	}})
}

// transferLeadership asks the leader to hand over to a server, or to any other one if to is 0.
func (q *calls) transferLeadership(to protocol.NodeID) {
	q.mailbox.do(func(now protocol.Time) { q.machine.TransferLeadership(now, to) })
}

// submit puts the request of a call into the mailbox, unless refused is a reason not to.
func (q *calls) submit(c *frontend.Call, refused error, a request) *frontend.Call {
	if refused == nil {
		refused = q.mailbox.submit(a, c.Size())
	}
	if refused != nil {
		return c.Refuse(refused)
	}
	return c
}

// seed calls the machine's Seed in the loop.
func (q *calls) seed(ids []protocol.NodeID) {
	q.mailbox.do(func(now protocol.Time) { q.machine.Seed(now, ids) })
}
