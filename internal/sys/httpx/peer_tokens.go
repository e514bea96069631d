package httpx

import (
	"errors"
	"net/http"
	"strings"
)

// peerHeaders carry the tokens of a peer. Proxies refuse a request that repeats Authorization.
var peerHeaders = [...]string{"Authorization", "Paxos-Authorization"}

// ErrPeerToken is returned on both sides of a request that is refused for its token.
var ErrPeerToken = errors.New("wrong token: give all nodes the same token files (Options.Token)")

// SendToken adds the first two tokens to the header of a request to a peer.
func SendToken(h http.Header, tokens []string) {
	for i, token := range tokens[:min(len(tokens), len(peerHeaders))] {
		h.Set(peerHeaders[i], "Bearer "+token)
	}
}

// CheckPeer returns an error unless a peer has sent one of the accepted tokens, or there are none.
func CheckPeer(r *http.Request, accepted []string) error {
	if len(accepted) == 0 {
		return nil
	}
	var tokens Tokens
	tokens.Set(strings.Join(accepted, "\n"))
	for _, name := range peerHeaders {
		if tokens.match(r.Header.Get(name)) {
			return nil
		}
	}
	return ErrPeerToken
}

// RefusePeer answers a request that CheckPeer has refused.
func RefusePeer(w http.ResponseWriter, err error) {
	w.Header().Set("WWW-Authenticate", "Bearer")
	Refuse(w, http.StatusUnauthorized, "unauthorized", err.Error())
}
