package listclient_test

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"paxos/engine"
	"paxos/internal/lab/testbed"
	"paxos/internal/lab/testutil/ensure"
	"paxos/internal/node"
	"paxos/internal/server"
	"paxos/protocol"
	"paxos/server/listclient"
	"paxos/server/value"
)

// serve starts n real servers for one engine, and returns a client for them.
func serve(t testing.TB, e server.Engine, n int, change ...func(*listclient.Config)) *listclient.Client {
	var cfg listclient.Config
	for range n {
		ln := listclient.Listen(t)
		s := server.New(server.Options{Engine: e})
		ctx, stop := context.WithCancel(context.Background())
		var running sync.WaitGroup
		running.Go(func() { s.Serve(ctx, ln) })
		t.Cleanup(func() { stop(); running.Wait() })
		cfg.Servers = append(cfg.Servers, ln.Addr().String())
	}
	return listclient.Connect(t, cfg, change...)
}

func minute(t testing.TB) context.Context {
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Minute)
	t.Cleanup(cancel)
	return ctx
}

func TestWithRealServers(t *testing.T) {
	testbed.Test(t, func(t *testing.T) {
		e := startEngine(t, func(o *engine.Options) { o.CheckpointBytes = 1 })
		c := serve(t, e, 2)
		var values []value.Value
		for i := range 3000 {
			values = append(values, value.String(fmt.Sprintf("number %d <&> \u2028 \"x\"", i)))
		}
		places, err := c.AppendAll(minute(t), values)
		if err != nil || places[2999].Index != 2999 {
			t.Fatalf("%v", err)
		}
		ensure.Soon(t, "chunks have left memory", func() bool { return e.View().InMemory() == 2*protocol.ChunkEntries })
		next := 0
		for entry, err := range c.List(minute(t), 0) {
			if err != nil || entry.Value != values[next] || entry.Index != uint64(next) {
				t.Fatalf("entry %d: %v, %v", next, entry, err)
			}
			next++
		}
		v, err := c.Get(minute(t), 1234)
		if err != nil || v != values[1234] || next != 3000 {
			t.Errorf("%v, %v; %d entries listed", v, err, next)
		}
		if _, err := c.Get(minute(t), 3000); !errors.Is(err, listclient.ErrNotFound) {
			t.Errorf("%v", err)
		}
		if n, err := c.Length(minute(t)); n != 3000 || err != nil {
			t.Errorf("%v, %v", n, err)
		}
	})
}

func TestWatchWithRealServers(t *testing.T) {
	testbed.Test(t, func(t *testing.T) {
		c := serve(t, startEngine(t), 1)
		var appending sync.WaitGroup
		appending.Go(func() {
			for i := range 200 {
				if _, err := c.Append(minute(t), value.Int(int64(i))); err != nil {
					t.Error(err)
				}
			}
		})
		next := 0
		for e, err := range c.Watch(minute(t), 0) {
			if err != nil || e.Value != value.Int(int64(next)) {
				t.Fatalf("%v, %v", e, err)
			}
			if next++; next == 200 {
				break
			}
		}
		appending.Wait()
	})
}

// aged is an engine that reports a chosen age of its list.
type aged struct {
	server.Engine
	age atomic.Int64 // a time.Duration
}

func (e *aged) Stale() time.Duration { return time.Duration(e.age.Load()) }

func (e *aged) Status() node.Status {
	st := e.Engine.Status()
	st.Stale = e.Stale()
	return st
}

func (e *aged) Figures() (node.Figures, bool) {
	f, known := e.Engine.Figures()
	f.Stale = e.Stale()
	return f, known
}

