package server

import (
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"paxos/engine"
	"paxos/internal/lab/testbed"
	"paxos/internal/lab/testutil/ensure"
	"paxos/server/listclient"
	"paxos/server/value"
)

// The bubbles run in parallel, so the test also fails if servers or clients share a channel.
func TestAClientLosesNothingToACutLinkAPowerCutAndAWipedVolume(t *testing.T) {
	for name, pipeline := range map[string]int{"the default pipeline": 0, "four batches in flight": 4} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			testbed.Test(t, func(t *testing.T) {
				c := startCluster(t, 3, clusterOptions{engine: engine.Options{AutoRebuild: true}})
				w := startWorkload(c, listclient.Config{Pipeline: pipeline})

				leader, follower := c.roles()
				w.appendDuring(func() { c.network.Cut(leader.addr, follower.addr) })
				w.appendDuring(func() { c.network.Partition(leader.addr) })
				w.appendDuring(c.network.Heal)
				c.awaitReady()

				w.appendDuring(func() {
					c.cutPower(c.servers...)
					for _, s := range c.servers {
						c.start(s)
					}
				})
				c.awaitReady()

				wiped, other := c.roles()
				oldID := wiped.node.ID()
				w.appendDuring(func() { c.cutPower(wiped) })
				wiped.volume.Swap(c.network.Mount(t, t.TempDir()))
				w.appendDuring(func() { c.start(wiped) })
				if wiped.node.ID() == oldID {
					t.Errorf("the wiped server is still member %d", oldID)
				}
				ensure.Soon(t, "the rebuilt server votes", func() bool {
					status := wiped.node.Status()
					return !status.Changing && slices.ContainsFunc(status.Members, func(m engine.Member) bool { return m.ID == wiped.node.ID() && m.Voter })
				})
				w.appendDuring(func() { c.cutPower(other) }) // the majority needs the rebuilt server
				c.start(other)
				c.awaitReady()

				w.checkWatched()
				for _, s := range c.servers {
					s.equal(s.get("/v1/list?format=ndjson"), strings.Join(w.appended, "\n"))
				}
			})
		})
	}
}

// workload is a client that appends the integers from 0 on, and watches the list.
type workload struct {
	t        *testing.T
	client   *listclient.Client
	appended []string

	mu      sync.Mutex
	watched []string
}

func startWorkload(c *cluster, cfg listclient.Config) *workload {
	cfg.Servers = c.servers[0].options.engine.Peers
	cfg.Dial = c.network.DialContext
	client, err := listclient.New(cfg)
	must(c.t, err)
	w := &workload{t: c.t, client: client}
	var watching sync.WaitGroup
	watching.Go(w.watch)
	c.t.Cleanup(func() {
		watching.Wait()
		client.Close()
	})
	return w
}

// watch records the entries until the test ends.
func (w *workload) watch() {
	for entry, err := range w.client.Watch(w.t.Context(), 0) {
		if err != nil {
			if w.t.Context().Err() == nil {
				w.t.Errorf("watch: %v", err)
			}
			return
		}
		w.mu.Lock()
		w.watched = append(w.watched, entry.Value.String())
		w.mu.Unlock()
	}
}

// appendDuring causes an event while appends are in flight. Each of them must succeed, in order, and be readable.
func (w *workload) appendDuring(event func()) {
	w.t.Helper()
	const values, pause = 40, 200 * time.Microsecond // an append takes several pauses
	ctx := w.t.Context()
	first := len(w.appended)
	var pending []listclient.Pending
	for i := range values {
		if i == values/2 {
			event()
		}
		v := value.Int(int64(first + i))
		pending = append(pending, w.client.Begin(ctx, v))
		w.appended = append(w.appended, v.String())
		time.Sleep(pause)
	}
	for i, p := range pending {
		if at, err := p.Wait(ctx); err != nil || at.Index != uint64(first+i) {
			w.t.Fatalf("value %d is at %d: %v", first+i, at.Index, err)
		}
	}
	last := len(w.appended) - 1
	if v, err := w.client.Get(ctx, uint64(last)); err != nil || v.String() != w.appended[last] {
		w.t.Fatalf("entry %d is %v: %v", last, v, err)
	}
}

// checkWatched checks that the watch gets exactly the appended values.
func (w *workload) checkWatched() {
	w.t.Helper()
	var watched []string
	ensure.Soon(w.t, "the watch has all values", func() bool {
		w.mu.Lock()
		defer w.mu.Unlock()
		watched = w.watched
		return len(watched) >= len(w.appended)
	})
	if !slices.Equal(watched, w.appended) {
		w.t.Errorf("the watch got %v, want the integers below %d", watched, len(w.appended))
	}
}
