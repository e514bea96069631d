package server

import (
	"crypto/sha256"
	"crypto/subtle"
	"net/http"
	"strings"
	"sync/atomic"

	"paxos/internal/httpx/browser"
)

// secret is a bearer token that can be replaced while requests are checked. The zero value has none.
type secret struct {
	sum atomic.Pointer[[sha256.Size]byte]
}

// set replaces the token. The empty string removes it.
func (t *secret) set(token string) {
	if token == "" {
		t.sum.Store(nil)
		return
	}
	sum := sha256.Sum256([]byte(token))
	t.sum.Store(&sum)
}

func (t *secret) required() bool { return t.sum.Load() != nil }

// sentWith reports whether there is a token, and r has it. It compares in constant time.
func (t *secret) sentWith(r *http.Request) bool {
	want := t.sum.Load()
	if want == nil {
		return false
	}
	scheme, given, _ := strings.Cut(r.Header.Get("Authorization"), " ")
	sum := sha256.Sum256([]byte(strings.TrimLeft(given, " ")))
	return strings.EqualFold(scheme, "Bearer") && subtle.ConstantTimeCompare(sum[:], want[:]) == 1
}

// readOnly reports whether r is an anonymous request to a server with public reads.
func (s *Server) readOnly(r *http.Request) bool {
	return s.public && s.token.required() && r.Header.Get("Authorization") == ""
}

// authorize checks the bearer token. public is set for what Options.PublicReads allows.
// If no token is required, it rejects requests from other sites' web pages, which a token would keep out.
func (s *Server) authorize(r *http.Request, public bool) error {
	switch {
	case s.token.sentWith(r), s.adminToken.sentWith(r):
		return nil
	case public && s.readOnly(r) && s.browsers.Check(r) == nil:
		return nil
	case s.token.required():
		return unauthorized("valid bearer token required")
	}
	if err := s.browsers.Check(r); err != nil {
		return forbidden(err.Error())
	}
	return nil
}

// authorizeAdmin is authorize for a request that needs the admin token, if the server has one.
func (s *Server) authorizeAdmin(r *http.Request) error {
	const remedy = "this request requires the admin token: send the token in the servers' --admin-token-file (commands take it with --token-file)"
	switch {
	case !s.adminToken.required():
		return s.authorize(r, false)
	case s.adminToken.sentWith(r):
		return nil
	case s.token.sentWith(r):
		return forbidden(remedy)
	}
	return unauthorized(remedy)
}

func unauthorized(message string) *failure {
	return &failure{status: http.StatusUnauthorized, Code: "unauthorized", Outcome: notDone, closeConn: true, Message: message}
}

func forbidden(message string) *failure {
	return &failure{status: http.StatusForbidden, Code: browser.Code, Outcome: notDone, closeConn: true, Message: message}
}
