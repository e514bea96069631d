package server

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"sync"
	"time"

	"paxos/internal/node"
	"paxos/internal/sys/httpx"
	"paxos/list"
)

// exchange is one request and its response. Exchanges are pooled together
// with their buffers: no part of one may be retained after the request.
type exchange struct {
	s    *Server
	w    http.ResponseWriter
	r    *http.Request
	code int // status of the response, 0 until it is sent

	bulk     bool     // see route.bulk
	body     []byte   // of the request
	reserved int64    // bytes of body reserved in Server.bodies
	payloads [][]byte // parts of body
	out      []byte   // response being built

	releaseTurn func()        // nil if the request got no turn; may be called more than once
	waited      time.Duration // for a turn or for memory; it counts toward the timeout

	// view is the list that a read has observed. The first piece of the response is built from it, so that a
	// policy cannot overtake a read before it begins. It is empty once the exchange may have waited for the client.
	view list.View
}

var exchanges = sync.Pool{New: func() any { return new(exchange) }}

// maxKeptBody and maxKeptOut limit the buffers, in bytes, that an
// exchange keeps for the next request. A response with 1024 indexes fits.
const (
	maxKeptBody = 8 << 10
	maxKeptOut  = 16 << 10
)

// end returns the exchange to the pool.
func (x *exchange) end() {
	x.endTurn()
	if x.reserved > 0 {
		x.s.bodies.release(x.reserved)
	}
	clear(x.payloads)
	kept := exchange{body: x.body[:0], payloads: x.payloads[:0], out: x.out[:0]}
	if cap(kept.body) > maxKeptBody {
		large := kept.body
		x.s.spareBodies.Put(&large)
		kept.body = nil
	}
	if cap(kept.out) > maxKeptOut {
		kept.out = nil
	}
	*x = kept
	exchanges.Put(x)
}

// handle processes one request. If a response cannot be completed, it aborts the
// connection, so that the client does not take a part for the complete response.
func (s *Server) handle(rt *route, w http.ResponseWriter, r *http.Request) {
	start := time.Now()
	x := exchanges.Get().(*exchange)
	x.s, x.w, x.r, x.code = s, w, r, 0
	err := x.runRevocable(rt)
	aborted := err != nil && x.code != 0
	switch {
	case x.revoked():
		err = errRevoked
		aborted = true
		x.code = cmp.Or(x.code, http.StatusUnauthorized) // for the metrics and the log
	case err != nil && !aborted:
		x.fail(x.explain(err))
	}
	if rt.audited() {
		x.auditEnd(rt, err)
	}
	if rt.bulk && r.Context().Err() == nil { // unless the sender has left; the context of x.r may have ended anyway
		x.reportRefusal(rt, err)
	}
	s.metrics.observe(rt, x.code, time.Since(start))
	x.end()
	if aborted {
		s.log.Debug("response aborted", "endpoint", rt.name, "client", r.RemoteAddr, "error", err)
		panic(http.ErrAbortHandler)
	}
}

// explain returns the failure for err. Requests other than
// POST change nothing, so their outcome is always notDone.
func (x *exchange) explain(err error) *failure {
	f := failureOf(err)
	if f.Code == "timeout" || f.Code == "unavailable" && errors.Is(err, context.DeadlineExceeded) {
		if reason := x.s.noMajority(); reason != "" && x.bulk {
			f.Message += "; " + reason // the message counts the values that were appended
		} else if reason != "" {
			f.Message = reason
		}
	}
	if x.bulk && f.status == http.StatusTooManyRequests {
		f.status = http.StatusServiceUnavailable // rsyslog before 8.2604 drops a batch after any 4xx
	}
	if x.r.Method != http.MethodPost {
		if f.Code == "timeout" {
			f.Code = "unavailable"
		}
		f.Outcome = notDone
	}
	return f
}

func (x *exchange) run(rt *route) error {
	if x.r.ContentLength != 0 { // stays until the body is read: net/http reads part of an unwanted one
		_ = http.NewResponseController(x.w).SetReadDeadline(time.Now().Add(x.s.limits.BodyTime))
	}
	if !rt.open {
		x.shareWithPages()
		if httpx.Excess(x.r) {
			return unavailable("too many connections: close idle ones, or reuse one for many requests").closing()
		}
		if err := x.s.authorizeRoute(rt, x.r); err != nil {
			return err
		}
		x.w.Header()[headerCluster] = x.s.cluster
		x.nameFounding()
	}
	if rt.body {
		x.bulk = rt.bulk
		if err := x.readBody(); err != nil {
			return err
		}
	} else if x.r.ContentLength != 0 {
		return bad("a %s request to this path must not have a body", x.r.Method).closing()
	}
	if !rt.open {
		if err := x.s.checkCluster(x.r.Header.Get(headerCluster), x.r.Header.Get(headerFounding)); err != nil {
			return err
		}
	}
	if rt.list && x.s.witness {
		return node.ErrWitness
	}
	if x.revoked() { // while the body arrived
		return errRevoked
	}
	if rt.audited() {
		x.auditStart(rt)
	}
	return rt.run(x)
}

// headerCluster has the id of the cluster: in a response the server's, in a request the one that the client expects.
const headerCluster = "Paxos-Cluster"

// checkCluster returns an error if a client expects another cluster. Its indexes and sessions mean something else here.
func (s *Server) checkCluster(cluster, founding string) error {
	if cluster != "" && cluster != s.cluster[0] {
		return otherCluster("cluster", s.cluster[0], cluster)
	}
	return s.checkFounding(founding)
}

