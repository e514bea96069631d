package node

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"

	"paxos/internal/lab/testbed"
	"paxos/internal/node/meter"
	"paxos/internal/node/submit"
	"paxos/internal/transport/memory"
	"paxos/list"
	"paxos/protocol"
)

// testCluster runs roles as goroutines over an in-memory network, with real stores.
type testCluster struct {
	t       *testing.T
	dir     string
	net     *memory.Network
	quorum  protocol.Quorum
	cluster protocol.ClusterID
	tune    func(*Options)
	probe   *meter.Probe // used by the clients
}

func newTestCluster(t *testing.T, acceptors int) *testCluster {
	q, err := protocol.QuorumOf(acceptors)
	must(t, err)
	return &testCluster{t: t, dir: t.TempDir(), net: memory.NewNetwork(1), quorum: q, cluster: 7, tune: func(*Options) {}}
}

// inSimulatedTime runs a test with a cluster whose clock advances only while all goroutines wait. So after
// a sleep or a timeout, the roles have done all that they could.
func inSimulatedTime(t *testing.T, acceptors int, test func(*testing.T, *testCluster)) {
	testbed.Test(t, func(t *testing.T) { test(t, newTestCluster(t, acceptors)) })
}

// role is a running role.
type role struct {
	t      *testing.T
	name   string
	cancel context.CancelFunc
	done   chan error
	output *output
	wake   func()
}

// stop shuts the role down cleanly. The cleanup of the test stops roles that are still running.
func (r *role) stop() {
	r.t.Helper()
	r.cancel()
	for err := range r.done {
		if err != nil {
			r.t.Errorf("%s: %v", r.name, err)
		}
	}
}

func (c *testCluster) options(r protocol.Role, id protocol.NodeID) Options {
	o := Options{
		Self: protocol.Peer{Role: r, ID: id}, Cluster: c.cluster, Quorum: c.quorum,
		Log:     hclog.NewNullLogger(),
		DataDir: filepath.Join(c.dir, fmt.Sprintf("%s-%d", r, id)), Init: true,
		Timing: Timing{Heartbeat: 10 * time.Millisecond, ElectionMin: 100 * time.Millisecond, ElectionMax: 200 * time.Millisecond},
	}
	c.tune(&o)
	return o
}

func (c *testCluster) start(r protocol.Role, id protocol.NodeID) *role {
	o := c.options(r, id)
	run := &role{t: c.t, name: fmt.Sprintf("%s %d", r, id), done: make(chan error, 1)}
	if r == protocol.RoleLearner {
		run.output = &output{}
		o.Entries = run.output.take
	}
	o.Transport = c.net.Join(r.Joins()...)
	run.wake = o.Transport.Wake
	var ctx context.Context
	ctx, run.cancel = context.WithCancel(context.Background())
	c.t.Cleanup(run.stop) // before its directory is removed
	go func() {
		defer close(run.done)
		run.done <- Run(ctx, o)
	}()
	return run
}

func (c *testCluster) startAll(acceptors, proposers, learners int) (all []*role) {
	for _, part := range []struct {
		role protocol.Role
		n    int
	}{{protocol.RoleAcceptor, acceptors}, {protocol.RoleLearner, learners}, {protocol.RoleProposer, proposers}} {
		for id := 1; id <= part.n; id++ {
			all = append(all, c.start(part.role, protocol.NodeID(id)))
		}
	}
	return all
}

// submit runs a client until its values are acknowledged.
func (c *testCluster) submit(id protocol.NodeID, values []string) {
	c.t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), testTimeout)
	defer cancel()
	next, told := 0, uint64(0)
	report, err := submit.Run(ctx, submit.Options{
		Acked: func(total uint64) {
			if total <= told {
				c.t.Errorf("client %d: %d values acknowledged, then %d", id, told, total)
			}
			told = total
		},
		Self: protocol.Peer{Role: protocol.RoleClient, ID: id}, Cluster: c.cluster, Acceptors: c.quorum.Size(),
		Transport: c.net.Join(protocol.RoleClient.Joins()...), Log: hclog.NewNullLogger(), Probe: c.probe,
		Next: func() ([]byte, error) {
			if next == len(values) {
				return nil, io.EOF
			}
			next++
			return []byte(values[next-1]), nil
		},
	})
	if err != nil || report.Acked != uint64(len(values)) || told != report.Acked {
		c.t.Fatalf("client %d: %d of %d values acknowledged, %d reported to Acked: %v", id, report.Acked, len(values), told, err)
	}
}

// output collects the entries that a learner delivers.
type output struct {
	mu     sync.Mutex
	next   uint64
	values []string
}

func (o *output) take(first uint64, count int, block []byte) error {
	o.mu.Lock()
	defer o.mu.Unlock()
	if len(o.values) > 0 && first != o.next {
		return fmt.Errorf("entry %d after %d", first, o.next)
	}
	for _, payload := range list.Entries(first, block) {
		o.values = append(o.values, string(bytes.Clone(payload)))
		count--
	}
	if count != 0 {
		return fmt.Errorf("entry count is %d higher than the entries in the block", count)
	}
	o.next = uint64(len(o.values))
	return nil
}

