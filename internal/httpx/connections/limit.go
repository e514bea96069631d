package connections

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

// Limit limits the open connections of a server. At the limit, a new connection replaces the
// one that has been idle longest. If none is idle, new connections wait briefly; then up to
// extra of them are accepted and marked, see Excess. So idle connections, however many,
// exclude neither clients nor peers. Hijacked connections, which peers use, do not count.
type Limit struct {
	limit int
	grace time.Duration
	moved chan struct{} // a connection ended or became idle; capacity 1

	mu     sync.Mutex
	open   map[net.Conn]time.Time // time from which it may be closed for another; zero: busy
	excess map[net.Conn]bool
	full   time.Time // time at which the limit was reached; zero: below it
}

// New returns a Limit for that many connections. quiet is the time in which a new connection must
// send a request before it may be replaced, and the time that new ones wait while all are busy.
func New(limit int, quiet time.Duration) *Limit {
	return &Limit{limit: limit, grace: quiet, moved: make(chan struct{}, 1), open: make(map[net.Conn]time.Time), excess: make(map[net.Conn]bool)}
}

// Apply makes s report its connections to l. s must serve on a Listener of l.
func (l *Limit) Apply(s *http.Server) {
	s.ConnState = l.state
	s.ConnContext = func(ctx context.Context, conn net.Conn) context.Context {
		l.mu.Lock()
		defer l.mu.Unlock()
		if l.excess[conn] {
			return context.WithValue(ctx, excessKey{}, true)
		}
		return ctx
	}
}

type excessKey struct{}

// Excess reports whether a request arrived on a connection above the limit. The server must
// refuse it and close the connection, unless it is a request that must always be answered.
func Excess(r *http.Request) bool { return r.Context().Value(excessKey{}) != nil }

func (l *Limit) state(conn net.Conn, state http.ConnState) {
	l.mu.Lock()
	switch state {
	case http.StateNew:
		l.open[conn] = time.Now().Add(l.grace)
	case http.StateIdle:
		l.open[conn] = time.Now()
	case http.StateActive:
		l.open[conn] = time.Time{}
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
	for _, from := range l.open {
		if !from.IsZero() && time.Until(from) <= 0 {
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
			_ = victim.Close() // it is idle, so nothing is lost; state reports its end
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
	var oldest time.Time
	for candidate, from := range l.open {
		if !from.IsZero() && (victim == nil || from.Before(oldest)) {
			victim, oldest = candidate, from
		}
	}
	if victim != nil && time.Until(oldest) <= 0 {
		l.full = time.Time{}
		return victim, l.grace
	}
	busy := time.Since(l.full)
	if busy >= l.grace && len(l.open) < l.limit+excessConnections {
		l.excess[conn] = true
		return nil, 0
	}
	if wait = max(l.grace-busy, l.grace/10); victim != nil {
		wait = min(wait, time.Until(oldest))
	}
	return nil, max(wait, time.Millisecond)
}

// Listener returns a listener that applies the limit to each connection it accepts.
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

// Within returns how many of the wanted connections the limit on open files
// allows.
func Within(wanted int) int {
	files, known := system.MaxFiles()
	if !known {
		return wanted
	}
	return within(wanted, files)
}

func within(wanted int, files uint64) int {
	if files >= uint64(wanted)+reservedFiles+excessConnections {
		return wanted
	}
	return min(wanted, max(minConnections, int(files)-reservedFiles-excessConnections))
}
