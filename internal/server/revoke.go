package server

import (
	"context"
	"errors"
	"net/http"
	"sync"
	"time"
)

// errRevoked is the cause in the context of a request whose token is no longer valid.
var errRevoked = errors.New("the token was revoked")

// bearers are the open requests that have a token.
type bearers struct {
	mu   sync.Mutex
	open map[*exchange]revocable
}

type revocable struct {
	route  *route
	cancel context.CancelCauseFunc
}

// runRevocable is run for a request that endRevoked may end. The request is
// registered before its token is checked, so it misses no change of the tokens.
func (x *exchange) runRevocable(rt *route) error {
	if rt.open || x.r.Header.Get("Authorization") == "" {
		return x.run(rt)
	}
	ctx, cancel := context.WithCancelCause(x.r.Context())
	defer cancel(nil)
	x.r = x.r.WithContext(ctx)
	b := &x.s.bearers
	b.mu.Lock()
	b.open[x] = revocable{route: rt, cancel: cancel}
	b.mu.Unlock()
	defer func() {
		b.mu.Lock()
		defer b.mu.Unlock()
		delete(b.open, x)
	}()
	return x.run(rt)
}

// revoked reports whether endRevoked has ended the request.
func (x *exchange) revoked() bool { return context.Cause(x.r.Context()) == errRevoked }

// endRevoked ends the open requests that the current tokens do not permit.
func (s *Server) endRevoked() {
	s.bearers.mu.Lock()
	defer s.bearers.mu.Unlock()
	for x, b := range s.bearers.open {
		if s.authorizeRoute(b.route, x.r) == nil {
			continue
		}
		b.cancel(errRevoked)
		// The context does not end a wait for the client.
		control := http.NewResponseController(x.w)
		_ = control.SetReadDeadline(time.Now())
		_ = control.SetWriteDeadline(time.Now())
	}
}
