package transcript

import (
	"fmt"

	"paxos/internal/core/describe"
	"paxos/protocol"
)

var style = describe.Style{Payloads: true}

// Recipient returns the recipients of a message, like "acceptors" or "acceptors,
// for acceptor-2".
func Recipient(s protocol.Send) string {
	if s.Only == (protocol.Peer{}) {
		return s.To.String()
	}
	return fmt.Sprintf("%s, for %s", s.To, style.Text(s.Only))
}

// Message returns a message's type and the fields that are not zero, like
// "prepare ballot=3.1.0001 from=1".
func Message(m protocol.Message) string { return style.Message(m) }
