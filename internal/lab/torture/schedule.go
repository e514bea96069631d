package torture

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync/atomic"
	"time"

	"paxos/internal/lab/history"
)

// schedule starts or stops one nemesis per interval. A single nemesis alternates
// between start and stop. With several nemeses, the next action is random and
// more than one can be active; the more are active, the more likely the next
// action is a stop, because a cluster that is always down tests nothing.
// A nemesis with rounds completes a round in one action, which also stops the others.
type schedule struct {
	world    *world
	kinds    []kind
	interval time.Duration
	random   *rand.Rand
	recorder *history.Recorder

	// healOrder is a source of its own, because the number of a round's calls of heal depends on timing.
	healOrder *rand.Rand

	injected int // faults so far

	heals []func() error // of each nemesis; nil if it is not active
	names atomic.Value   // []string: names of the active nemeses, for other goroutines
}

func newSchedule(w *world, kinds []kind, interval time.Duration, r *rand.Rand, h *history.Recorder) *schedule {
	return &schedule{world: w, kinds: kinds, interval: interval, random: r, healOrder: fork(r), recorder: h, heals: make([]func() error, len(kinds))}
}

// run injects faults until the time limit, or until it has injected most faults, unless that
// is 0. A round is completed first. Faults that are still active then are left to heal.
func (s *schedule) run(ctx context.Context, limit time.Duration, most int) error {
	limited, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	if len(s.kinds) == 0 {
		<-limited.Done()
		return nil
	}
	tick := time.NewTicker(s.interval)
	defer tick.Stop()
	for {
		select {
		case <-limited.Done():
		case <-tick.C:
		}
		if limited.Err() != nil || most > 0 && s.injected == most {
			return nil
		}
		if err := s.turn(ctx); err != nil {
			return err
		}
		tick.Reset(s.interval) // a round can take longer, and the clients need time after it
	}
}

// turn starts or stops one nemesis.
func (s *schedule) turn(ctx context.Context) error {
	i := s.draw()
	if s.heals[i] != nil {
		return s.stop(i)
	}
	s.injected++
	if s.kinds[i].round != nil {
		return s.playRound(ctx, i)
	}
	f := history.F("start-" + s.kinds[i].name)
	s.recorder.Nemesis(f, nil)
	what, heal, err := s.kinds[i].inject(ctx, s.world, s.random)
	s.recorder.Nemesis(f, what)
	s.setHeal(i, heal)
	if err != nil && ctx.Err() == nil {
		return fmt.Errorf("nemesis %s, %s: %w", s.kinds[i].name, what, err)
	}
	return nil
}

// playRound runs one round of nemesis i.
func (s *schedule) playRound(ctx context.Context, i int) error {
	k := s.kinds[i]
	if !k.amid {
		if err := s.heal(); err != nil {
			return err
		}
	}
	f := history.F("start-" + k.name)
	s.recorder.Nemesis(f, nil)
	s.setHeal(i, func() error { return nil }) // a round leaves nothing to heal
	what, err := k.round(ctx, s.world, s.random)
	s.recorder.Nemesis(f, what)
	if err != nil {
		err = &checked{k.check, fmt.Errorf("%s: %w", what, err)}
	}
	return errors.Join(err, s.stop(i))
}

// setHeal records that a nemesis is active or, if heal is nil, that it is not.
func (s *schedule) setHeal(i int, heal func() error) {
	s.heals[i] = heal
	var names []string
	for i, heal := range s.heals {
		if heal != nil {
			names = append(names, s.kinds[i].name)
		}
	}
	s.names.Store(names)
}

// draw returns the nemesis to start or stop next. With n active nemeses, the
// action is a stop with probability n/(n+1), so one is active on average.
func (s *schedule) draw() int {
	var idle, busy []int
	for i, heal := range s.heals {
		if heal != nil {
			busy = append(busy, i)
		} else {
			idle = append(idle, i)
		}
	}
	// Among many nemeses, a round that is meant for faults would rarely meet one.
	if at := slices.IndexFunc(s.kinds, func(k kind) bool { return k.amid }); at >= 0 && len(busy) > 0 && s.random.IntN(3) > 0 {
		return at
	}
	if len(idle) == 0 || s.random.IntN(len(busy)+1) > 0 {
		return busy[s.random.IntN(len(busy))]
	}
	return idle[s.random.IntN(len(idle))]
}

func (s *schedule) stop(i int) error {
	f := history.F("stop-" + s.kinds[i].name)
	s.recorder.Nemesis(f, nil)
	err := s.heals[i]()
	s.recorder.Nemesis(f, nil)
	s.setHeal(i, nil)
	if err != nil {
		return fmt.Errorf("stop nemesis %s: %w", s.kinds[i].name, err)
	}
	return nil
}

// faults returns the names of the active nemeses, except one that plays a round.
func (s *schedule) faults() (names []string) {
	for i, k := range s.kinds {
		if s.heals[i] != nil && k.round == nil {
			names = append(names, k.name)
		}
	}
	return names
}

// heal stops those nemeses in random order.
func (s *schedule) heal() error {
	var errs []error
	for _, i := range s.healOrder.Perm(len(s.kinds)) {
		if s.heals[i] != nil && s.kinds[i].round == nil {
			errs = append(errs, s.stop(i))
		}
	}
	return errors.Join(errs...)
}
