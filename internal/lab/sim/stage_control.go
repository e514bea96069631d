package sim

import (
	"errors"
	"fmt"
	"time"

	"paxos/protocol"
	"paxos/vfs"
)

// Kill ends a server's process as kill -9 does. What the process has written to its disk remains,
// also the records whose sync has not finished.
func (s *Stage) Kill(id protocol.NodeID) error {
	h, err := s.running(id)
	if err != nil {
		return err
	}
	return s.do(func() {
		if h.committing {
			h.disk.files.Arm(vfs.Fault{Kinds: vfs.OpSync, N: 1, Forever: true, Err: errKilled})
			_ = h.process.Commit() // writes the records
			h.disk.files.Arm(vfs.Fault{})
		}
		h.suspended, h.postponed = false, nil
		h.kill()
	})
}

// CutPower ends a server's process by a power failure. What is not durable is lost.
func (s *Stage) CutPower(id protocol.NodeID) error {
	h, err := s.running(id)
	if err != nil {
		return err
	}
	return s.do(func() {
		h.suspended, h.postponed = false, nil
		h.crash()
		if flushed := s.broken.flushed[h]; flushed != nil { // the disk has a cache; see BreakEarlyReply
			h.disk = flushed.crashed()
		}
		s.w.network.each(h.end, func(l *link, _, _ *endpoint) { l.held = nil })
	})
}

// Pause suspends a server's machine until Resume. Messages still arrive.
func (s *Stage) Pause(id protocol.NodeID) error {
	h, err := s.running(id)
	if err == nil && h.suspended {
		err = fmt.Errorf("server %d is paused already", id)
	}
	if err == nil {
		h.suspended = true
	}
	return err
}

// Resume lets a paused server continue.
func (s *Stage) Resume(id protocol.NodeID) error {
	h, err := s.running(id)
	if err == nil && !h.suspended {
		err = fmt.Errorf("server %d is not paused", id)
	}
	if err != nil {
		return err
	}
	h.suspended = false
	for _, k := range h.postponed {
		if k != eventTurn {
			h.schedule(k, s.w.now)
		}
	}
	h.postponed = nil
	h.resume()
	return nil
}

// way is the direction from one server to another.
type way struct{ from, to protocol.NodeID }

// Cut blocks the messages from one server to another, until Heal.
func (s *Stage) Cut(from, to protocol.NodeID) error {
	if err := s.between(from, to); err != nil {
		return err
	}
	s.cuts[way{from, to}] = true
	return nil
}

// Heal lets messages from one server to another pass again.
func (s *Stage) Heal(from, to protocol.NodeID) error {
	if err := s.between(from, to); err != nil {
		return err
	}
	delete(s.cuts, way{from, to})
	return s.do(s.w.network.partitionEnded)
}

// IsCut reports whether messages from one server to another are blocked. Without a Stage, it reports false.
func (s *Stage) IsCut(from, to protocol.NodeID) bool { return s != nil && s.cuts[way{from, to}] }

func (s *Stage) between(from, to protocol.NodeID) error {
	if from == to {
		return fmt.Errorf("server %d has no link to itself", from)
	}
	_, err := s.host(from)
	if err == nil {
		_, err = s.host(to)
	}
	return err
}

// flight is a message in flight, and what the caller has done to it.
type flight struct {
	packet  *packet
	dropped bool
	delay   time.Duration
}

func (s *Stage) flight(id int) (*flight, error) {
	if s.run != nil {
		return nil, errReplay
	}
	if f := s.flights[id]; f != nil && !f.dropped {
		return f, nil
	}
	return nil, fmt.Errorf("message %d is not in flight", id)
}

// Drop removes a message that is in flight. id is that of its EventSent.
func (s *Stage) Drop(id int) error {
	f, err := s.flight(id)
	if err == nil {
		f.dropped = true
		s.packet(EventDropped, f.packet, 0)
	}
	return err
}

