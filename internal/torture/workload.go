package torture

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"paxos/internal/history"
)

// workload generates the clients of a run. Its methods are safe for concurrent use.
type workload interface {
	// client returns a client that does one operation at a time.
	client(number int, r *rand.Rand) client
	// probes returns clients that only append, one for each entry point of the cluster.
	probes(r *rand.Rand) []client
	// final waits until all members have the same state and records it as read
	// at each of them. It returns an error if they do not converge.
	final(ctx context.Context) error
	// close releases what the clients share.
	close()
}

// client runs and records operations one at a time.
type client interface {
	// one runs one operation and reports whether it succeeded. An error, of the
	// workload itself or for an answer that violates the interface, ends the run.
	one(ctx context.Context) (done bool, err error)
}

// counters count operations by outcome.
type counters struct{ ok, fail, info atomic.Int64 }

// pacedClient is a client with the pause after each of its operations.
type pacedClient struct {
	client
	pace func() time.Duration
}

// runningClients are clients that run in the background.
type runningClients struct {
	stop    context.CancelFunc
	playing sync.WaitGroup
}

// startClients runs clients until wait is called or ctx ends. An error of a
// client is passed to failed.
func startClients(ctx context.Context, players []pacedClient, failed func(error)) *runningClients {
	on, stop := context.WithCancel(ctx)
	c := &runningClients{stop: stop}
	for _, p := range players {
		c.playing.Go(func() {
			for on.Err() == nil {
				if _, err := p.one(ctx); err != nil {
					failed(err)
					return
				}
				sleep(on, p.pace())
			}
		})
	}
	return c
}

// wait stops the clients after their current operations.
func (c *runningClients) wait() {
	c.stop()
	c.playing.Wait()
}

func sleep(ctx context.Context, d time.Duration) {
	if d <= 0 {
		return
	}
	select {
	case <-ctx.Done():
	case <-time.After(d):
	}
}

// stagger returns the pause after an operation that keeps all clients together at
// the given rate. It is drawn from 0 to twice the mean, like Jepsen's stagger.
func stagger(rate float64, clients int, r *rand.Rand) time.Duration {
	if rate <= 0 {
		return 0
	}
	return time.Duration(r.Float64() * 2 * float64(clients) / rate * float64(time.Second))
}

// recordingClient is a client that sends requests to members and records the
// operations. Members are numbered from 0.
type recordingClient struct {
	// do runs one operation at a member. A probe always writes.
	do func(ctx context.Context, member int, patience time.Duration) (done bool, err error)

	name     string
	only     int // member that a probe uses, or anyMember
	random   *rand.Rand
	avoid    []time.Time // for each member, when to use it normally again after a failed request
	recorder *history.Recorder
	counters *counters
	process  int
}

const anyMember = -1

func newRecordingClient(name string, only, members int, r *rand.Rand, h *history.Recorder, c *counters) *recordingClient {
	return &recordingClient{name: name, only: only, random: r, avoid: make([]time.Time, members), recorder: h, counters: c, process: h.NewProcess()}
}

// one runs an operation at a random member, rarely at one that has just failed.
// The timeout is mostly short, so that the client continues while some members
// hang, and sometimes long enough to get the answers of members that recover.
func (c *recordingClient) one(ctx context.Context) (bool, error) {
	member, patience := c.only, time.Second
	if member == anyMember {
		member, patience = c.choose(), c.patience()
	}
	done, err := c.do(ctx, member, patience)
	if !done {
		c.avoid[member] = time.Now().Add(300 * time.Millisecond)
	}
	return done, err
}

func (c *recordingClient) choose() int {
	for {
		i := c.random.IntN(len(c.avoid))
		if time.Now().After(c.avoid[i]) || c.random.IntN(10) == 0 {
			return i
		}
	}
}

func (c *recordingClient) patience() time.Duration {
	switch n := c.random.IntN(100); {
	case n < 2:
		return 6 * time.Second
	case n < 10:
		return 2 * time.Second
	}
	return 500 * time.Millisecond
}

// end records the outcome of an operation. A failed operation that changes state is recorded
// as unknown unless the error is errNotDone. The returned error ends the run.
func (c *recordingClient) end(changes bool, answer any, err error) (done bool, forbidden error) {
	switch {
	case err == nil:
		c.recorder.OK(c.process, answer)
		c.counters.ok.Add(1)
		return true, nil
	case !changes || errors.Is(err, errNotDone):
		c.recorder.Fail(c.process, short(err))
		c.counters.fail.Add(1)
	default:
		c.process = c.recorder.Info(c.process, short(err))
		c.counters.info.Add(1)
	}
	if errors.Is(err, errInvalidAnswer) {
		return false, err
	}
	return false, nil
}

// probes returns one client for each member that writes only there.
func probes(members int, make func(name string, only int) *recordingClient) (all []client) {
	for i := range members {
		all = append(all, make(fmt.Sprintf("probe-%d", i+1), i))
	}
	return all
}

// finalPatience is the timeout for all members to reach the same state after healing.
const finalPatience = 2 * time.Minute

// eventually retries ready until it returns nil, and returns its last error after finalPatience.
func eventually(ctx context.Context, what string, ready func(context.Context) error) error {
	ctx, cancel := context.WithTimeoutCause(ctx, finalPatience, fmt.Errorf("not within %s", finalPatience))
	defer cancel()
	for {
		why := ready(ctx)
		if why == nil || ctx.Err() != nil {
			if why != nil {
				why = fmt.Errorf("all is healed, but %s: %w: %w", what, context.Cause(ctx), why)
			}
			return why
		}
		sleep(ctx, 50*time.Millisecond)
	}
}
