package server

import (
	"crypto/sha256"
	"crypto/subtle"
	"net/http"
	"strings"
	"sync/atomic"

	"paxos/internal/sys/httpx/browser"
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

// access is what the token of a request permits. Each level includes the lower ones.
type access int

const (
	accessNone access = iota // no token, or a wrong one
	accessRead
	accessWrite
	accessAdmin
)

func (s *Server) accessOf(r *http.Request) access {
	switch {
	case s.adminToken.sentWith(r):
		return accessAdmin
	case s.token.sentWith(r):
		return accessWrite
	case s.readToken.sentWith(r):
		return accessRead
	}
	return accessNone
}

// accessFor returns the access that permits a route.
func (s *Server) accessFor(rt *route) access {
	switch {
	case rt.admin && s.adminToken.required():
		return accessAdmin
	case rt.public, rt.stats:
		return accessRead
	}
	return accessWrite
}

// requiresToken reports whether requests other than the administrative ones need a token.
func (s *Server) requiresToken() bool { return s.token.required() || s.readToken.required() }

// readsPublicly reports whether r is an anonymous request to a server with public reads.
func (s *Server) readsPublicly(r *http.Request) bool {
	return s.public && s.requiresToken() && r.Header.Get("Authorization") == ""
}

// readOnly reports whether the sender of r may read, but not append.
func (s *Server) readOnly(r *http.Request) bool {
	return s.readsPublicly(r) || s.accessOf(r) == accessRead
}

// authorizeRoute checks the token of a request to a route that is not open.
// If no token is required, it rejects requests from other sites' web pages, which a token would keep out.
func (s *Server) authorizeRoute(rt *route, r *http.Request) error {
	const needsAdmin = "this request requires the admin token: send the token in the servers' --admin-token-file (commands take it with --token-file)"
	has := s.accessOf(r)
	switch needs := s.accessFor(rt); {
	case has >= needs:
		return nil
	case needs == accessAdmin && has == accessNone:
		return unauthorized(needsAdmin)
	case needs == accessAdmin:
		return forbidden(needsAdmin)
	case has == accessRead:
		return forbidden("this token permits only reads: send the token in the servers' --token-file")
	case rt.public && s.readsPublicly(r) && s.browsers.Check(r) == nil:
		return nil
	case s.requiresToken():
		return unauthorized("valid bearer token required")
	}
	if err := s.browsers.Check(r); err != nil {
		return forbidden(err.Error())
	}
	return nil
}

func unauthorized(message string) *failure {
	return &failure{status: http.StatusUnauthorized, Code: "unauthorized", Outcome: notDone, closeConn: true, Message: message}
}

func forbidden(message string) *failure {
	return &failure{status: http.StatusForbidden, Code: browser.Code, Outcome: notDone, closeConn: true, Message: message}
}