func TestTheRestWithRealServers(t *testing.T) {
	testbed.Test(t, func(t *testing.T) {
		network := testbed.NetworkOf(t)
		peers := []string{network.NewAddress(), network.NewAddress()}
		var nodes []*engine.Engine
		for _, self := range peers {
			n, err := engine.Start(t.Context(), engine.Options{Dir: t.TempDir(), Self: self, Peers: peers, Init: true})
			ensure.NoError(t, err)
			t.Cleanup(func() { ensure.NoError(t, n.Stop()) })
			nodes = append(nodes, n)
		}
		ensure.NoError(t, nodes[0].List().Barrier(t.Context()))
		ensure.NoError(t, nodes[0].Transfer(t.Context(), 1))
		e := &aged{Engine: nodes[0].List()}
		e.age.Store(int64(30 * time.Millisecond))
		c := serve(t, e, 1)
		for i := range 3 {
			list, err := c.AppendOld(minute(t), "", value.Int(int64(i)))
			if err != nil || len(list) != i+1 || list[i] != value.Int(int64(i)) {
				t.Errorf("%v, %v", list, err)
			}
		}
		st, err := c.Status(minute(t), "")
		if err != nil || st.Length != 3 || st.ID != 1 || !st.Leads || st.Stale() != 30*time.Millisecond {
			t.Errorf("%+v, %v", st, err)
		}
		if leader, err := c.Transfer(minute(t), 0); leader != 2 || err != nil {
			t.Errorf("%v, %v", leader, err)
		}
		if _, err := c.Transfer(minute(t), 9); !errors.Is(err, listclient.ErrConflict) {
			t.Errorf("%v", err)
		}
		if m, err := c.Members(minute(t)); err != nil || len(m.Members) != 2 || m.Changing {
			t.Errorf("%+v, %v", m, err)
		}
		if _, fresh, err := c.Local("").Length(minute(t)); err != nil || fresh.Stale != 30*time.Millisecond || fresh.Applied == 0 {
			t.Errorf("%+v, %v", fresh, err)
		}
		if _, err := c.Append(minute(t), value.String(strings.Repeat("x", 16382))); err != nil {
			t.Errorf("the longest value: %v", err)
		}
	})
}

func TestTheOldEndpointMayTakeLongerThanTheTimeout(t *testing.T) {
	testbed.Test(t, func(t *testing.T) {
		e := disturbed{Engine: startEngine(t)}
		e.before = func(ctx context.Context, _ string) error {
			select {
			case <-time.After(3 * time.Second):
				return nil
			case <-ctx.Done():
				return ctx.Err()
			}
		}
		c := serve(t, e, 1) // its timeout is 2 s
		if list, err := c.AppendOld(minute(t), "", value.Int(7)); err != nil || len(list) != 1 {
			t.Errorf("%v, %v", list, err)
		}
	})
}

// TestExactlyOnceWithRealServers uses an engine that fails at
// random. The list must have exactly the acknowledged values.
func TestExactlyOnceWithRealServers(t *testing.T) {
	testbed.Test(t, func(t *testing.T) {
		e := disturbed{Engine: startEngine(t)}
		var mu sync.Mutex
		rng := rand.New(rand.NewPCG(1, 1))
		e.before = func(ctx context.Context, method string) error {
			mu.Lock()
			what := rng.IntN(30)
			mu.Unlock()
			switch what {
			case 0:
				return fmt.Errorf("at random: %w", node.ErrUnknown)
			case 1:
				return node.ErrBusy
			case 2:
				return errors.New("at random")
			case 3:
				time.Sleep(200 * time.Millisecond) // the client has timed out by then
			}
			return nil
		}
		c := serve(t, e, 3, func(cfg *listclient.Config) {
			cfg.Timeout, cfg.Pipeline, cfg.GiveUp = 100*time.Millisecond, 3, 5*time.Minute
		})
		var running sync.WaitGroup
		for i := range 8 {
			running.Go(func() {
				for k := range 100 {
					v := value.Int(int64(1000*i + k))
					p, err := c.Append(minute(t), v)
					if err != nil {
						t.Errorf("append %v: %v", v, err)
					} else if got, err := c.Get(minute(t), p.Index); err != nil || got != v {
						t.Errorf("%v was reported at %d, but %v is there (%v)", v, p.Index, got, err)
					}
				}
			})
		}
		running.Wait()
		if n, err := c.Length(minute(t)); n != 800 || err != nil {
			t.Errorf("%d entries instead of 800, %v", n, err)
		}
	})
}
