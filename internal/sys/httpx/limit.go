package httpx

import (
	"context"
	"net"
	"net/http"
	"sync"
	"time"

	"paxos/internal/sys/system"
)

// excessConnections is the number of connections accepted above the limit when none is idle.
// They carry requests that must always be answered, and refusals of all others.
const excessConnections = 16

const (
	// Silent connections are a crowd if they take a quarter of the limit, and are at least minCrowd.
	minCrowd = 8
	// In a crowd, the time for a first request is divided by crowdHaste. That time determines how fast
	// connections are accepted, and clients wait behind the silent ones in the listener's queue.
	crowdHaste = 20
)

// Limit limits the open connections of a server. At the limit, a new connection replaces the oldest
// silent one, which has never sent a request, if that has had its time. Otherwise it replaces the
// one that has been idle longest. If none is idle, new connections wait briefly; then up to
// excessConnections of them are accepted and marked, see Excess, and later ones replace those
// that stall. So idle connections, however many, exclude neither clients nor peers, and busy
// ones do not exclude peers. Hijacked connections, which peers use, do not count.
type Limit struct {
	limit int
	grace time.Duration
	moved chan struct{} // a connection ended or became idle; capacity 1

	mu     sync.Mutex
	open   map[net.Conn]usage
	excess map[net.Conn]*handling
	full   time.Time // time at which the limit was reached; zero: below it
}

// usage is the state of an open connection: http.StateNew while it is silent, StateActive or StateIdle.
type usage struct {
	state http.ConnState
	since time.Time
}

// NewLimit returns a Limit for that many connections. quiet is the time in which a new connection must
// send a request before it may be replaced, and the time that new ones wait while all are busy.
func NewLimit(limit int, quiet time.Duration) *Limit {
	return &Limit{limit: limit, grace: quiet, moved: make(chan struct{}, 1), open: make(map[net.Conn]usage), excess: make(map[net.Conn]*handling)}
}

// Apply makes s report its connections to l. s must have its Handler, and serve on a Listener of l.
func (l *Limit) Apply(s *http.Server) {
	s.ConnState = l.state
	s.ConnContext = func(ctx context.Context, conn net.Conn) context.Context {
		ctx = context.WithValue(ctx, connKey{}, conn)
		l.mu.Lock()
		defer l.mu.Unlock()
		if h := l.excess[conn]; h != nil {
			return context.WithValue(ctx, excessKey{}, h)
		}
		return ctx
	}
	handler := s.Handler
	s.Handler = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if h, ok := r.Context().Value(excessKey{}).(*handling); ok {
			l.setRuns(h, true)
			defer l.setRuns(h, false)
		}
		handler.ServeHTTP(w, r)
	})
}

type excessKey struct{}

// handling is the state of the handler on a connection above the limit. mu guards it.
type handling struct {
	runs  bool
	since time.Time // net/http sends the answer only after the handler has returned
}

func (l *Limit) setRuns(h *handling, runs bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	*h = handling{runs: runs, since: time.Now()}
}

// Excess reports whether a request arrived on a connection above the limit. The server must
// refuse it and close the connection, unless it is a request that must always be answered.
func Excess(r *http.Request) bool { return r.Context().Value(excessKey{}) != nil }

func (l *Limit) state(conn net.Conn, state http.ConnState) {
	l.mu.Lock()
	switch state {
	case http.StateNew, http.StateIdle, http.StateActive:
		l.open[conn] = usage{state, time.Now()}
	case http.StateHijacked, http.StateClosed:
		delete(l.open, conn)
		delete(l.excess, conn)
	}
	full := len(l.open) >= l.limit-1
	l.mu.Unlock()
	if full && state != http.StateNew && state != http.StateActive {
		select {
		case l.moved <- struct{}{}:
		default:
		}
	}
}

// Count returns the number of open connections.
func (l *Limit) Count() int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return len(l.open)
}

// Idle returns the number of connections that may be closed for new ones.
func (l *Limit) Idle() (n int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, u := range l.open {
		if u.state == http.StateIdle || u.state == http.StateNew && time.Since(u.since) >= l.grace {
			n++
		}
	}
	return n
}

// admit waits until there is capacity for conn, or closed is closed.
func (l *Limit) admit(conn net.Conn, closed <-chan struct{}) {
	for {
		victim, wait := l.place(conn)
		if victim != nil {
			_ = victim.Close() // no request is being executed on it; state reports its end
		} else if wait == 0 {
			return
		}
		select {
		case <-l.moved:
		case <-time.After(wait):
		case <-closed:
			return
		}
	}
}

