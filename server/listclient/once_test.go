package listclient

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strconv"
	"sync"
	"testing"
	"time"

	"paxos/internal/lab/testbed"
	"paxos/internal/lab/testutil/ensure"
	"paxos/server/value"
)

// ledger records the results that callers get for their values.
type ledger struct {
	mu   sync.Mutex
	told map[string]told
}

type told struct {
	at  uint64
	err error
}

func (l *ledger) note(v value.Value, p Position, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.told[v.String()] = told{p.Index, err}
}

// check compares the results with the list. Acknowledged values are in it once,
// at the reported index; unknown ones at most once; the others never. The
// acknowledged values of a caller ("caller-number") are in the caller's order.
func (l *ledger) check(t *testing.T, list []string) (acknowledged, unknown, refused int) {
	t.Helper()
	at := map[string][]int{}
	last := map[string]int{}
	for i, v := range list {
		at[v] = append(at[v], i)
		caller, number := split(v)
		if said, ok := l.told[v]; !ok {
			t.Errorf("%s is in the list, but was never appended", v)
		} else if said.err == nil {
			if before, ok := last[caller]; ok && before > number {
				t.Errorf("caller %s: %d is after %d", caller, number, before)
			}
			last[caller] = number
		}
	}
	for v, said := range l.told {
		switch {
		case said.err == nil:
			acknowledged++
			if len(at[v]) != 1 || uint64(at[v][0]) != said.at {
				t.Errorf("%s was reported at %d, but is at %v", v, said.at, at[v])
			}
		case errors.Is(said.err, ErrUnknown):
			unknown++
			if len(at[v]) > 1 {
				t.Errorf("%s, whose outcome is unknown, is at %v", v, at[v])
			}
		case errors.Is(said.err, ErrNotDone):
			refused++
			if len(at[v]) > 0 {
				t.Errorf("%s was reported as not done, but is at %v (%v)", v, at[v], said.err)
			}
		default:
			t.Errorf("%s: an error without an outcome: %v", v, said.err)
		}
	}
	return acknowledged, unknown, refused
}

func split(v string) (caller string, number int) {
	text, _ := strconv.Unquote(v)
	fmt.Sscanf(text, "%1s-%d", &caller, &number)
	return caller, number
}

// caller appends its values one after the other, with all available methods.
func (l *ledger) caller(c *Client, name string, n int, rng *rand.Rand, impatient bool) {
	v := func(i int) value.Value { return value.String(fmt.Sprintf("%s-%d", name, i)) }
	var async sync.WaitGroup
	defer async.Wait()
	for i := 0; i < n; {
		ctx, cancel := context.Background(), context.CancelFunc(func() {})
		if impatient && rng.IntN(8) == 0 {
			ctx, cancel = context.WithTimeout(ctx, rand.N(20*time.Millisecond))
		}
		switch rng.IntN(4) {
		case 0:
			p, err := c.Append(ctx, v(i))
			l.note(v(i), p, err)
			i++
		case 1:
			async.Add(1)
			v := v(i)
			c.Go(ctx, v, func(p Position, err error) {
				l.note(v, p, err)
				async.Done()
			})
			if i++; rng.IntN(2) == 0 {
				async.Wait()
			}
		case 2:
			count := min(1+rng.IntN(12), n-i)
			l.batch(ctx, c, count, func(k int) value.Value { return v(i + k) })
			i += count
		case 3:
			count := min(1+rng.IntN(12), n-i)
			l.ahead(ctx, c, count, func(k int) value.Value { return v(i + k) })
			i += count
		}
		cancel()
	}
}

func (l *ledger) batch(ctx context.Context, c *Client, count int, v func(int) value.Value) {
	var values []value.Value
	for k := range count {
		values = append(values, v(k))
	}
	places, err := c.AppendAll(ctx, values)
	for k, v := range values {
		if k < len(places) {
			l.note(v, places[k], nil)
		} else {
			l.note(v, Position{}, err)
		}
	}
}