// otherCluster returns the failure for a client that expects another id of some kind.
func otherCluster(kind, own, expected string) error {
	return &failure{status: http.StatusConflict, Code: "other_cluster", Outcome: notDone, Message: fmt.Sprintf(
		"this server belongs to %s %s, not to %.20q, and its list may differ, as after a restore; read this list from its start", kind, own, expected)}
}

// Header values that many responses share.
var (
	typeJSON         = []string{"application/json"}
	typeNDJSON       = []string{"application/x-ndjson"}
	typeEvents       = []string{mediaEvents + "; charset=utf-8"} // without it, Python's requests assumes Latin-1
	typeHTML         = []string{"text/html; charset=utf-8"}
	typePlain        = []string{"text/plain; charset=utf-8"}
	noSniff          = []string{"nosniff"}
	noStore          = []string{"no-store"}
	retryAfterSecond = []string{"1"}
	connectionClose  = []string{"close"}
)

// start sends the status and the headers.
func (x *exchange) start(code int, contentType []string) {
	x.endTurn() // the client may be slow to take the response
	h := x.w.Header()
	if h[headerCluster] != nil {
		x.nameFounding() // the request may have waited for the first election
	}
	h["Content-Type"] = contentType
	h["Cache-Control"] = noStore
	h["X-Content-Type-Options"] = noSniff
	if x.s.draining.Load() {
		h["Connection"] = connectionClose
	}
	x.code = code
	x.w.WriteHeader(code)
}

// reply sends x.out as the complete response.
func (x *exchange) reply() error { return x.sendAs(typeJSON, x.out) }

// sendAs sends a part of the response, and the headers before the first part:
// an error that occurs earlier can still be reported with its own status.
func (x *exchange) sendAs(contentType []string, part []byte) error {
	if x.code == 0 {
		x.start(http.StatusOK, contentType)
	}
	return x.send(part)
}

// send sends a part of the response, with its own deadline.
func (x *exchange) send(part []byte) error {
	x.view = list.View{}
	if x.r.Method == http.MethodHead {
		return nil
	}
	_ = http.NewResponseController(x.w).SetWriteDeadline(time.Now().Add(x.s.limits.WriteTime))
	if x.revoked() { // checked last, because this deadline may have replaced that of endRevoked
		return errRevoked
	}
	_, err := x.w.Write(part)
	return err
}

func (x *exchange) fail(f *failure) {
	if x.postponed(f) {
		x.retryLater(f)
		return
	}
	h := x.w.Header()
	if f.retryAfter {
		h["Retry-After"] = retryAfterSecond
	}
	if f.allow != "" {
		h["Allow"] = []string{f.allow}
	}
	if f.status == http.StatusUnauthorized {
		h["Www-Authenticate"] = []string{"Bearer"}
	}
	// After a 503, a balancer of connections must be able to choose another server.
	if f.closeConn || f.status == http.StatusServiceUnavailable {
		h["Connection"] = connectionClose
	}
	x.start(f.status, typeJSON)
	text, _ := json.Marshal(map[string]*failure{"error": f}) // strings always have an encoding
	_ = x.send(append(text, '\n'))                           // on error, the client has disconnected
}

// query returns the query parameters. Only the given names are allowed, each at most once.
func (x *exchange) query(names ...string) (url.Values, error) {
	if x.r.URL.RawQuery == "" {
		return nil, nil
	}
	q, err := url.ParseQuery(x.r.URL.RawQuery)
	if err != nil {
		return nil, bad("invalid query string: %v", err)
	}
	for name, values := range q {
		if !slices.Contains(names, name) {
			return nil, bad("unknown query parameter %.80q", name)
		}
		if len(values) > 1 {
			return nil, bad("duplicate query parameter %q", name)
		}
	}
	return q, nil
}

// index returns the query parameter name as an index, or otherwise if it is absent.
func index(q url.Values, name string, otherwise uint64) (uint64, error) {
	if !q.Has(name) {
		return otherwise, nil
	}
	return parseIndex("query parameter "+name, q.Get(name))
}

func parseIndex(what, text string) (uint64, error) {
	n, err := strconv.ParseUint(text, 10, 64)
	if err != nil {
		return 0, bad("%s must be a non-negative integer, not %.80q", what, text)
	}
	return n, nil
}

// waitingQuery returns the query of a request that has no parameters but timeout and, for plain values, lenient.
func (x *exchange) waitingQuery() (url.Values, error) {
	if x.bulk {
		return x.query("timeout", "lenient")
	}
	return x.query("timeout")
}

// waitingOnly is waitContext with waitingQuery.
func (x *exchange) waitingOnly() (context.Context, context.CancelFunc, error) {
	q, err := x.waitingQuery()
	if err != nil {
		return nil, nil, err
	}
	return x.waitContext(q)
}

// waitContext returns the context for a request that waits for the cluster. It fails
// at once if this server is cut off, while it is certain that the request has no effect.
func (x *exchange) waitContext(q url.Values) (context.Context, context.CancelFunc, error) {
	if err := x.s.cutOff(); err != nil {
		return nil, nil, err
	}
	return x.timeoutContext(q)
}

// timeoutContext returns a context with the timeout of the query, else that of the Timeout header, else the default.
func (x *exchange) timeoutContext(q url.Values) (context.Context, context.CancelFunc, error) {
	wait := x.s.limits.Wait
	text := q.Get("timeout")
	if text == "" {
		text = x.r.Header.Get("Timeout")
	}
	if text != "" {
		d, err := time.ParseDuration(text)
		if err != nil || d <= 0 {
			return nil, nil, bad("timeout must be a duration like 500ms or 10s, not %.80q", text)
		}
		wait = min(d, x.s.limits.MaxWait)
	}
	ctx, cancel := context.WithTimeout(x.r.Context(), wait-x.waited)
	return ctx, cancel, nil
}
