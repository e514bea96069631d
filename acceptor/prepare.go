package acceptor

import (
	"slices"

	"paxos/protocol"
)

// promiseBurst is the maximum size of all pages that answer one Prepare, in bytes.
// All acceptors answer at the same time, into one proposer's socket buffer.
const promiseBurst = 16 << 10

// prepare handles a Prepare (phase 1b).
//
// A Prepare with the Target of another acceptor requests a page of that acceptor's
// promise. It changes no promise: promising its ballot would be safe too, but was
// not requested. A Prepare that targets this acceptor is handled like any other. If it
// is the first one received in its ballot (the untargeted one was lost, or answered
// before a crash), the ballot is promised first, and the page is part of that promise.
func (a *Acceptor) prepare(now protocol.Time, from protocol.Sender, m *protocol.Prepare, out *protocol.Output) {
	if m.Target != 0 && m.Ballot == a.promised { // the candidate is alive, and waits for slower acceptors
		a.noteLeader(now, m.Ballot)
	}
	if m.Target != 0 && m.Target != a.cfg.Self.ID || a.removed(from) {
		return
	}
	if _, elsewhere := a.boundElsewhere(m.Pins); elsewhere {
		a.stats.PinConflicts++
		return // rule 10: the proposer would count the promise for another store
	}
	if !a.promised.IsZero() && a.contradicts(from, m.Pins) {
		a.stats.PinConflicts++
		a.sendBindings(from.Peer, out)
		return
	}
	a.learnBindings(m.Pins, out)
	if m.Ballot.Less(a.promised) {
		a.sendNack(from.Peer, m.Ballot, out)
		return
	}
	a.noteLeader(now, m.Ballot)
	// A restored promise is recorded again. It may be only in the last checkpoint, which a damaged
	// page of the database can undo: a checkpoint does not wait for the records in flight.
	if a.promised.Less(m.Ballot) || a.unlogged == m.Ballot {
		a.promised = m.Ballot
		a.unlogged = protocol.Ballot{}
		out.Persist([]protocol.Record{&protocol.Promised{Ballot: m.Ballot}})
	}
	if !a.recovering { // rule 14: a lost vote must not look like no vote
		a.promise(from.Peer, m.From, out)
	}
}

// pagesInFlight are the pages of a promise that were sent, and that the candidate has not confirmed.
type pagesInFlight struct {
	ballot protocol.Ballot
	starts []protocol.Instance
	next   protocol.Instance // where the page after them starts; 0: there is none
}

// promise sends the pages of the current promise from instance from on, as
// many as fit a burst. All are held, although they add no record: the
// promise and the votes in them may still be in flight to the disk (rule 1).
func (a *Acceptor) promise(to protocol.Peer, from protocol.Instance, out *protocol.Output) {
	f := &a.pages
	// On a slow link, each page causes a request for the next one, which is on
	// its way already. Only a second request for a page shows that it was lost.
	burst := max(promiseBurst/a.cfg.PageBytes, 1)
	n := slices.Index(f.starts, from)
	if n > 0 && f.ballot == a.promised {
		f.starts = f.starts[n:]
	} else {
		if n == 0 && f.ballot == a.promised { // the burst may only be queued, so one page tries the link
			burst = 1
		}
		*f = pagesInFlight{ballot: a.promised, next: from}
	}
	for f.next != 0 && len(f.starts) < burst {
		page := a.page(f.next)
		out.Persist(nil, reply(to, page))
		a.stats.Pages++
		f.starts = append(f.starts, page.From)
		f.next = page.Next
	}
}

// page returns one page of the promise. It starts at the requested
// instance, so that pages join without a gap: Trim covers the instances
// up to the trim point, Votes covers the others (rules 5 and 6).
func (a *Acceptor) page(from protocol.Instance) *protocol.Promise {
	p := &protocol.Promise{Ballot: a.promised, From: from, Trim: a.votes.trim, Pins: a.bindings.List()}
	size := protocol.PageOverhead - protocol.BindingSize*(protocol.MaxAcceptors-len(p.Pins))
	for v := range a.votes.from(from) {
		size += protocol.VoteOverhead + len(v.Value)
		if size > a.cfg.PageBytes && len(p.Votes) > 0 {
			p.Next = v.Instance
			break
		}
		p.Votes = append(p.Votes, *v)
	}
	return p
}
