package process

import (
	"context"
	"errors"
	"fmt"
	"os"
	"runtime"
	"slices"
	"sync"
	"time"
)

// Set is the set of child processes of one parent. Its methods are safe for concurrent use.
type Set struct {
	// Logs, if not empty, is the directory of the children's logs, which Wait names in its errors.
	Logs string
	// Temporary means that the logs are deleted even after an error, so Wait does not name them.
	Temporary bool

	jobs      chan func() // for the thread that starts all children
	start     func(Spec) (*Process, error)
	pollEvery time.Duration // the polling interval of Wait

	mu        sync.Mutex
	processes []*Process          // running processes, and ended ones that Check must report
	latest    map[string]*Process // last start of each name
	closed    bool
}

// NewSet returns an empty Set. The caller must call Close.
//
// The kernel sends a child its Pdeathsig when the thread that started it ends,
// not the process, so one thread starts all children, and lives as long as the Set.
func NewSet() *Set {
	s := &Set{pollEvery: 2 * time.Millisecond, jobs: make(chan func()), latest: make(map[string]*Process)}
	s.start = func(spec Spec) (*Process, error) { return start(spec, s.jobs) }
	go func() {
		runtime.LockOSThread() // never unlocked, so that the thread ends with this goroutine
		for job := range s.jobs {
			job()
		}
	}()
	return s
}

// Start starts a process.
func (s *Set) Start(spec Spec) (p *Process, err error) {
	if spec.Binary == "" {
		if spec.Binary, err = os.Executable(); err != nil {
			return nil, fmt.Errorf("find the running program, to start copies of it: %w", err)
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed {
		return nil, fmt.Errorf("start %s: its cluster was closed", spec.Name)
	}
	if p, err = s.start(spec); err != nil {
		return nil, fmt.Errorf("start %s: %w", spec.Name, err)
	}
	settled := func(p *Process) bool { return p.Ended() && p.Unexpected() == nil }
	s.processes = append(slices.DeleteFunc(s.processes, settled), p)
	s.latest[spec.Name] = p
	return p, nil
}

// HideDirectIO keeps the children that start from now on from finding out that a file system supports O_DIRECT.
// Their logs then write through the page cache, as on Linux before 6.1. It requires root, and a Set that is not closed.
func (s *Set) HideDirectIO() error {
	result := make(chan error)
	s.jobs <- func() { result <- hideDirectIO() }
	return <-result
}

// Latest returns the last process that was started with the given name, or nil if there is none.
func (s *Set) Latest(name string) *Process {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.latest[name]
}

func (s *Set) all() []*Process {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.processes)
}

// Living returns the running processes.
func (s *Set) Living() []*Process {
	return slices.DeleteFunc(s.all(), (*Process).Ended)
}

// Check reports the first process that exited without a request to stop, except for
// a task that succeeded. The error names the process and quotes the end of its log.
func (s *Set) Check() error {
	for _, p := range s.all() {
		if err := p.Unexpected(); err != nil {
			return err
		}
	}
	return nil
}

// Wait polls answer until it returns true. It returns an error when ctx
// ends or a process exits unexpectedly. what names the condition in errors.
func (s *Set) Wait(ctx context.Context, what string, answer func() (bool, error)) error {
	tick := time.NewTicker(s.pollEvery)
	defer tick.Stop()
	for {
		yes, err := answer()
		if yes || err != nil {
			return err
		}
		if err := s.Check(); err != nil {
			return fmt.Errorf("wait for %s: %w", what, err)
		}
		select {
		case <-ctx.Done():
			if s.Logs != "" && !s.Temporary {
				return fmt.Errorf("wait for %s: %w; the logs are in %s", what, context.Cause(ctx), s.Logs)
			}
			return fmt.Errorf("wait for %s: %w", what, context.Cause(ctx))
		case <-tick.C:
		}
	}
}

// Stop shuts down all running processes cleanly, and reports those that failed to.
func (s *Set) Stop() error {
	living := s.Living()
	for _, p := range living {
		p.terminate()
	}
	var errs []error
	for _, p := range living {
		errs = append(errs, p.Stop())
	}
	return errors.Join(errs...)
}

// Close kills the remaining processes and waits until they have exited.
func (s *Set) Close() {
	s.mu.Lock()
	closed := s.closed
	s.closed = true
	s.mu.Unlock()
	for _, p := range s.all() {
		p.Kill()
	}
	if !closed {
		close(s.jobs)
	}
}
