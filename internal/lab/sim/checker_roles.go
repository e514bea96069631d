package sim

import (
	"paxos/protocol"
)

// nomination describes the first request to transfer the leadership to a host.
type nomination struct {
	made      bool
	afterLife int // it was made while the host was down after this life; 0: the host was up
}

// nominate records a request to transfer the leadership to the host.
func (h *host) nominate() {
	if !h.nomination.made && !h.up() {
		h.nomination.afterLife = h.life
	}
	h.nomination.made = true
}

// checkRoles fails if a message of the host gives a role to a member that cannot fill it.
func (h *host) checkRoles(m protocol.Message) {
	switch m := m.(type) {
	case *protocol.Reconfigure:
		if h.follower == nil || !h.up() {
			return
		}
		wantsVote := protocol.HasMember(m.Change.Voters, h.peer.ID) && protocol.HasMember(h.process.Members().Learners, h.peer.ID)
		if wantsVote && h.length() == 0 && h.process.Images().Kept > 0 {
			h.w.fail(checkHealth, "%v requests its vote before its state machine is restored", h)
		}
	case *protocol.ClaimLeadership:
		h.nominate()
	case *protocol.TransferLeadership:
		if m.Target == h.peer.ID {
			h.nominate()
		}
		if m.Target == 0 || m.Ballot.Proposer != h.peer.ID || h.peer.Role != protocol.RoleServer {
			return
		}
		if to := h.w.hostOf(m.Target); to.nomination.afterLife == to.life {
			h.w.fail(checkHealth, "%v hands over to %v, which has been down since before the request", h, to)
		}
	}
}
