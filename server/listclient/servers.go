package listclient

import (
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"paxos/internal/base/rtt"
)

// A server that failed is avoided for badMin while others work.
// The time doubles with each further failure, up to badMax.
const (
	badMin = 500 * time.Millisecond
	badMax = 5 * time.Second
)

// server is a server and its recent failures.
type server struct {
	name    string      // host:port; never changes
	answers atomic.Bool // it has responded, and has not failed since

	// Guarded by servers.mu.
	fails    int
	badUntil time.Time
}

// serverShare returns how long a server may wait for the others. It is shorter
// than timeout, so that the server can still report in time why it failed.
func serverShare(timeout time.Duration) time.Duration { return max(timeout-timeout/10, 1) }

// servers selects the server for requests: the same one as long as it works.
type servers struct {
	mu         sync.Mutex
	all        []*server
	current    int
	reported   *Error // last error of a server about the cluster; nil after a success
	reportedAt time.Time
}

// reason returns the error for a call that started, or last made progress, at
// since. An error that a server has reported about the cluster since then is
// more informative than err if err only means that a server did not respond.
func (p *servers) reason(err *Error, since time.Time) *Error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if err.lacksResponse() && p.reported != nil && p.reportedAt.After(since) {
		return p.reported.with(err.Outcome)
	}
	return err
}

// recordReport records what a server reported about the cluster; nil: the request succeeded.
func (p *servers) recordReport(err *Error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	switch {
	case err == nil:
		p.reported = nil
	case err.Code == codeTimeout, err.Code == codeUnavailable, err.Code == codeDamaged:
		p.reported, p.reportedAt = err, time.Now()
	}
}

// pick returns the server to use: the current one, or the next one that is not
// marked as failed. If all are, it returns the one whose mark expires first.
func (p *servers) pick() *server {
	p.mu.Lock()
	defer p.mu.Unlock()
	now := time.Now()
	best := p.current
	for i := range p.all {
		at := (p.current + i) % len(p.all)
		if !p.all[at].badUntil.After(now) {
			best = at
			break
		}
		if p.all[at].badUntil.Before(p.all[best].badUntil) {
			best = at
		}
	}
	p.current = best
	return p.all[best]
}

// worked records that s responded.
func (p *servers) worked(s *server) {
	p.mu.Lock()
	defer p.mu.Unlock()
	s.fails, s.badUntil = 0, time.Time{}
	s.answers.Store(true)
}

// prefer makes the named server the current one, unless it is unknown or marked as failed.
func (p *servers) prefer(name string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for i, s := range p.all {
		if s.name == name && !s.badUntil.After(time.Now()) {
			p.current = i
		}
	}
}

// recordError makes the client try another server after a failed attempt at s, if that can help.
func (p *servers) recordError(s *server, err *Error) {
	if err.Code == codeStale || err.final() && err.Code != codeCluster { // the next call must not get stuck at a stray server
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	// s did not respond, or could not execute the request. Lanes that fail together count once.
	if now := time.Now(); err.Code != codeBusy && err.Code != codeOutOfTurn && !now.Before(s.badUntil) {
		s.badUntil = now.Add(jitter(rtt.BackOff(badMin, badMax, s.fails)))
		s.fails++
		s.answers.Store(false)
	}
	if p.all[p.current] == s {
		p.current = (p.current + 1) % len(p.all)
	}
}

// pauseBefore returns the pause before the n-th retry, from 1. The first is so short
// that another server is tried almost immediately. It doubles each time, up to 250 ms.
func pauseBefore(n int) time.Duration {
	return jitter(rtt.BackOff(time.Millisecond, 250*time.Millisecond, n))
}

// jitter returns a random duration in the upper half
// of d, so that clients do not retry simultaneously.
func jitter(d time.Duration) time.Duration { return d/2 + rand.N(d/2+1) }
