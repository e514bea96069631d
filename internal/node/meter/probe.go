package meter

import (
	"cmp"
	"maps"
	"slices"
	"sync/atomic"
	"time"

	"paxos/internal/core/health"
)

// Probe reads the figures of a running process. The event loop provides
// them on request, and every 5 s, between two turns. The zero
// value is ready to use. A Probe belongs to one process; see Options.Probe.
type Probe struct {
	asked  atomic.Bool
	target atomic.Pointer[probeTarget]

	timeout time.Duration // replaces probeTimeout in tests; 0: no
}

// probeTarget is the process that a Probe reads.
type probeTarget struct {
	wake    func()
	addLive func(*Figures) // adds the figures that do not need the loop
	loop    Inquiry[datedFigures]
	ended   chan struct{}

	began     time.Time
	turnAt    atomic.Int64 // start of the running turn, in nanoseconds since began; 0: none runs
	busyUntil atomic.Int64 // before this time, also since began, a long turn is not stuck
}

type datedFigures struct {
	Figures
	at time.Time
}

// probeTimeout is how long Figures waits for the event loop.
const probeTimeout = time.Second

// Figures returns the figures of the process, and false before it has restored its store. It is safe
// for concurrent use, and waits at most 1 s for the event loop, and 0.5 s for the disk. If the loop
// does not answer in time, Figures.Unanswered is set, and the loop's last answer is returned again,
// after 10 s without Leads and Leader. After the end, the last answer shows a process that neither leads nor votes.
func (p *Probe) Figures() (Figures, bool) {
	s := p.target.Load()
	if s == nil {
		return Figures{}, false
	}
	last, unanswered := s.loop.Get(cmp.Or(p.timeout, probeTimeout), s.ended, func() {
		p.asked.Store(true)
		s.wake()
	})
	f := last.clone() // the next caller may get the same answer
	if unanswered > 0 {
		f.Unanswered = unanswered
		if at := s.turnAt.Load(); at != 0 { // the loop may have stopped long before the first question
			f.Unanswered = max(unanswered, time.Since(s.began)-time.Duration(at))
		}
		if time.Since(s.began) < time.Duration(s.busyUntil.Load()) {
			f.Condition = health.Busy
		}
		if f.Unanswered >= health.StuckAfter {
			f.Leads = false
			f.Leader = 0
		}
	}
	select {
	case <-s.ended:
		f.Condition = health.Stopped
		f.Leads = false
		f.Leader = 0
		f.UnheardVoters = 0
		f.Self.Voter = false
	default:
	}
	if outdated := unanswered > 0 || f.Condition == health.Stopped; outdated && f.Stale >= 0 {
		f.Stale += time.Since(last.at)
	}
	s.addLive(&f)
	f.Condition, _ = f.Judge(health.MaxStale)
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

// Attach connects the Probe to a process with the given first figures.
func (p *Probe) Attach(wake func(), aside func(*Figures), first Figures) {
	s := &probeTarget{wake: wake, addLive: aside, began: time.Now(), ended: make(chan struct{})}
	s.loop.Answer(datedFigures{first, s.began})
	p.target.Store(s)
}

// Wanted reports whether there was a request since the last report. The loop calls it in each turn.
func (p *Probe) Wanted() bool { return p != nil && p.asked.Load() }

// Report answers a request.
func (p *Probe) Report(f Figures) {
	p.asked.Store(false)
	p.target.Load().loop.Answer(datedFigures{f, time.Now()})
}

// BeginTurn and EndTurn enclose the time in which the loop cannot answer.
func (p *Probe) BeginTurn() {
	if p != nil {
		s := p.target.Load()
		s.turnAt.Store(max(int64(time.Since(s.began)), 1))
	}
}

func (p *Probe) EndTurn() {
	if p != nil {
		p.target.Load().turnAt.Store(0)
	}
}

// WaitReportEvery is the interval between two calls of WaitsForDisk.
const WaitReportEvery = time.Second

// WaitsForDisk reports that the running turn waits for a disk that has not stalled.
func (p *Probe) WaitsForDisk() {
	if p != nil {
		s := p.target.Load()
		s.busyUntil.Store(int64(time.Since(s.began) + 3*WaitReportEvery)) // the next report may be late
	}
}

// Detach marks the process as ended.
func (p *Probe) Detach() {
	if p != nil {
		close(p.target.Load().ended)
	}
}
