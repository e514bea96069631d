package node

import (
	"cmp"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// Probe reads the figures of a running process. The event loop provides
// them on request, between two turns, and does no work otherwise. The zero
// value is ready to use. A Probe belongs to one process; see Options.Probe.
type Probe struct {
	asked  atomic.Bool
	target atomic.Pointer[probeTarget]

	timeout time.Duration // replaces probeTimeout in tests; 0: no

	mu    sync.Mutex // held by the caller of Figures
	last  Figures    // the loop's last answer
	since time.Time  // time of the first unanswered request; zero: there is none
}

// probeTarget is the process that a Probe reads.
type probeTarget struct {
	wake    func()
	addLive func(*Figures) // adds the figures that do not need the loop
	figures chan Figures   // has space for one answer
	ended   chan struct{}
}

// probeTimeout is how long Figures waits for the event loop.
const probeTimeout = time.Second

// Figures returns the figures of the process, and false before it has restored its store.
// It is safe for concurrent use and takes at most a second. If the event loop does not
// answer in time, Figures.Unanswered is set, and the loop's last answer is returned again.
func (p *Probe) Figures() (Figures, bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	s := p.target.Load()
	if s == nil {
		return Figures{}, false
	}
	p.takeLate(s)
	if p.since.IsZero() { // otherwise the last request is still pending
		p.ask(s)
	}
	f := p.last.clone() // the next caller may get the same answer
	s.addLive(&f)
	if !p.since.IsZero() {
		f.Unanswered = time.Since(p.since)
	}
	return f, true
}

// clone returns a copy of f that shares no memory with it.
func (f Figures) clone() Figures {
	f.Members, f.First, f.Followers = slices.Clone(f.Members), slices.Clone(f.First), slices.Clone(f.Followers)
	f.Links = slices.Clone(f.Links)
	f.Drops = maps.Clone(f.Drops)
	f.Proposer, f.Acceptor, f.Learner, f.Client = copyOf(f.Proposer), copyOf(f.Acceptor), copyOf(f.Learner), copyOf(f.Client)
	return f
}

func copyOf[T any](p *T) *T {
	if p == nil {
		return nil
	}
	return new(*p)
}

// takeLate takes the answer to a request that timed out.
func (p *Probe) takeLate(s *probeTarget) {
	select {
	case p.last = <-s.figures:
		p.since = time.Time{}
	default:
	}
}

func (p *Probe) ask(s *probeTarget) {
	began := time.Now()
	p.asked.Store(true)
	s.wake()
	patience := time.NewTimer(cmp.Or(p.timeout, probeTimeout))
	defer patience.Stop()
	select {
	case p.last = <-s.figures:
		p.since = time.Time{}
	case <-s.ended:
	case <-patience.C:
		if p.since.IsZero() {
			p.since = began
		}
	}
}

// attach connects the Probe to a process with the given first figures.
func (p *Probe) attach(wake func(), aside func(*Figures), first Figures) {
	s := &probeTarget{wake: wake, addLive: aside, figures: make(chan Figures, 1), ended: make(chan struct{})}
	s.figures <- first
	p.target.Store(s)
}

// wanted reports whether there was a request since the last report. The loop calls it in each turn.
func (p *Probe) wanted() bool { return p != nil && p.asked.Load() }

// report answers a request.
func (p *Probe) report(f Figures) {
	p.asked.Store(false)
	select {
	case p.target.Load().figures <- f:
	default: // the previous answer was not read
	}
}

// detach marks the process as ended.
func (p *Probe) detach() {
	if p != nil {
		close(p.target.Load().ended)
	}
}
