package proposer

import (
	"slices"

	"paxos/protocol"
)

// A linearizable read (rule 12) must see every command that was acknowledged to any client
// before the read was sent. The leader answers it with an instance R: a process that has applied
// everything up to R sees these commands. R is the highest instance that was proposed in this
// ballot, or recovered by its phase 1, when the Read arrived. The answer leaves when a majority
// has answered a Heartbeat that was sent after the Read arrived, and R is applied here.
//
// This suffices for the following reason. Let a value be chosen at instance n > R in
// ballot c before the Read arrived, and let b be the leader's ballot. Where R is applied,
// the voters up to R+Alpha are known (rule 13), and both the promises of b and the
// answers include a majority of every configuration up to there. For n up to R+Alpha:
//
//   - c > b is impossible. The majority that accepted in c shares an acceptor
//     with the one that answered. That acceptor had promised c when it
//     answered a Heartbeat of the lower ballot b, which it would have refused.
//   - c = b: this leader had proposed the value, so n <= R after all.
//   - c < b: phase 1 of b recovered the value, or found it below a trim point, so n <= R.
//
// If n > R+Alpha, its proposer had applied R+1, which was therefore also
// chosen before the Read arrived. As just shown, that is impossible.
//
// R must be applied because a slow leader may have proposed a change of the voters that it has
// not applied yet. Others may have continued without it, among voters that it does not know.
//
// The highest instance that the leader itself knows to be decided would not suffice. Every
// learner receives the Accepted, and another list server may have counted a majority, applied the
// command and answered its client before this one received them. A round that was in flight when
// the Read arrived would not suffice either: its Heartbeat may have been answered before a higher
// ballot was promised, and the command acknowledged since. Reads write nothing to any log.

// maxAskers limits the reads of one round, one per peer, and those that are ready.
const maxAskers = 1024

// onRead adds a Read to the next round. A proposer that does not lead, or has not
// yet applied what its phase 1 recovered, does not answer, and the peer asks again.
//
// The answer is the highest instance proposed here so far, decided or not. The
// highest one that this leader knows to be decided would not suffice: a majority's
// Accepted may have reached another learner first, which has answered its client.
func (p *Proposer) onRead(from protocol.Peer, id uint64) {
	r := &p.lead.reads
	coming := func(x read) bool { return x.peer == from && x.id >= id }
	if !p.admitting() || slices.ContainsFunc(r.inFlight, coming) || slices.ContainsFunc(r.ready, coming) {
		return
	}
	latest := read{peer: from, id: id, at: p.proposed()}
	if i := slices.IndexFunc(r.waiting, func(x read) bool { return x.peer == from }); i >= 0 {
		latest.id = max(id, r.waiting[i].id)
		r.waiting = slices.Delete(r.waiting, i, i+1)
	}
	p.wait(latest)
}

// proposed returns the highest instance that was proposed
// in this ballot, or will be because phase 1 recovered it.
func (p *Proposer) proposed() protocol.Instance { return max(p.lead.next-1, p.lead.recoverEnd) }

func (p *Proposer) wait(x read) {
	r := &p.lead.reads
	if len(r.waiting) == maxAskers {
		p.stats.ReadsDropped++
		return
	}
	r.waiting = append(r.waiting, x)
}

// restartReads moves all reads to a new round, because
// the acceptors that must confirm them have changed.
func (p *Proposer) restartReads() {
	r := &p.lead.reads
	all := slices.Concat(r.ready, r.inFlight, r.waiting)
	r.ready, r.inFlight, r.waiting = nil, nil, nil
	r.own = nil
	for _, x := range all {
		x.at = p.proposed()
		p.wait(x)
	}
}

// confirmReads starts a round for the waiting reads, or repeats the last one, when that is due.
func (p *Proposer) confirmReads(now protocol.Time, out *protocol.Output) {
	r, pace := &p.lead.reads, p.lead.pace()
	if at, due := r.due(pace); !due || now < at {
		return
	}
	if at, begins := r.nextRound(pace); begins && now >= at {
		r.begin(now)
		p.stats.ReadRounds++
	}
	p.sendHeartbeat(now, out)
}

