package node

import (
	"fmt"

	"paxos/internal/node/messages"
	"paxos/protocol"
)

// audit is the last administrative request that was logged. Senders repeat a request until it is decided.
type audit struct {
	request string
	from    protocol.Peer
	at      protocol.Time
}

// logRequest logs an administrative request to the leader of the multicast
// roles. List servers log theirs in package server, which knows the client.
func (l *loop) logRequest(now protocol.Time, e messages.Envelope) {
	if l.o.Self.Role != protocol.RoleProposer {
		return
	}
	request := describeRequest(e.Msg)
	if request == "" || !l.machine.Leading() {
		return
	}
	if last := l.audit; request == last.request && e.From.Peer == last.from && now.Sub(last.at) < statusEvery {
		return
	}
	l.audit = audit{request: request, from: e.From.Peer, at: now}
	l.o.Log.Info("administrative request received", "request", request, "client", e.Source.String(), "from", fmt.Sprintf("%s %s", e.From.Role, e.From.ID))
}

// describeRequest returns an administrative request in words, or "" for other messages.
func describeRequest(msg protocol.Message) string {
	switch m := msg.(type) {
	case *protocol.Retain:
		if m.Policy != nil {
			return fmt.Sprintf("set the retention to %+v", *m.Policy)
		}
		if m.Requested() {
			return fmt.Sprint("trim before ", m.Before)
		}
	case *protocol.Reconfigure:
		return fmt.Sprintf("change the members to voters %v, learners %v", protocol.IDs(m.Change.Voters), protocol.IDs(m.Change.Learners))
	}
	return ""
}
