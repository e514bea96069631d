package server

import (
	"crypto/sha256"
	"crypto/subtle"
	"net/http"
	"strings"
	"sync/atomic"

	"paxos/internal/httpx/browser"
)

// secret is a set of bearer tokens that can be replaced while requests are checked. The zero value requires none.
type secret struct {
	sums atomic.Pointer[[][sha256.Size]byte]
}

// set replaces the tokens by the lines of a text. Only the empty string ends the need for a token.
func (t *secret) set(lines string) {
	if lines == "" {
		t.sums.Store(nil)
		return
	}
	var sums [][sha256.Size]byte
	for line := range strings.Lines(lines) {
		if token := strings.TrimSpace(line); token != "" {
			sums = append(sums, sha256.Sum256([]byte(token)))
		}
	}
	t.sums.Store(&sums)
}

func (t *secret) required() bool { return t.sums.Load() != nil }

// sentWith reports whether r has one of the tokens. It compares in constant time.
func (t *secret) sentWith(r *http.Request) bool {
	sums := t.sums.Load()
	if sums == nil {
		return false
	}
	scheme, given, _ := strings.Cut(r.Header.Get("Authorization"), " ")
	sum := sha256.Sum256([]byte(strings.TrimLeft(given, " ")))
	matches := 0
	for _, want := range *sums {
		matches += subtle.ConstantTimeCompare(sum[:], want[:])
	}
	return strings.EqualFold(scheme, "Bearer") && matches > 0
}

// authorizeRoute checks the token of a request to a route that is not open.
func (s *Server) authorizeRoute(rt *route, r *http.Request) error {
	if rt.admin {
		return s.authorizeAdmin(r)
	}
	return s.authorize(r, rt.public)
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