func (o *output) copy() []string {
	o.mu.Lock()
	defer o.mu.Unlock()
	return slices.Clone(o.values)
}

// wait waits until n values are delivered.
func (o *output) wait(t *testing.T, n int) []string {
	t.Helper()
	for deadline := time.Now().Add(testTimeout); time.Now().Before(deadline); time.Sleep(time.Millisecond) {
		if got := o.copy(); len(got) >= n {
			return got
		}
	}
	t.Fatalf("learner delivered %d of %d values in %v", len(o.copy()), n, testTimeout)
	return nil
}

func numbered(prefix string, n int) []string {
	values := make([]string, n)
	for i := range values {
		values[i] = fmt.Sprintf("%s-%d", prefix, i)
	}
	return values
}

// checkAll checks that got has each client's values exactly once and in order, and nothing else.
func checkAll(t *testing.T, got []string, clients ...[]string) {
	t.Helper()
	at := make([]int, len(clients))
next:
	for i, v := range got {
		for c, values := range clients {
			if at[c] < len(values) && values[at[c]] == v {
				at[c]++
				continue next
			}
		}
		t.Fatalf("entry %d is %q, which is not the next value of any client", i, v)
	}
	for c := range clients {
		if at[c] != len(clients[c]) {
			t.Fatalf("client %d: %d of %d values were learned", c+1, at[c], len(clients[c]))
		}
	}
}

// parallel runs functions concurrently and waits for them.
func parallel(fs ...func()) {
	var wg sync.WaitGroup
	for _, f := range fs {
		wg.Go(f)
	}
	wg.Wait()
}

func TestEveryLearnerHandsOutEveryValueInOneOrder(t *testing.T) {
	for _, loss := range []float64{0, 0.1, 0.5} {
		t.Run(fmt.Sprintf("loss %v", loss), func(t *testing.T) {
			c := newTestCluster(t, 3)
			c.net.SetFaults(memory.Faults{Loss: loss, Duplicate: loss / 2, Reorder: loss / 2})
			all := c.startAll(3, 2, 2)
			one, two := numbered("one", 3000), numbered("two", 3000)
			parallel(func() { c.submit(1, one) }, func() { c.submit(2, two) })
			a := all[3].output.wait(t, 6000)
			b := all[4].output.wait(t, 6000)
			checkAll(t, a, one, two)
			if !slices.Equal(a, b) {
				t.Error("the learners delivered different lists")
			}
		})
	}
}

func TestARestartedClusterContinuesWithItsList(t *testing.T) {
	c := newTestCluster(t, 3)
	all := c.startAll(3, 1, 1)
	first := numbered("first", 2500)
	c.submit(1, first)
	all[3].output.wait(t, len(first))
	for _, r := range all {
		r.stop()
	}
	c.tune = func(o *Options) { o.Init = false }
	all = c.startAll(3, 1, 1)
	second := numbered("second", 1500)
	c.submit(1, second)
	checkAll(t, all[3].output.wait(t, 4000), append(first, second...))
}

// With a small checkpoint threshold, acceptors soon discard their
// votes, so a process that starts late must fetch a checkpoint.
func TestALateProcessCatchesUpByCheckpoint(t *testing.T) {
	c := newTestCluster(t, 3)
	c.net.SetFaults(memory.Faults{Loss: 0.05})
	c.tune = func(o *Options) { o.CheckpointBytes = 4 << 10 }
	all := c.startAll(2, 1, 1)
	before := numbered("before", 30000)
	c.submit(1, before)
	late := []*role{c.start(protocol.RoleLearner, 2), c.start(protocol.RoleAcceptor, 3), c.start(protocol.RoleProposer, 2)}
	checkAll(t, late[0].output.wait(t, len(before)), before)
	after := numbered("after", 500)
	c.submit(2, after)
	whole := append(before, after...)
	checkAll(t, late[0].output.wait(t, len(whole)), whole)
	checkAll(t, all[2].output.wait(t, len(whole)), whole)
}

func TestALearnerThatIsAskedToStopAtTheEndDoesSo(t *testing.T) {
	c := newTestCluster(t, 3)
	c.startAll(3, 1, 0)
	values := numbered("v", 2000)
	c.submit(1, values)
	c.tune = func(o *Options) { o.Once, o.From = o.Self.Role == protocol.RoleLearner, 0 }
	once := c.start(protocol.RoleLearner, 1)
	must(t, <-once.done)
	checkAll(t, once.output.copy(), values)
}

func TestALearnerThatHasDoneItsWorkWaitsForASlowReader(t *testing.T) {
	inSimulatedTime(t, 1, func(t *testing.T, c *testCluster) {
		c.startAll(1, 1, 0)
		c.submit(1, numbered("v", 5))
		o := c.options(protocol.RoleLearner, 1)
		o.Transport = c.net.Join(protocol.RoleLearner.Joins()...)
		o.Once = true
		pause := 2 * feedCloseTimeout
		o.Flush = func(uint64) bool {
			time.Sleep(pause)
			pause = 0
			return true
		}
		o.Entries = func(uint64, int, []byte) error { return nil }
		must(t, Run(context.Background(), o))
	})
}
