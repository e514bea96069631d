package server

import "net/http"

// A browser lets a page of another origin read a response only if the server allows that (CORS). The server does so
// if it requires a token and the request has one. A page must have been given the token: browsers never add it themselves.

var (
	anyOrigin       = []string{"*"}
	exposedHeaders  = []string{"*"}
	allowedMethods  = []string{"GET, POST"}
	allowedHeaders  = []string{"Authorization, *"} // the wildcard does not cover Authorization
	preflightMaxAge = []string{"7200"}             // in seconds
)

// takesPreflight reports whether r is a browser's question before a request to another origin, and the answer is yes.
func (s *Server) takesPreflight(r *http.Request) bool {
	return r.Method == http.MethodOptions && r.Header["Access-Control-Request-Method"] != nil && s.requiresToken()
}

// preflight lets the browser send the request, whose token is then checked like any other.
func (x *exchange) preflight() error {
	h := x.w.Header()
	h["Access-Control-Allow-Origin"] = anyOrigin
	h["Access-Control-Allow-Methods"] = allowedMethods
	h["Access-Control-Allow-Headers"] = allowedHeaders
	h["Access-Control-Max-Age"] = preflightMaxAge
	x.start(http.StatusNoContent, typePlain)
	return nil
}

// shareWithPages lets a page read the response to a request with a token. If the token is wrong, that is an error.
func (x *exchange) shareWithPages() {
	if x.r.Header["Origin"] != nil && x.r.Header.Get("Authorization") != "" && x.s.requiresToken() {
		x.w.Header()["Access-Control-Allow-Origin"] = anyOrigin
		x.w.Header()["Access-Control-Expose-Headers"] = exposedHeaders
	}
}
