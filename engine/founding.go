package engine

import (
	"net/http"

	"paxos/protocol"
)

// Founding returns the random id that tells this cluster from all others, also from those with the same name and
// addresses. It is 0 until the first leader has had it decided, which waits for members that run an earlier release.
func (e *Engine) Founding() protocol.FoundingID {
	if !e.hasJoined() {
		return 0
	}
	return e.node.Founding()
}

// authorizePeer checks a node that connects to this one. Only an authorized one may stop it.
func (e *Engine) authorizePeer(r *http.Request) error {
	if err := e.options.authorize(r); err != nil {
		return err
	}
	return e.members.Hear(r)
}
