package proposer

import "paxos/protocol"

// ackProgress records how far the acceptors know what is decided, from their answers to
// heartbeats. A leader reports decisions with its marks. No mark covers an instance that lies
// below the first mark and in the checkpoint of no living acceptor (see "Informing the
// acceptors" in doc.go). The leader then runs phase 1 again, from the acceptors' trim points.
//
// Acceptors get decisions from each other, so the most advanced one counts.
type ackProgress struct {
	best    protocol.Instance
	movedAt protocol.Time // when best last grew, was high enough, or no answer was recent
}

// latestApplied returns the highest instance that a recent answer
// reported as applied, and whether there was a recent answer.
func (l *leadership) latestApplied(now protocol.Time) (best protocol.Instance, any bool) {
	for _, a := range l.acceptors {
		if a.appliedAt != 0 && now.Sub(a.appliedAt) < l.cfg.ElectionMax {
			best, any = max(best, a.applied), true
		}
	}
	return best, any
}

// acceptorsStalled reports whether no acceptor has made progress for StallTimeout, although
// they answer heartbeats and all of them lack decisions that the leader has.
func (p *Proposer) acceptorsStalled(now protocol.Time) bool {
	t := &p.lead.progress
	best, any := p.lead.latestApplied(now)
	if p.state != leading || !any || best != t.best || best >= p.lead.first-1 {
		t.best, t.movedAt = best, now
	}
	return now.Sub(t.movedAt) >= p.cfg.StallTimeout
}

// Follower is an acceptor as its last answer to a heartbeat describes it.
type Follower struct {
	ID      protocol.NodeID
	Applied protocol.Instance // the last instance that its process has applied
	Low     bool              // its disk is nearly full
}

// Followers returns the acceptors that have answered a heartbeat of this leadership, including
// the leader's own. It returns nil if this proposer does not lead.
func (p *Proposer) Followers() (all []Follower) {
	if p.state != leading {
		return nil
	}
	for index, id := range p.members.All().Members() {
		if a := &p.lead.acceptors[index]; a.appliedAt != 0 {
			all = append(all, Follower{ID: id, Applied: a.applied, Low: a.lowAt != 0})
		}
	}
	return all
}
