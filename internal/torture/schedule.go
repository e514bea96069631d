package torture

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync/atomic"
	"time"

	"paxos/internal/history"
)

// schedule starts or stops one nemesis per interval. A single nemesis alternates
// between start and stop. With several nemeses, the next action is random and
// more than one can be active; the more are active, the more likely the next
// action is a stop, because a cluster that is always down tests nothing.
type schedule struct {
	world    *world
	kinds    []kind
	interval time.Duration
	random   *rand.Rand
	recorder *history.Recorder

	nemeses []nemesis
	active  []bool
	names   atomic.Value // []string: names of the active nemeses, for other goroutines
}

func newSchedule(w *world, kinds []kind, interval time.Duration, r *rand.Rand, h *history.Recorder) *schedule {
	s := &schedule{world: w, kinds: kinds, interval: interval, random: r, recorder: h, active: make([]bool, len(kinds))}
	for _, k := range kinds {
		s.nemeses = append(s.nemeses, k.make())
	}
	return s
}

// run injects faults until ctx ends. Faults that are still active then are left to heal.
func (s *schedule) run(ctx context.Context) error {
	if len(s.kinds) == 0 {
		<-ctx.Done()
		return nil
	}
	tick := time.NewTicker(s.interval)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-tick.C:
		}
		if err := s.turn(ctx); err != nil {
			return err
		}
	}
}

// turn starts or stops one nemesis.
func (s *schedule) turn(ctx context.Context) error {
	i := s.draw()
	if s.active[i] {
		return s.stop(i)
	}
	var what string
	err := s.record(i, true, func() (_ any, err error) {
		what, err = s.nemeses[i].start(ctx, s.world, s.random)
		return what, err
	})
	if err != nil && ctx.Err() == nil {
		return fmt.Errorf("nemesis %s, %s: %w", s.kinds[i].name, what, err)
	}
	return nil
}

// record calls do, and records its start and its end, with the result.
func (s *schedule) record(i int, starts bool, do func() (what any, err error)) error {
	f := history.F(map[bool]string{true: "start-", false: "stop-"}[starts] + s.kinds[i].name)
	s.recorder.Nemesis(f, nil)
	what, err := do()
	s.recorder.Nemesis(f, what)
	s.active[i] = starts
	var names []string
	for i, active := range s.active {
		if active {
			names = append(names, s.kinds[i].name)
		}
	}
	s.names.Store(names)
	return err
}

// draw returns the nemesis to start or stop next. With n active nemeses, the
// action is a stop with probability n/(n+1), so one is active on average.
func (s *schedule) draw() int {
	var idle, busy []int
	for i, active := range s.active {
		if active {
			busy = append(busy, i)
		} else {
			idle = append(idle, i)
		}
	}
	if len(idle) == 0 || s.random.IntN(len(busy)+1) > 0 {
		return busy[s.random.IntN(len(busy))]
	}
	return idle[s.random.IntN(len(idle))]
}

func (s *schedule) stop(i int) error {
	err := s.record(i, false, func() (any, error) { return nil, s.nemeses[i].stop(s.world) })
	if err != nil {
		return fmt.Errorf("stop nemesis %s: %w", s.kinds[i].name, err)
	}
	return nil
}

// heal stops all active nemeses in random order.
func (s *schedule) heal() error {
	var errs []error
	for _, i := range s.random.Perm(len(s.kinds)) {
		if s.active[i] {
			errs = append(errs, s.stop(i))
		}
	}
	return errors.Join(errs...)
}
