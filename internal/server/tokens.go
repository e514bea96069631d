package server

import (
	"net/http"

	"paxos/internal/sys/httpx"
)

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
	case s.adminToken.SentWith(r):
		return accessAdmin
	case s.token.SentWith(r):
		return accessWrite
	case s.readToken.SentWith(r):
		return accessRead
	}
	return accessNone
}

// accessFor returns the access that permits a route.
func (s *Server) accessFor(rt *route) access {
	switch {
	case rt.admin && s.adminToken.Required():
		return accessAdmin
	case rt.public, rt.stats:
		return accessRead
	}
	return accessWrite
}

// requiresToken reports whether requests other than the administrative ones need a token.
func (s *Server) requiresToken() bool { return s.token.Required() || s.readToken.Required() }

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
	case rt.public && s.readsPublicly(r) && s.browsers.CheckPublic(r) == nil:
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
	return &failure{status: http.StatusForbidden, Code: httpx.BrowserCode, Outcome: notDone, closeConn: true, Message: message}
}
