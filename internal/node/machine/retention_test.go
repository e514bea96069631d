package machine

import (
	"testing"

	"paxos/protocol"
	"paxos/storage"
)

func TestOnlyALearnerGetsTrimmedValuesFromTheLog(t *testing.T) {
	for _, c := range []struct {
		role    protocol.Role
		first   protocol.Instance
		fromLog bool
	}{
		{protocol.RoleAcceptor, 10, false},
		{protocol.RoleAcceptor, 11, true},
		{protocol.RoleLearner, 10, true},
	} {
		m := newTestMachine(t)
		m.retention.obsolete.checkpointed(&storage.Checkpoint{Applied: 10}, 1000)
		m.retention.obsolete.checkpointed(&storage.Checkpoint{Applied: 20, Floor: 1}, 2000)
		from := protocol.Sender{Peer: protocol.Peer{Role: c.role, ID: 2}}
		m.replayFromLog(from, protocol.Span{First: c.first, Last: 20}, &protocol.Trimmed{Trim: 20})
		if fromLog := len(m.requests) == 1; fromLog != c.fromLog || len(m.requests)+len(m.out.Now) != 1 {
			t.Errorf("%+v: %d requests for the log, and %d answers", c, len(m.requests), len(m.out.Now))
		}
	}
}