// place admits conn if there is capacity: wait is 0 then. Otherwise the caller
// must close victim, if not nil, and call place again after at most wait.
func (l *Limit) place(conn net.Conn) (victim net.Conn, wait time.Duration) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.open) < l.limit {
		l.full = time.Time{}
		return nil, 0
	}
	if l.full.IsZero() {
		l.full = time.Now()
	}
	victim, from := l.nextVictim()
	if victim != nil && time.Until(from) <= 0 {
		l.full = time.Time{}
		return victim, l.grace
	}
	if len(l.open) >= l.limit+excessConnections {
		stalled := l.stalledExcess()
		if stalled == nil {
			return nil, max(l.grace/crowdHaste, time.Millisecond)
		}
		// Its place is free at once, because net/http lingers before it reports the end.
		delete(l.open, stalled)
		delete(l.excess, stalled)
		return stalled, time.Millisecond
	}
	busy := time.Since(l.full)
	if busy >= l.grace {
		l.excess[conn] = new(handling)
		return nil, 0
	}
	if wait = max(l.grace-busy, l.grace/10); victim != nil {
		wait = min(wait, time.Until(from))
	}
	return nil, max(wait, time.Millisecond)
}

// stalledExcess returns a connection above the limit that only waits for its client, and has had its time, or nil. The caller holds mu.
func (l *Limit) stalledExcess() net.Conn {
	for conn, h := range l.excess {
		u, open := l.open[conn]
		patience := l.grace / crowdHaste // for the rest of a request that has its answer
		if u.state == http.StateNew {
			patience = l.grace / 2 // it may be a distant peer in its TLS handshake
		}
		if open && !h.runs && min(time.Since(u.since), time.Since(h.since)) >= patience {
			return conn
		}
	}
	return nil
}

// nextVictim returns the connection to close for a new one, or nil if all are
// busy, and the time from which it may be closed. The caller holds mu.
func (l *Limit) nextVictim() (victim net.Conn, from time.Time) {
	var silent, idle net.Conn // the oldest ones
	var silentSince, idleSince time.Time
	silents := 0
	for conn, u := range l.open {
		switch u.state {
		case http.StateNew:
			if silents++; silent == nil || u.since.Before(silentSince) {
				silent, silentSince = conn, u.since
			}
		case http.StateIdle:
			if idle == nil || u.since.Before(idleSince) {
				idle, idleSince = conn, u.since
			}
		}
	}
	switch {
	case silents >= max(l.limit/4, minCrowd):
		return silent, silentSince.Add(l.grace / crowdHaste)
	case silent != nil && (idle == nil || time.Since(silentSince) >= l.grace):
		return silent, silentSince.Add(l.grace)
	}
	return idle, idleSince
}

// Listener returns a listener that applies the limit to each connection it accepts.
// On Linux, it also limits the unsent bytes in each connection's socket.
func (l *Limit) Listener(inner net.Listener) net.Listener {
	return &listener{Listener: inner, limit: l, closed: make(chan struct{})}
}

type listener struct {
	net.Listener
	limit  *Limit
	once   sync.Once
	closed chan struct{}
}

// Accept implements net.Listener.
func (l *listener) Accept() (net.Conn, error) {
	conn, err := l.Listener.Accept()
	if err == nil {
		limitUnsent(conn, maxUnsent)
		l.limit.admit(conn, l.closed)
	}
	return conn, err
}

// Close implements net.Listener.
func (l *listener) Close() error {
	l.once.Do(func() { close(l.closed) })
	return l.Listener.Close()
}

const (
	// reservedFiles is the number of file descriptors that clients cannot use: about 30
	// for the store and the runtime, two for each peer, 32 for a metrics listener, and the
	// rest for files that are opened briefly (segments, images, backups, inspection).
	reservedFiles = 128
	// minConnections is the number of connections that any limit allows.
	minConnections = 16
)

// LimitWithin returns how many of the wanted connections the limit on open files
// allows.
func LimitWithin(wanted int) int {
	files, known := system.MaxFiles()
	if !known {
		return wanted
	}
	return within(wanted, files)
}

func within(wanted int, files uint64) int {
	files -= uint64(system.OptionalFiles(files))
	if files >= uint64(wanted)+reservedFiles+excessConnections {
		return wanted
	}
	return min(wanted, max(minConnections, int(files)-reservedFiles-excessConnections))
}
