package engine

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"strings"

	"paxos/internal/sys/httpx"
	"paxos/internal/sys/platform"
)

// Invariant: unless Options.Insecure is set, a request to PeerPath has an effect only if it
// has each secret that the node has, or if the node has none and the request has arrived on loopback.

const exposureRemedy = `give all nodes the same Options.Token, such as the output of "paxos keygen", or ClientCAs in ServeTLS; ` +
	"or listen on 127.0.0.1; or let every host in with Options.Insecure"

// checkExposure returns an error if other hosts could reach the node, and it has no secret.
func (o *Options) checkExposure() (err error) {
	_, accepted := o.tokens()
	p := platform.Protection{Secret: len(accepted) > 0, Insecure: o.Insecure}
	switch {
	case o.host != nil: // StartHost has checked its listener
	case o.Listener != nil:
		err = p.CheckListener(o.Listener.Addr())
	case o.Mount:
		err = p.CheckAddress(o.Self)
	default:
		err = p.CheckBind(o.Self, platform.Of(o.Dir).Listen)
	}
	if err != nil && !o.requiresCertificates() {
		return fmt.Errorf("%w: %s", err, exposureRemedy)
	}
	return nil
}

// requiresCertificates reports whether a node that calls now needs a certificate.
// An error of GetConfigForClient counts, because it refuses the call.
func (o *Options) requiresCertificates() bool {
	self, _ := netip.ParseAddrPort(o.Self) // the zero address for a name
	ctx := context.WithValue(context.Background(), http.LocalAddrContextKey, net.TCPAddrFromAddrPort(self))
	required, err := o.checkCertificate((&http.Request{RemoteAddr: o.Self}).WithContext(ctx))
	return required || err != nil
}

// authorize returns an error if a peer's request must be refused.
func (o *Options) authorize(r *http.Request) error {
	certified, err := o.checkCertificate(r)
	if err != nil || o.Insecure {
		return err
	}
	_, accepted := o.tokens()
	// Start cannot see where the program's own server listens, nor what the functions in the options will return.
	if local, ok := r.Context().Value(http.LocalAddrContextKey).(*net.TCPAddr); ok {
		if err := (platform.Protection{Secret: certified || len(accepted) > 0}).CheckListener(local); err != nil {
			return fmt.Errorf("%w: %s", err, exposureRemedy)
		}
	}
	return httpx.CheckPeer(r, accepted)
}

// refusePeer answers a request that authorize has refused.
func refusePeer(w http.ResponseWriter, err error) {
	if errors.Is(err, httpx.ErrPeerToken) {
		httpx.RefusePeer(w, err)
		return
	}
	http.Error(w, err.Error(), http.StatusForbidden)
}

// tokens returns the result of GetTokens, or what follows from Token.
func (o *Options) tokens() (send, accept []string) {
	if o.GetTokens != nil {
		return o.GetTokens()
	}
	accept = strings.Fields(o.Token)
	return accept[:min(1, len(accept))], accept
}

// withTokens returns a function that completes the header of a request with introduce, and with the tokens of that time.
func (o *Options) withTokens(introduce func(http.Header)) func(http.Header) {
	return func(h http.Header) {
		introduce(h)
		tokens, _ := o.tokens()
		httpx.SendToken(h, tokens)
	}
}

// validTokens reports whether a text has a token, and at most one on each line.
// The words of a phrase must not count as tokens of their own.
func validTokens(lines string) bool {
	for line := range strings.Lines(lines) {
		if !httpx.ValidToken(strings.TrimSpace(line)) {
			return false
		}
	}
	return strings.TrimSpace(lines) != ""
}
