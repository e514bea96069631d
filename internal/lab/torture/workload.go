package torture

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"net/http"
	"strings"
	"sync"
	"time"

	"paxos/internal/lab/history"
	"paxos/internal/sys/system"
)

// unknownLeader is returned by workload.leader when the leader is unknown.
const unknownLeader = -1

// workload is a kind of cluster with its clients. Its methods are safe for concurrent use.
type workload interface {
	// processes returns the members of the cluster, which are not started yet.
	processes() *fleet
	// leader returns the current leader, or unknownLeader.
	leader(ctx context.Context) int
	// ready waits until the cluster accepts commands after its first start.
	ready(ctx context.Context) error
	// started waits until all running members can handle a request to stop.
	started(ctx context.Context) error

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
	*memberClients
	name    string
	only    int // member that a probe uses, or anyMember
	random  *rand.Rand
	avoid   []time.Time // for each member, when to use it normally again after a failed request
	process int
	others  []*recordingClient // further processes, for a request that is several operations
}

const anyMember = -1

// memberClients implements the clients of a workload whose operations are requests to members.
type memberClients struct {
	*fleet
	recorder *history.Recorder
	// operate runs an operation of c at a member: a random one, or a write if c is a probe.
	operate func(ctx context.Context, c *recordingClient, member int, patience time.Duration) (done bool, err error)
	// gate is held for reading by each operation of a client, and for writing by withoutClients.
	gate sync.RWMutex
}

// withoutClients waits for the current operations of the clients, and holds
// back their next ones while do runs.
func (w *memberClients) withoutClients(do func() error) error {
	w.gate.Lock()
	defer w.gate.Unlock()
	return do()
}

func (w *memberClients) newClient(name string, only int, r *rand.Rand) *recordingClient {
	return &recordingClient{
		memberClients: w, name: name, only: only, random: r,
		avoid: make([]time.Time, len(w.members)), process: w.recorder.NewProcess(),
	}
}

func (w *memberClients) client(number int, r *rand.Rand) client {
	return w.newClient(fmt.Sprintf("client-%d", number), anyMember, r)
}

// probes returns one client for each member that writes only there.
func (w *memberClients) probes(r *rand.Rand) (all []client) {
	for i := range w.members {
		all = append(all, w.newClient(fmt.Sprintf("probe-%d", i+1), i, r))
	}
	return all
}

// one runs an operation at a random member, rarely at one that has just failed.
// The timeout is mostly short, so that the client continues while some members
// hang, and sometimes long enough to get the answers of members that recover.
func (c *recordingClient) one(ctx context.Context) (bool, error) {
	c.gate.RLock()
	defer c.gate.RUnlock()
	member, patience := c.only, time.Second
	if member == anyMember {
		member, patience = c.choose(), c.patience()
	}
	done, err := c.operate(ctx, c, member, patience)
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
		return true, nil
	case !changes || errors.Is(err, errNotDone):
		c.recorder.Fail(c.process, short(err))
	default:
		c.process = c.recorder.Info(c.process, short(err))
	}
	if errors.Is(err, errInvalidAnswer) {
		return false, err
	}
	return false, nil
}

// finalPatience is the timeout for all members to reach the same state after healing.
const finalPatience = 2 * time.Minute

// eventually is retry for a cluster whose faults are healed. what describes the failure.
func eventually(ctx context.Context, what string, ready func(context.Context) error) error {
	if err := retry(ctx, ready); err != nil {
		return fmt.Errorf("all is healed, but %s: %w", what, err)
	}
	return nil
}

// retry calls ready until it returns nil, and returns its last error after finalPatience.
func retry(ctx context.Context, ready func(context.Context) error) error {
	ctx, cancel := context.WithTimeoutCause(ctx, finalPatience, fmt.Errorf("not within %s", finalPatience))
	defer cancel()
	why := ready(ctx)
	for why != nil {
		system.Sleep(ctx, 50*time.Millisecond)
		err := ready(ctx)
		if err != nil && ctx.Err() != nil { // err may be only the timeout itself
			return fmt.Errorf("%w: %w", context.Cause(ctx), why)
		}
		why = err
	}
	return nil
}

// drawShare returns an index of shares, which are probabilities in percent.
func drawShare(r *rand.Rand, shares []int) int {
	at := r.IntN(100)
	for i, share := range shares {
		if at -= share; at < 0 {
			return i
		}
	}
	panic("torture: the shares of the operations do not add up to 100")
}

// send sends an HTTP request. The error wraps errNotDone if it never reached a server.
func send(ctx context.Context, client *http.Client, method, url, body string) (*http.Response, error) {
	r, err := http.NewRequestWithContext(ctx, method, url, strings.NewReader(body))
	if err != nil {
		return nil, err
	}
	answer, err := client.Do(r)
	if op, ok := errors.AsType[*net.OpError](err); ok && op.Op == "dial" {
		err = fmt.Errorf("%w: %w", errNotDone, err)
	}
	return answer, err
}
