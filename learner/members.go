package learner

import (
	"maps"
	"slices"

	"paxos/protocol"
)

// The voters can change (rule 13). Votes on an instance are counted by the configuration
// that governs it, and only if that is known for certain: a change applied at instance i
// governs from i+Alpha on, so a process that has applied everything up to instance a
// knows the voters up to a+Alpha. Votes beyond this horizon are not counted; a CommitMark or a
// Decided message will report their result.
//
// Once a configuration is known to govern an instance, that never changes. So the meaning
// of a slot's tally does not change either, only the positions of its members' bits.

// Configure sets the voters. It must be called at the start and whenever the applied state
// has other voters: before Applied is called for the instance that changed them, or Advance
// for the checkpoint. If it is never called, the Quorum of the Config votes on all instances.
func (l *Learner) Configure(m protocol.Membership) {
	for i := l.next; i <= l.top; i++ {
		l.open.At(i).convertTallies(&l.members, &m)
	}
	l.members, l.reconfigurable = m, true
	l.updateHorizon()
}

// Applied records that this process has applied instance i and
// all before it. It is only needed together with Configure.
func (l *Learner) Applied(i protocol.Instance) {
	l.applied = max(l.applied, i)
	l.updateHorizon()
}

func (l *Learner) updateHorizon() {
	if l.reconfigurable {
		l.horizon = l.applied + protocol.Alpha
	}
}

// SetPeers replaces the peers to ask. Self is ignored.
func (l *Learner) SetPeers(peers []protocol.Peer) {
	l.cfg.Peers = peers
	l.cfg = l.cfg.withDefaults()
	maps.DeleteFunc(l.repair.contacts, func(p protocol.Peer, _ contact) bool { return !slices.Contains(peers, p) })
	if n := len(l.cfg.Peers); n > 0 {
		l.repair.peer %= n
	} else {
		l.repair.armed, l.repair.upTo = false, 0
	}
}

func (s *slot) convertTallies(from, to *protocol.Membership) {
	s.first.tally = to.Carry(s.first.tally, from)
	for i := range s.more {
		s.more[i].tally = to.Carry(s.more[i].tally, from)
	}
}

// An Accepted counts only if it comes from the store that its acceptor is bound to (rule 10).
// The first one from an acceptor binds it: the record is added to the log, and the vote counts
// immediately. If this process crashes before the binding is durable, it has lost a binding, not a vote.
// That matters only if the acceptor is wiped at the same time, and then the leader and the other
// acceptors still have their bindings: a candidate counts a promise only if its binding is durable, and
// ignores the promise of the new store. The learner's binding is an additional safeguard that is not
// worth a disk write before delivery (learners never wait for their own disk).
//
// A learner that was new when a wiped acceptor first contacted it has bound the wrong
// store. So it counts the votes from other stores in its statistics, but stops no
// acceptor. Marks and Decided messages supply what it misses by ignoring those votes.

// verifyVoter reports whether a sender's votes count: it must be a member and use the store that
// it is bound to (rule 10). Its first vote binds it; see above for why that vote does not
// wait for the binding's record. Votes from other stores are only ignored, because the binding may
// be wrong: a process that is new when a wiped acceptor first contacts it binds the new
// store. Only a leader, which has compared the bindings of a majority, can stop an acceptor.
func (l *Learner) verifyVoter(from protocol.Sender, out *protocol.Output) bool {
	if !from.Role.Votes() || from.Store == 0 || !l.members.All().Contains(from.ID) {
		l.stats.NonMembers++
		return false
	}
	if !l.bindings.Adopt(protocol.StoreBinding{Acceptor: from.ID, Store: from.Store}, out) {
		l.stats.PinConflicts++
		return false
	}
	return true
}

// learnBindings adds a leader's bindings, so that a wiped acceptor does not count
// just because its vote arrived first. Existing bindings do not change.
func (l *Learner) learnBindings(bindings []protocol.StoreBinding, out *protocol.Output) {
	for _, binding := range bindings {
		if l.members.All().Contains(binding.Acceptor) && !l.bindings.Adopt(binding, out) {
			l.stats.PinConflicts++
		}
	}
}