// Delay lets a message that is in flight arrive later. Other messages may overtake it.
func (s *Stage) Delay(id int, by time.Duration) error {
	f, err := s.flight(id)
	if err == nil {
		f.delay += max(by, 0)
	}
	return err
}

// holdsBack reports whether a packet does not arrive now, because of Drop or Delay.
func (s *Stage) holdsBack(p *packet) bool {
	if s == nil || s.flights[p.id] == nil {
		return false
	}
	f := s.flights[p.id]
	if f.delay > 0 && !f.dropped {
		s.w.schedule(event{at: s.w.now + f.delay, kind: eventDelivery, packet: p})
		f.delay = 0
		return true
	}
	delete(s.flights, p.id)
	if f.dropped && p.link != nil && p.epoch == p.link.epoch {
		p.link.pending -= len(p.data) + frameCost
	}
	return f.dropped
}

// MaxSlowdown is the largest factor of SlowDisk and SlowLink.
const MaxSlowdown = 1000

var errFactor = fmt.Errorf("the factor must be from 1 to %d", MaxSlowdown)

// SlowDisk multiplies the usual latency of a server's disk.
func (s *Stage) SlowDisk(id protocol.NodeID, factor int) error {
	h, err := s.host(id)
	switch {
	case err != nil:
		return err
	case factor < 1 || factor > MaxSlowdown:
		return errFactor
	}
	h.slow = factor
	return nil
}

// SlowLink multiplies the usual latency from one server to another.
func (s *Stage) SlowLink(from, to protocol.NodeID, factor int) error {
	if factor < 1 || factor > MaxSlowdown {
		return errFactor
	}
	if err := s.between(from, to); err != nil {
		return err
	}
	s.w.network.link(s.w.hostOf(from).end, s.w.hostOf(to).end).base = time.Duration(factor) * s.w.plan.latency
	return nil
}

// Campaign makes a server a candidate, although the others have a leader.
func (s *Stage) Campaign(id protocol.NodeID) error {
	h, err := s.running(id)
	if err != nil {
		return err
	}
	ballot := h.process.Promised()
	leader := s.w.hostOf(ballot.Proposer)
	switch {
	case h.process.Leads():
		return fmt.Errorf("server %d leads already", id)
	case leader == nil || leader == h || h.process.Leader() == 0:
		return fmt.Errorf("server %d knows no leader, and is a candidate already", id)
	}
	// This is the message of a leader that steps down in favour of the server.
	from := protocol.Sender{Peer: leader.peer, Store: h.bindings[ballot.Proposer]}
	data := protocol.AppendMessage(nil, s.w.plan.cluster, from, &protocol.TransferLeadership{Ballot: ballot, Target: id})
	s.w.network.deliver(s.w.now, &packet{from: leader.end, to: h.end, data: data})
	return nil
}

// AddServer has a new server added to the members, and started when it is one.
func (s *Stage) AddServer() error {
	if s.run != nil {
		return errReplay
	}
	m := s.w.members()
	if len(m.Voters) >= mostMembers {
		return fmt.Errorf("at most %d servers are possible", mostMembers)
	}
	return s.change(&memberChange{add: true, id: m.Next, address: fmt.Sprintf("added-%d", m.Next)})
}

// RemoveServer has a server removed from the members, and then shut down.
func (s *Stage) RemoveServer(id protocol.NodeID) error {
	if _, err := s.host(id); err != nil {
		return err
	}
	if len(s.w.members().Voters) < 2 {
		return errors.New("the last server must stay")
	}
	return s.change(&memberChange{id: id})
}

func (s *Stage) change(c *memberChange) error {
	o := &s.w.operator
	if o.busy() || s.w.members().Changing() {
		return errors.New("a change of the members is in progress: wait until it has ended")
	}
	o.change, o.rng = c, s.w.random("operator", uint64(s.w.now))
	return s.do(o.poll)
}
