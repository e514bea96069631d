package acceptor

import (
	"slices"

	"paxos/protocol"
)

// promiseBurst is the size of the pages that answer one Prepare, in bytes, unless a single page is
// larger. All acceptors answer at the same time, into one proposer's socket buffer.
const promiseBurst = 16 << 10

// prepare is phase 1b. Unless the acceptor has promised a higher ballot, it
// promises to vote in none below that of the Prepare, and reports its votes.
func (a *Acceptor) prepare(now protocol.Time, from protocol.Sender, m *protocol.Prepare, out *protocol.Output) {
	if !a.admitPrepare(now, from, m, out) {
		return
	}
	// Unlike in the paper, an equal ballot is answered too: its owner asks for a lost or a further page.
	if m.Ballot.Less(a.promised) {
		a.sendNack(from.Peer, m.Ballot, out)
		return
	}
	a.noteLeader(now, m.Ballot)
	a.promise(m.Ballot, out)
	if !a.recovering { // rule 14: a lost vote must not look like no vote
		a.reportVotes(from.Peer, m.From, out)
	}
}

// admitPrepare reports whether a Prepare is for this acceptor, and comes from a candidate
// that was not removed and agrees with it on the stores. If so, it learns the candidate's bindings.
//
// A Prepare with the Target of another acceptor requests a page of that acceptor's
// promise. It changes no promise: promising its ballot would be safe too, but was
// not requested. A Prepare that targets this acceptor is handled like any other. If it
// is the first one received in its ballot (the untargeted one was lost, or answered
// before a crash), the ballot is promised first, and the page is part of that promise.
func (a *Acceptor) admitPrepare(now protocol.Time, from protocol.Sender, m *protocol.Prepare, out *protocol.Output) bool {
	targeted := m.Target != 0
	if targeted && m.Ballot == a.promised { // the candidate is alive, and waits for slower acceptors
		a.noteLeader(now, m.Ballot)
	}
	forAnother := targeted && m.Target != a.cfg.Self.ID
	if forAnother || a.removed(from) {
		return false
	}
	if _, elsewhere := a.boundElsewhere(m.Pins); elsewhere {
		a.stats.PinConflicts++
		return false // rule 10: the proposer would count the promise for another store
	}
	// Either side may have bound a wiped store, so the candidate must count neither; see identity.go.
	if disputed := !a.promised.IsZero() && a.contradicts(from, m.Pins); disputed {
		a.stats.PinConflicts++
		a.sendBindings(from.Peer, out)
		return false
	}
	a.learnBindings(m.Pins, out)
	return true
}

// promise raises the promise to ballot b, which must not be lower, and records it.
func (a *Acceptor) promise(b protocol.Ballot, out *protocol.Output) {
	// A restored promise is recorded again. It may be only in the last checkpoint, which a damaged
	// page of the database can undo: a checkpoint does not wait for the records in flight.
	if needsRecord := a.promised.Less(b) || a.unloggedPromise == b; needsRecord {
		a.promised = b
		a.unloggedPromise = protocol.Ballot{}
		out.Persist([]protocol.Record{&protocol.Promised{Ballot: b}})
	}
}

// pagesInFlight are the pages of a promise that were sent, and that the candidate has not confirmed.
type pagesInFlight struct {
	ballot protocol.Ballot
	starts []protocol.Instance // the first instance of each page, in ascending order
	next   protocol.Instance   // where the first unsent page starts; 0: there is none
}

// reportVotes sends the pages of the current promise from instance from on, as
// many as fit a burst. All are held, although they add no record: the
// promise and the votes in them may still be in flight to the disk (rule 1).
func (a *Acceptor) reportVotes(to protocol.Peer, from protocol.Instance, out *protocol.Output) {
	f := &a.pages
	// On a slow link, each page causes a request for the next one, which is in
	// flight already. Only a second request for a page shows that it was lost.
	burst := max(promiseBurst/a.cfg.PageBytes, 1)
	n := slices.Index(f.starts, from)
	inFlight := n >= 0 && f.ballot == a.promised
	if inFlight && n > 0 { // the request confirms the pages before it
		f.starts = f.starts[n:]
	} else {
		if inFlight { // the burst may only be queued, so one page tries the link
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
		// A page takes its first vote whatever the size, or phase 1 would never get past that vote.
		if full := size > a.cfg.PageBytes && len(p.Votes) > 0; full {
			p.Next = v.Instance
			break
		}
		p.Votes = append(p.Votes, *v)
	}
	return p
}
