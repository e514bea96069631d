package machine

import (
	"paxos/proposer"
	"paxos/protocol"
)

// Self returns this process, with its store.
func (m *Machine) Self() protocol.Sender { return m.self }

// The methods below work for every role. They return the zero value if the process lacks the core.

// Leading reports whether this process's proposer leads.
func (m *Machine) Leading() bool { return m.Proposer != nil && m.Proposer.Leading() }

// Leader returns the leader that this process's proposer knows.
func (m *Machine) Leader() protocol.NodeID {
	if m.Proposer == nil {
		return 0
	}
	return m.Proposer.Leader()
}

// Ballot returns the ballot of this process's own proposer.
func (m *Machine) Ballot() protocol.Ballot {
	if m.Proposer == nil {
		return protocol.Ballot{}
	}
	return m.Proposer.Ballot()
}

// Followers returns the voters as they last reported to this process, if it leads.
func (m *Machine) Followers() []proposer.Follower {
	if m.Proposer == nil {
		return nil
	}
	return m.Proposer.Followers()
}

// Candidacies returns the number of ballots that this process has begun.
func (m *Machine) Candidacies() uint64 {
	if m.Proposer == nil {
		return 0
	}
	return m.Proposer.Stats().Candidacies
}

// Promised returns the ballot that this process's acceptor has promised, durable or not.
func (m *Machine) Promised() protocol.Ballot {
	if m.Acceptor == nil {
		return protocol.Ballot{}
	}
	return m.Acceptor.Promised()
}

// TrimPoint returns the instance up to which this process's acceptor has deleted its votes.
func (m *Machine) TrimPoint() protocol.Instance {
	if m.Acceptor == nil {
		return 0
	}
	return m.Acceptor.TrimPoint()
}

// Waiting returns the number of calls that wait at the front end.
func (m *Machine) Waiting() int {
	if m.Frontend == nil {
		return 0
	}
	return m.Frontend.Waiting()
}

// Counters returns those of the cores, as the fields of a log line.
func (m *Machine) Counters() (fields []any) {
	if m.Proposer != nil {
		s := m.Proposer.Stats()
		fields = append(fields, "candidacies", s.Candidacies, "retransmitted", s.Retransmitted,
			"submits_too_long", s.TooLong, "strangers", s.Mismatches, "disputed", s.Disputed)
	}
	if m.Acceptor != nil {
		s := m.Acceptor.Stats()
		fields = append(fields, "abstained", s.Beyond+s.Full+s.Unvouched, "refused", s.Refused, "pin_conflicts", s.PinConflicts)
	}
	return fields
}
