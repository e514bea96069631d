package torture

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"sync"
	"time"

	"paxos/internal/lab/local/process"
	"paxos/internal/sys/system"
)

// superviseEvery is the interval at which the supervisor checks the processes.
const superviseEvery = 20 * time.Millisecond

// Exit codes of paxos.
const (
	exitRefused = 3 // the store is not that of this member
	exitStorage = 4 // a disk error or a full disk
	exitCorrupt = 5 // the store is damaged
)

// programFullCodes has 1 as well, as most other programs use it for every error.
var programFullCodes = []int{1, exitStorage}

// supervisor restarts members that exit, except those that a nemesis keeps down. It records
// the nemeses' actions to tell exits that they caused from unexpected ones, which end the run.
type supervisor struct {
	fleet *fleet
	// fullCodes are the exit codes accepted from a member whose disk is full.
	fullCodes []int

	mu     sync.Mutex
	states []state
	ends   int // exits caused by a full disk
}

// state records what nemeses did to a member.
type state struct {
	down   int       // number of nemeses that keep it from being restarted
	lent   bool      // a nemesis starts and stops it, and judges its exits
	paused bool      // by SIGSTOP
	full   bool      // its disk is full
	freed  time.Time // when the disk was last freed
}

func newSupervisor(f *fleet) *supervisor {
	return &supervisor{fleet: f, fullCodes: []int{exitStorage}, states: make([]state, len(f.members))}
}

// run restarts members until ctx ends or a member exits unexpectedly.
func (k *supervisor) run(ctx context.Context) error {
	for ; ctx.Err() == nil; system.Sleep(ctx, superviseEvery) {
		if err := k.restartEnded(); err != nil {
			return err
		}
	}
	return nil
}

// restartEnded starts all stopped members that no nemesis keeps down.
func (k *supervisor) restartEnded() error {
	k.mu.Lock()
	defer k.mu.Unlock()
	for i := range k.states {
		if err := k.restartIfEnded(i); err != nil {
			return err
		}
	}
	return nil
}

func (k *supervisor) restartIfEnded(i int) error {
	p, s := k.fleet.process(i), &k.states[i]
	if s.lent || p != nil && !p.Ended() {
		return nil
	}
	if p != nil {
		if err := k.checkExit(p, s); err != nil {
			return err
		}
	}
	if s.down > 0 || s.full {
		return nil
	}
	s.paused = false
	return k.fleet.start(i)
}

// checkExit returns an error if no nemesis caused the exit of a process.
func (k *supervisor) checkExit(p *process.Process, s *state) error {
	err := p.Unexpected()
	if err == nil {
		return nil
	}
	if !slices.Contains(k.fullCodes, p.ExitCode()) || !s.full && !p.Began().Before(s.freed) {
		return fmt.Errorf("ended without a fault: %w", err)
	}
	p.ExpectExit()
	k.ends++
	return nil
}

// keepDown keeps members that the caller will kill from being restarted, until allowRestart.
func (k *supervisor) keepDown(some ...int) {
	k.mu.Lock()
	defer k.mu.Unlock()
	for _, i := range some {
		k.states[i].down++
		k.states[i].paused = false
	}
}

// kill sends SIGKILL to a member and keeps it down until allowRestart.
func (k *supervisor) kill(i int) {
	k.keepDown(i)
	if p := k.fleet.process(i); p != nil && !p.Ended() {
		p.Kill()
	}
}

// allowRestart restarts a killed member, unless another nemesis keeps it down.
func (k *supervisor) allowRestart(i int) error {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.states[i].down--
	return k.restartIfEnded(i)
}

// lend leaves members to a nemesis, until it calls the returned function.
func (k *supervisor) lend(some ...int) (takeBack func()) {
	set := func(lent bool) {
		k.mu.Lock()
		defer k.mu.Unlock()
		for _, i := range some {
			k.states[i].lent = lent
		}
	}
	set(true)
	return func() { set(false) }
}

// pause sends SIGSTOP to a member, if it is running.
func (k *supervisor) pause(i int) error {
	k.mu.Lock()
	defer k.mu.Unlock()
	p := k.fleet.process(i)
	if p == nil || p.Ended() || k.states[i].paused {
		return nil
	}
	if err := p.Pause(); err != nil {
		return unlessEnded(p, err)
	}
	k.states[i].paused = true
	return nil
}

// resume sends SIGCONT to a paused member.
func (k *supervisor) resume(i int) error {
	k.mu.Lock()
	defer k.mu.Unlock()
	p := k.fleet.process(i)
	if !k.states[i].paused || p.Ended() {
		return nil
	}
	k.states[i].paused = false
	return unlessEnded(p, p.Resume())
}

// endPatience is the timeout for the exit of a process to be noticed.
const endPatience = 30 * time.Second

// unlessEnded drops an error that was caused by the exit of the process.
func unlessEnded(p *process.Process, err error) error {
	if err == nil || errors.Is(err, os.ErrProcessDone) {
		return nil
	}
	select {
	case <-p.Done():
		return nil
	case <-time.After(endPatience):
		return err
	}
}

// setFull records that a member's disk is being filled or was freed.
func (k *supervisor) setFull(i int, full bool) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.states[i].full && !full {
		k.states[i].freed = time.Now()
	}
	k.states[i].full = full
}

// diskEnds returns the number of exits caused by a full disk.
func (k *supervisor) diskEnds() int {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.ends
}