// onConfirm is called after an acceptor's answer to a Heartbeat of this ballot. It finds the reads that are confirmed.
func (p *Proposer) onConfirm(out *protocol.Output) {
	r := &p.lead.reads
	n := 0
	for n < len(r.inFlight) && p.confirmed(r.inFlight[n]) {
		n++
	}
	if n == 0 {
		return
	}
	room := min(maxAskers-len(r.ready), n)
	p.stats.ReadsDropped += uint64(n - room)
	r.ready = append(r.ready, r.inFlight[:room]...)
	r.inFlight = slices.Delete(r.inFlight, 0, n)
	p.answerReads(out)
}

// confirmed reports whether a read's round is complete. Answers to its round or a later one count, but
// earlier Heartbeats were sent before the read arrived. In every configuration that governs an instance
// above those proposed at that time, a majority must have answered, and have promised (rule 13).
func (p *Proposer) confirmed(x read) bool {
	var answered protocol.Tally
	for index, id := range p.members.All().Members() {
		if p.lead.acceptors[index].round >= x.round {
			answered = p.members.Add(answered, id)
		}
	}
	return p.members.Covers(answered&^p.bindings.disputed, x.at) && p.members.Covers(p.promisers(), x.at)
}

// answerReads answers the confirmed reads whose instance is applied here. That instance is then
// decided, and the membership changes up to it are known. The acceptors that confirmed the round
// therefore include a majority of every configuration that could have decided a later instance.
func (p *Proposer) answerReads(out *protocol.Output) {
	r := &p.lead.reads
	n := 0
	for ; n < len(r.ready) && r.ready[n].at <= p.applied; n++ {
		x := r.ready[n]
		out.SendTo(x.peer, &protocol.ReadAt{Target: x.peer, ID: x.id, Instance: x.at})
	}
	p.stats.Reads += uint64(n)
	r.ready = slices.Delete(r.ready, 0, n)
}

// beginOwnRead is called before the first Heartbeat of a round is sent.
func (p *Proposer) beginOwnRead(now protocol.Time) {
	r := &p.lead.reads
	n := len(r.own)
	// An acceptor that has answered nothing counts as having answered round 0.
	if p.admitting() && r.round > 0 && n < maxAskers && (n == 0 || now.Sub(r.own[n-1].begunAt) >= p.cfg.Heartbeat/2) {
		r.own = append(r.own, ownRead{read: read{at: p.proposed(), round: r.round}, begunAt: max(now, 1)})
	}
}

// completeOwnReads applies the conditions of onConfirm and answerReads to the leader's own reads.
func (p *Proposer) completeOwnReads() {
	r := &p.lead.reads
	for len(r.own) > 0 && r.own[0].at <= p.applied && p.confirmed(r.own[0].read) {
		r.confirmedAt = r.own[0].begunAt
		r.own = slices.Delete(r.own, 0, 1)
	}
}

// Confirmed returns a time before which nothing was decided that is not applied here, as of the last
// Flush. ok is false unless this proposer leads, and a majority has confirmed that (rule 12).
func (p *Proposer) Confirmed() (at protocol.Time, ok bool) {
	return p.lead.reads.confirmedAt, p.lead.reads.confirmedAt != 0
}

// sendHeartbeat reports what is decided, so that learners detect a missing
// end of the log, not only gaps. It also serves the reads in flight.
func (p *Proposer) sendHeartbeat(now protocol.Time, out *protocol.Output) {
	l := &p.lead
	l.reads.tries++
	if l.reads.tries == 1 {
		p.beginOwnRead(now)
	}
	l.startProbe(now, l.reads.tries == 1)
	l.reads.resendAt = now.Add(l.timer.Wait(l.reads.tries - 1))
	l.markSent()
	out.Send(protocol.GroupAcceptors, &protocol.Heartbeat{
		Ballot: l.ballot, Decided: p.decided(), Round: l.reads.round, Full: l.full(), Mark: l.mark(), Pins: p.bindings.table.List(),
	})
}
