package sim

import (
	"fmt"
	"reflect"

	"paxos/protocol"
)

// The rules that a Stage can switch off. The production code stays as it is; what the rule relies
// on is broken instead.
const (
	// BreakEarlyReply breaks rule 1 with disks that report writes as durable, and keep them in a
	// cache that does not survive a power failure.
	BreakEarlyReply = "early-reply"
	// BreakCountMessages breaks rule 4 with a network that returns a copy of each vote to its
	// sender, under the name and store of another server.
	BreakCountMessages = "count-messages"
	// BreakReuseBallot breaks rule 3: a proposer that restarts uses its latest ballot again. The
	// network puts that ballot in the place of the new one.
	BreakReuseBallot = "reuse-ballot"
	// BreakEmptyPromise breaks rule 2: a server promises a ballot, and still votes in lower ones. The network
	// gives it each Prepare with the ballot that it has promised before, and puts the new one into its answer.
	BreakEmptyPromise = "empty-promise"
	// BreakIgnoreVotes breaks rule 5: a new leader does not heed the votes of others. The network
	// removes them from the promises.
	BreakIgnoreVotes = "ignore-votes"
)

// broken is what a Stage needs to break a rule.
type broken struct {
	rule    string
	flushed map[*host]*disk                     // what survives a power failure
	highest protocol.Ballot                     // of all Prepares
	reused  map[protocol.Ballot]protocol.Ballot // the ballot that stands for a new one
	renewed map[protocol.Ballot]renewed         // the new ballot that another one stands for
	asked   map[*host]protocol.Ballot           // of the last Prepare that was kept from a server
}

type renewed struct {
	ballot protocol.Ballot
	host   *host
}

// Break switches a rule off from now on. It must be one of the constants above.
func (s *Stage) Break(rule string) error {
	s.broken = broken{rule: rule, reused: map[protocol.Ballot]protocol.Ballot{}, renewed: map[protocol.Ballot]renewed{}, asked: map[*host]protocol.Ballot{}}
	switch rule {
	case BreakCountMessages, BreakEmptyPromise, BreakIgnoreVotes:
	case BreakReuseBallot:
		for _, h := range s.w.hosts {
			if h.leads {
				s.broken.highest = h.process.Ballot()
			}
		}
	case BreakEarlyReply:
		s.broken.flushed = map[*host]*disk{}
		for _, h := range s.w.hosts {
			s.broken.flushed[h] = h.disk.crashed()
		}
	default:
		return fmt.Errorf("there is no rule %q to switch off", rule)
	}
	return nil
}

// alter returns a datagram after change has altered its message, if a rule is switched off.
func (s *Stage) alter(data []byte, change func(protocol.Message)) []byte {
	if s == nil || s.broken.rule == "" {
		return data
	}
	sender, m, err := protocol.DecodeMessage(s.w.plan.cluster, data)
	if err != nil {
		return data
	}
	change(m)
	return protocol.AppendMessage(nil, s.w.plan.cluster, sender, m)
}

// leaves returns a datagram as it leaves a server's machine.
func (s *Stage) leaves(from *endpoint, data []byte) []byte {
	return s.alter(data, func(m protocol.Message) {
		switch promise, isPromise := m.(*protocol.Promise); {
		case s.broken.rule == BreakCountMessages:
			s.echo(from, m)
		case s.broken.rule == BreakReuseBallot:
			if p, ok := m.(*protocol.Prepare); ok {
				s.reuse(from.host, p.Ballot)
			}
			replaceBallots(reflect.ValueOf(m), s.Known)
		case s.broken.rule == BreakIgnoreVotes && isPromise:
			promise.Votes = nil
		case s.broken.rule == BreakEmptyPromise && isPromise && promise.Ballot.Less(s.broken.asked[from.host]):
			promise.Ballot = s.broken.asked[from.host]
		}
	})
}

// reuse puts the highest ballot in the place of a new one, if the proposer has used it before its
// restart. That happens once per restart.
func (s *Stage) reuse(h *host, b protocol.Ballot) {
	x, old := &s.broken, s.broken.highest
	if _, known := x.reused[b]; known || !old.Less(b) {
		return
	}
	if old.Proposer != b.Proposer || old.Incarnation == b.Incarnation || x.renewed[old].ballot.Incarnation == b.Incarnation {
		x.highest = b
		return
	}
	x.reused[b], x.renewed[old] = old, renewed{b, h}
}

// reaches returns a datagram as it reaches a server's machine.
func (s *Stage) reaches(to *endpoint, data []byte) []byte {
	return s.alter(data, func(m protocol.Message) {
		if p, ok := m.(*protocol.Prepare); ok && s.broken.rule == BreakEmptyPromise {
			if promised := to.host.process.Promised(); !promised.IsZero() && promised.Less(p.Ballot) {
				s.broken.asked[to.host], p.Ballot = p.Ballot, promised
			}
		}
		replaceBallots(reflect.ValueOf(m), func(b protocol.Ballot) protocol.Ballot {
			if r, found := s.broken.renewed[b]; found && r.host == to.host {
				return r.ballot
			}
			return b
		})
	})
}

// Known returns the ballot that the other servers see for b.
func (s *Stage) Known(b protocol.Ballot) protocol.Ballot {
	if old, found := s.broken.reused[b]; found {
		return old
	}
	return b
}

// Incarnation returns that of a server's latest ballot; 0 if it has none.
func (s *Stage) Incarnation(id protocol.NodeID) uint64 {
	if h := s.w.hostOf(id); h != nil && h.up() {
		return h.process.Ballot().Incarnation
	}
	return 0
}

// replaceBallots replaces the ballots in a message.
func replaceBallots(v reflect.Value, by func(protocol.Ballot) protocol.Ballot) {
	switch v.Kind() {
	case reflect.Pointer:
		replaceBallots(v.Elem(), by)
	case reflect.Slice:
		for i := range v.Len() {
			if v.Index(i).Kind() == reflect.Struct {
				replaceBallots(v.Index(i), by)
			}
		}
	case reflect.Struct:
		if b, ok := v.Addr().Interface().(*protocol.Ballot); ok {
			*b = by(*b)
			return
		}
		for i := range v.NumField() {
			replaceBallots(v.Field(i), by)
		}
	}
}

// echo returns a vote to its sender, as if the next server had sent it.
func (s *Stage) echo(to *endpoint, m protocol.Message) {
	if _, vote := m.(*protocol.Accepted); !vote {
		return
	}
	voters := s.w.members().Voters
	for i, v := range voters {
		if v.ID != to.peer.ID {
			continue
		}
		other := s.w.hostOf(voters[(i+1)%len(voters)].ID)
		as := protocol.Sender{Peer: other.peer, Store: to.host.bindings[other.peer.ID]}
		p := &packet{from: other.end, to: to, data: protocol.AppendMessage(nil, s.w.plan.cluster, as, m)}
		at := s.w.now + 2*s.w.plan.latency
		s.packet(EventForged, p, at)
		s.w.network.deliver(at, p)
	}
}
