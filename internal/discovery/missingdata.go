package discovery

import (
	"context"

	"paxos/internal/node"
	"paxos/protocol"
)

// MissingData names the members whose data this node needs in order to lead beside a witness, or
// returns "". The arguments are what the node has last reported, because its event loop may hang.
func (t *Tracker) MissingData(members []node.Member, leader node.Leader) string {
	// The data that this node lacks may include the witness's addition, or its vote.
	if reported := t.Reported(); reported != nil {
		members = reported
	}
	var voters Voters
	for _, m := range members {
		connected := m.ID == t.identity.ID || t.connected(m.ID)
		witness := m.Kind == protocol.KindWitness
		if m.Voter || witness {
			voters.Add(m.ID, m.Address, connected)
			voters.Witness = voters.Witness || connected && witness
		}
	}
	return voters.MissingDataAt(t.identity.ID, leader.ID, leader.Leads)
}

// logMissingData logs the result of MissingData, once until the node is up to date again.
func (t *Tracker) logMissingData(ctx context.Context) {
	st, err := t.node.StatusContext(ctx)
	behind := st.Applied < st.Decided || t.Reported() != nil // otherwise it only waits for an election
	if err != nil || !behind || t.missingLogged {
		return
	}
	if problem := t.MissingData(st.Members, node.Leader{ID: st.Leader, Leads: st.Leads}); problem != "" {
		t.log.Warn("waiting for the only copy of older data", "problem", problem)
		t.missingLogged = true
	}
}
