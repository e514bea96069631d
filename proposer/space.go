package proposer

import "paxos/protocol"

// A leader proposes commands only while a majority of the acceptors has room. Otherwise it
// refuses them, and reports that in its Heartbeats. Acceptors with nearly full disks vote only then, on
// what is left: the instances in flight, recovered ones, trims, and changes of the members.

// space is what a leader concludes from its acceptors' reports of nearly full disks.
type space uint8

const (
	// spaceEnough: a majority has room, and so has the leader.
	spaceEnough space = iota
	// spaceUnsure: commands wait, until more acceptors have answered a new leader, or until one with room leads.
	spaceUnsure
	// spaceFull: no majority has room. Commands are refused, and all acceptors vote.
	spaceFull
)

func (l *leadership) full() bool { return l.space == spaceFull }

// updateSpace goes by the acceptors that have answered recently. If none
// of them is short of space, a missing majority is not a matter of space.
func (p *Proposer) updateSpace(now protocol.Time) {
	l := &p.lead
	var low, room protocol.Tally
	for index, id := range p.members.All().Members() {
		switch a := &l.acceptors[index]; {
		case a.low:
			low = p.members.Add(low, id)
		case a.appliedAt >= l.beganAt:
			room = p.members.Add(room, id)
		}
	}
	heard := p.heard(now) // at first, it includes the acceptors that have yet to answer
	// The instances in flight may have other voters than the next ones (rule 13).
	suffice := func(t protocol.Tally) bool { return p.members.Covers(t&heard, max(l.first, l.votes.trim+1)-1) }
	leaderLow := p.cfg.Self.Role == protocol.RoleServer && p.members.All().Has(low, p.cfg.Self.ID)
	switch {
	case low&heard == 0, suffice(room) && !leaderLow:
		l.space = spaceEnough
	case suffice(^low):
		l.space = spaceUnsure
	default:
		l.space = spaceFull
	}
}

// hasCommands reports whether admitted commands wait, and may be proposed.
func (p *Proposer) hasCommands() bool {
	return p.admit.QueuedBytes() > 0 && p.lead.space == spaceEnough
}