// ahead begins all values, and then waits for each.
func (l *ledger) ahead(ctx context.Context, c *Client, count int, v func(int) value.Value) {
	var begun []Pending
	for k := range count {
		begun = append(begun, c.Begin(ctx, v(k)))
	}
	for k, b := range begun {
		p, err := b.Wait(ctx)
		l.note(v(k), p, err)
	}
}

// trouble has the faults of a run.
type trouble struct {
	oneIn     int  // one in so many requests has a fault
	expire    bool // sessions expire
	kill      bool // servers are killed and started again
	full      bool // the disks are sometimes full
	impatient bool // contexts end
	giveUp    time.Duration
}

// run has clients append values despite faults. It returns how many values were acknowledged.
func run(t *testing.T, seed uint64, tr trouble) (acknowledged int) {
	f, fakes, c := fakeCluster(t, 3, func(cfg *Config) {
		cfg.Timeout, cfg.GiveUp, cfg.Pipeline = 40*time.Millisecond, tr.giveUp, 1+int(seed%4)
	})
	for i, d := range fakes {
		d.slow = 60 * time.Millisecond
		d.setFault(randomly(rand.New(rand.NewPCG(seed, uint64(i))), tr.oneIn))
	}
	l := &ledger{told: map[string]told{}}
	over := make(chan struct{})
	var disturbing, calling sync.WaitGroup
	disturbing.Go(func() { disturb(t, f, fakes, tr, rand.New(rand.NewPCG(seed, 9)), over) })
	for i := range 4 {
		rng := rand.New(rand.NewPCG(seed, uint64(100+i)))
		calling.Go(func() { l.caller(c, strconv.Itoa(i), 400, rng, tr.impatient) })
	}
	calling.Wait()
	close(over)
	disturbing.Wait()
	c.Close()
	ensure.Soon(t, "the late requests have ended", func() bool { return f.running.Load() == 0 })
	a, u, r := l.check(t, f.from(0))
	t.Logf("seed %d: %d acknowledged, %d unknown, %d not done, %d requests", seed, a, u, r, f.count("/v1/list"))
	return a
}

func disturb(t *testing.T, f *fake, fakes []*fakeServer, tr trouble, rng *rand.Rand, over chan struct{}) {
	for {
		select {
		case <-over:
			return
		case <-time.After(time.Duration(5+rng.IntN(20)) * time.Millisecond):
		}
		d := fakes[rng.IntN(len(fakes))]
		switch rng.IntN(6) {
		case 0:
			if tr.expire {
				f.expire()
			}
		case 1:
			if tr.kill {
				d.kill()
			}
		case 2, 3:
			if d.isDown() {
				d.start(t)
			}
		case 4:
			f.setFull(tr.full)
		case 5:
			f.setFull(false)
		}
	}
}

func TestExactlyOnceWhateverFails(t *testing.T) {
	troubles := map[string]trouble{
		"faults":          {oneIn: 4, giveUp: time.Minute},
		"kills":           {oneIn: 20, giveUp: time.Minute, kill: true},
		"expiry":          {oneIn: 6, giveUp: time.Minute, expire: true},
		"impatience":      {oneIn: 4, giveUp: time.Minute, impatient: true},
		"full disks":      {oneIn: 6, giveUp: time.Minute, full: true},
		"giving up early": {oneIn: 2, giveUp: 30 * time.Millisecond, kill: true},
		"everything":      {oneIn: 4, giveUp: 300 * time.Millisecond, kill: true, expire: true, impatient: true, full: true},
	}
	for name, tr := range troubles {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			for seed := range uint64(3) {
				testbed.Test(t, func(t *testing.T) {
					if acknowledged := run(t, seed, tr); acknowledged < 200 {
						t.Errorf("seed %d: only %d of 1600 values were acknowledged", seed, acknowledged)
					}
				})
			}
		})
	}
}
