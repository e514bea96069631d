package ailment

import (
	"context"
	"crypto/rand"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"paxos/internal/lab/testbed"
)

const (
	members     = 3
	foundedIn   = 5 * time.Second
	appendEvery = 200 * time.Millisecond // for each client; less than any election timeout
	valueBytes  = 100
	patience    = 15 * time.Second // of a client
)

var everyone = []int{0, 1, 2}

// trial is a running cluster that gets one ailment.
type trial struct {
	Cluster
	t       *testing.T
	ailment Ailment
	hosts   []*Host
	loaded  bool                 // clients append all the time
	failed  [members]atomic.Bool // the member has exited by itself

	mu           sync.Mutex
	acknowledged []string
}

func newTrial(t *testing.T, a Ailment, setUp func(*testing.T, []*Host) Cluster) *trial {
	r := &trial{t: t, ailment: a}
	network := testbed.NetworkOf(t)
	var names []string
	for range members {
		names = append(names, strings.Replace(network.NewAddress(), "127.0.0.1", "localhost", 1))
	}
	for i, name := range names {
		r.hosts = append(r.hosts, &Host{
			Volume: network.Mount(t, t.TempDir()), Address: name, Peers: without(names, i), start: func() { r.start(i) },
		})
	}
	r.Cluster = setUp(t, r.hosts)
	for _, h := range r.hosts {
		h.start()
		t.Cleanup(func() { h.stop() })
	}
	time.Sleep(foundedIn)
	r.mustAppend(0, valueBytes)
	return r
}

func without[T any](all []T, i int) []T { return slices.Delete(slices.Clone(all), i, i+1) }

func (r *trial) start(member int) {
	ctx, cancel := context.WithCancel(r.t.Context())
	var running sync.WaitGroup
	running.Go(func() {
		if err := r.Run(ctx, member); ctx.Err() == nil {
			r.failed[member].Store(true)
			r.t.Logf("member %d has exited: %v", member+1, err)
		}
	})
	r.hosts[member].stop = func() {
		cancel()
		running.Wait()
	}
}

func (r *trial) choose(p place) (sick int, others []int) {
	sick = slices.IndexFunc(everyone, func(member int) bool { return r.Leads(member) == p.leads })
	if sick < 0 {
		r.t.Fatalf("the cluster has no %s", p.name)
	}
	return sick, without(everyone, sick)
}

// inflict makes members sick. After a fatal ailment, cure also restarts them, as a service manager would.
func (r *trial) inflict(sick ...int) (cure func()) {
	var cures []func()
	for _, member := range sick {
		cures = append(cures, r.ailment.Inflict(r.hosts[member]))
	}
	cure = sync.OnceFunc(func() {
		for i, member := range sick {
			cures[i]()
			if r.ailment.Fatal && r.failed[member].Swap(false) {
				r.start(member)
			}
		}
	})
	r.t.Cleanup(cure) // a member that hangs cannot stop
	return cure
}

// mustAppend appends a new value of at least that size, and returns how long that took.
func (r *trial) mustAppend(member, bytes int) time.Duration {
	ctx, cancel := context.WithTimeout(r.t.Context(), patience)
	defer cancel()
	id := rand.Text()
	began := time.Now()
	if err := r.Append(ctx, member, id+strings.Repeat("x", bytes)); err != nil {
		r.t.Errorf("append at member %d: %v", member+1, err)
		return time.Since(began)
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.acknowledged = append(r.acknowledged, id)
	return time.Since(began)
}

// load runs a client at each of some members until stop, which returns the longest wait.
func (r *trial) load(at []int) (stop func() time.Duration) {
	r.loaded = true
	var stopped atomic.Bool
	var clients sync.WaitGroup
	longest := make([]time.Duration, len(at))
	for i, member := range at {
		clients.Go(func() {
			for !stopped.Load() && !r.t.Failed() {
				took := r.mustAppend(member, valueBytes)
				longest[i] = max(longest[i], took)
				time.Sleep(appendEvery - took)
			}
		})
	}
	return func() time.Duration {
		stopped.Store(true)
		clients.Wait()
		return slices.Max(longest)
	}
}

func (r *trial) wantAcknowledged(member int) {
	r.mu.Lock()
	ids := slices.Clone(r.acknowledged)
	r.mu.Unlock()
	ctx, cancel := context.WithTimeout(r.t.Context(), patience)
	defer cancel()
	list, err := r.Read(ctx, member)
	wrong := slices.DeleteFunc(ids, func(id string) bool { return strings.Count(list, id) == 1 })
	if err != nil || len(wrong) > 0 {
		r.t.Errorf("member %d lacks or repeats %d acknowledged values; error: %v", member+1, len(wrong), err)
	}
}
