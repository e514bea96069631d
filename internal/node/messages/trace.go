package messages

import (
	"reflect"

	"github.com/hashicorp/go-hclog"

	"paxos/internal/core/control"
	"paxos/internal/core/describe"
	"paxos/protocol"
)

// traces reports whether log, which may be nil, takes a line for each message. Callers
// ask first, because even the arguments of a line that is not logged are allocated.
func traces(log hclog.Logger) bool { return log != nil && log.IsTrace() }

// trace logs that a message of sender was "sent" to a peer or a group, or "received" from a peer.
func trace(log hclog.Logger, event string, peer any, sender protocol.NodeID, msg protocol.Message) {
	kind, fields := msg.Type().String(), any(msg)
	if c := control.Decode(sender, msg); c != nil { // it would look like a Promise or a Fetch with absurd numbers
		kind, fields = reflect.TypeOf(c).Name(), c
	}
	var style describe.Style
	pairs := []any{"peer", style.Text(peer)}
	for name, text := range style.Fields(fields) {
		pairs = append(pairs, name, text)
	}
	log.Trace(event+" "+kind, pairs...)
}

// recipient returns the peer or the group that a message is for.
func recipient(s protocol.Send) any {
	if s.Only != (protocol.Peer{}) {
		return s.Only
	}
	return s.To
}
