package server

import (
	"maps"
	"net/http"
	"path"
	"slices"
	"strings"

	"github.com/prometheus/client_golang/prometheus"
)

// route is an endpoint.
type route struct {
	method string
	path   string // as in http.ServeMux
	name   string // in metrics
	run    func(*exchange) error
	body   bool // requests may have a body
	bulk   bool // the body may have maxBulkBytes
	open   bool // requires no token
	public bool // requires none with Options.PublicReads
	stats  bool // is not public, but Options.ReadToken permits it
	admin  bool // requires Options.AdminToken, if that is set
	list   bool // needs the list, which a witness does not have
	probe  bool // also answers OPTIONS, the default method of HAProxy's health check

	took prometheus.Observer // of responses with status 200
}

// The endpoints, in the order of docs/reference/http-api.md.
var routes = []route{
	{method: "GET", path: "/server_id", run: (*exchange).serverID},
	{method: "POST", path: "/proposer/client-request", run: (*exchange).clientRequest, body: true, list: true},
	{method: "POST", path: "/v1/list", run: (*exchange).append, body: true, list: true},
	{method: "POST", path: "/v1/sessions", run: (*exchange).openSession, body: true, list: true},
	{method: "POST", path: "/v1/values", run: (*exchange).appendBulk, body: true, bulk: true, list: true},
	{method: "GET", path: "/v1/list", run: (*exchange).list, list: true, public: true},
	{method: "GET", path: "/v1/list/length", run: (*exchange).length, list: true, public: true},
	{method: "GET", path: "/v1/list/{index}", run: (*exchange).entry, list: true, public: true},
	{method: "GET", path: pathWatch, run: (*exchange).watch, list: true, public: true},
	{method: "POST", path: "/v1/trim", run: (*exchange).trim, body: true, list: true, admin: true},
	{method: "GET", path: "/v1/retention", run: (*exchange).retention, list: true, public: true},
	{method: "POST", path: "/v1/retention", run: (*exchange).setRetention, body: true, list: true, admin: true},
	{method: "GET", path: "/v1/status", run: (*exchange).status, public: true},
	{method: "GET", path: "/v1/members", run: (*exchange).members, public: true},
	{method: "POST", path: "/v1/members", run: (*exchange).changeMembers, body: true, admin: true},
	{method: "GET", path: pathBackup, run: (*exchange).backup, list: true},
	{method: "POST", path: "/v1/leader", run: (*exchange).transferLeader, body: true, admin: true},
	{method: "GET", path: "/metrics", run: (*exchange).metricsPage, stats: true},
	{method: "GET", path: "/healthz", run: (*exchange).health, open: true, probe: true},
	{method: "GET", path: "/readyz", run: (*exchange).ready, open: true, probe: true},
}

// pathPeer is the endpoint for connections between servers.
const pathPeer = "/peer"

// Handler returns the handler for all requests.
func (s *Server) Handler() http.Handler { return s.handler }

func (s *Server) newHandler() http.Handler {
	mux := http.NewServeMux()
	for path, byMethod := range s.paths() {
		mux.Handle(path, s.pathHandler(byMethod))
	}
	if s.peer != nil {
		mux.Handle("GET "+pathPeer, s.peer)
	}
	nothing := s.refusal(notFound("no such path"))
	front := s.measured("GET /", route{run: (*exchange).page, open: true})
	mux.HandleFunc("/", func(w http.ResponseWriter, r *http.Request) {
		if wantsPage(r) {
			s.handle(front, w, r)
			return
		}
		s.handle(nothing, w, r)
	})
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		// ServeMux would answer with an HTML page: a redirect to the clean path, or an error.
		if p := r.URL.Path; p == "" || p[0] != '/' || p != path.Clean(p) {
			s.handle(nothing, w, r)
			return
		}
		mux.ServeHTTP(w, r)
	})
}

// paths returns the routes by path and method. HEAD is GET without a body.
func (s *Server) paths() map[string]map[string]*route {
	paths := make(map[string]map[string]*route)
	for _, r := range routes {
		rt := s.measured(r.method+" "+r.path, r)
		if paths[rt.path] == nil {
			paths[rt.path] = make(map[string]*route)
		}
		paths[rt.path][rt.method] = rt
		if rt.method == http.MethodGet {
			paths[rt.path][http.MethodHead] = rt
		}
		if rt.probe {
			paths[rt.path][http.MethodOptions] = rt
		}
	}
	return paths
}

// pathHandler returns the handler for requests to one path.
func (s *Server) pathHandler(byMethod map[string]*route) http.Handler {
	allow := strings.Join(slices.Sorted(maps.Keys(byMethod)), ", ")
	wrong := s.refusal(&failure{status: http.StatusMethodNotAllowed, Code: "method_not_allowed", Outcome: notDone, allow: allow,
		Message: "method not allowed here: use " + allow})
	preflight := s.measured("none", route{open: true, run: (*exchange).preflight})
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		rt := byMethod[r.Method]
		switch {
		case rt != nil:
		case s.takesPreflight(r):
			rt = preflight
		default:
			rt = wrong
		}
		s.handle(rt, w, r)
	})
}

// refusal returns a route that answers every request with f.
func (s *Server) refusal(f *failure) *route {
	return s.measured("none", route{body: true, run: func(*exchange) error { return f }})
}

// measured returns a copy of rt with its name and this server's metrics, so that requests need not look them up.
func (s *Server) measured(name string, rt route) *route {
	rt.name, rt.took = name, s.metrics.requests.WithLabelValues(name, "200")
	return &rt
}
