package health

import (
	"time"

	"paxos/protocol"
)

const (
	// slowCommit is how long a group commit may take while the others decide much faster.
	slowCommit = 5 * time.Second
	// slowMachine is how long a command may wait for the state machine while the others keep up.
	slowMachine = 10 * time.Second
	// seenWithin is the time from a proposal until Watch has seen the commit of its vote.
	seenWithin = 4 * WatchEvery
)

// speed compares a member whose work moves with the majority.
type speed struct {
	// One instance at a time shows how long a majority needs to store a value.
	instance   protocol.Instance // 0: it is applied
	proposedAt protocol.Time
	decision   time.Duration // the time that the last one took

	backlog   progress      // of the state machine; a step is all that was waiting when the step before ended
	length    uint64        // of the list at the last look
	uptime    time.Duration // of that look
	othersFit bool
	slow      bool
}

// Proposed records the arrival of a proposal for an instance that is not applied yet.
func (m *Member) Proposed(now protocol.Time, i protocol.Instance) {
	if s := &m.speed; s.instance == 0 {
		s.instance = i
		s.proposedAt = now
	}
}

// SetOthersFit records whether a majority without this member reports that it keeps up.
func (m *Member) SetOthersFit(fit bool) { m.speed.othersFit = fit }

func (m *Member) watchSpeed(now protocol.Time, uptime time.Duration) {
	s, log := &m.speed, &m.hangs.log
	if s.instance != 0 && s.instance <= m.seen.Applied {
		s.instance = 0
		s.decision = now.Sub(s.proposedAt)
	}
	majority := s.decision
	if s.instance != 0 {
		majority = max(majority, now.Sub(s.proposedAt))
	}
	// An earlier decision shows nothing: all disks may have become slow since.
	measured := now.Sub(s.proposedAt) <= log.previous+log.waited+seenWithin
	slowDisk := measured && log.takes() >= slowCommit && ClearlySlower(log.takes(), majority)

	backlog := Work{Done: m.next.length, Pending: m.seen.machineWork().Pending}
	// A step can end unseen during a sleep. The next one has waited since the last look, if that saw its commands.
	slept := uptime-s.uptime > now.Sub(s.backlog.lookedAt)+WatchEvery
	if slept && m.seen.MachineAt < s.length {
		s.backlog.stuckFor(s.backlog.lookedAt, s.uptime, backlog)
	}
	s.backlog.stuckFor(now, uptime, backlog)
	s.length = m.seen.Length
	s.uptime = uptime
	s.slow = slowDisk || s.othersFit && s.backlog.takes() >= slowMachine
}

// takes returns how long a step takes at present.
func (p *progress) takes() time.Duration { return max(p.previous, p.waited) }
