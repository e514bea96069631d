package engine

import (
	"context"
	"log/slog"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"
)

// stalledWriter blocks until its context ends.
type stalledWriter struct{ context.Context }

func (w stalledWriter) Write(p []byte) (int, error) {
	<-w.Done()
	return len(p), nil
}

func TestNodesWhoseLogsStallElectALeaderAndStop(t *testing.T) {
	t.Parallel()
	check := func(t *testing.T, nodes []*testNode) {
		propose(t, nodes[0], "a")
		must(t, nodes[0].Transfer(patient(t), nodes[0].ID()))
		must(t, nodes[0].Stop())
		propose(t, nodes[1], "b")
		agree(t, nodes[1:], 2)
		for range 5 {
			nodes[1].log.Info(strings.Repeat("x", 1<<20))
		}
		if f, _ := nodes[1].Figures(); f.DroppedLogLines == 0 {
			t.Error("no dropped line is counted")
		}
	}
	t.Run("nodes with hclog", simulated(func(t *testing.T) {
		nodes := newNodes(t, 3)
		for _, n := range nodes {
			n.options.Log = hclog.New(&hclog.LoggerOptions{Output: stalledWriter{t.Context()}})
		}
		startAll(nodes)
		check(t, nodes)
	}))
	t.Run("hosts with slog", simulated(func(t *testing.T) {
		var hosts []*Host
		for _, self := range freeAddresses(t, 3) {
			h, err := StartHost(HostOptions{Dir: t.TempDir(), Self: self, Logger: slog.New(slog.NewTextHandler(stalledWriter{t.Context()}, nil))})
			must(t, err)
			defer h.Stop()
			hosts = append(hosts, h)
		}
		check(t, startGroup(t, hosts, "g"))
	}))
}

// slowWriter needs a time for each line.
type slowWriter struct {
	delay time.Duration
	calls atomic.Int64
}

func (w *slowWriter) Write(p []byte) (int, error) {
	w.calls.Add(1)
	time.Sleep(w.delay)
	return len(p), nil
}

func TestASlowLoggerIsNotCalledAfterStop(t *testing.T) {
	t.Parallel()
	for name, start := range map[string]func(*testing.T, hclog.Logger) (queued hclog.Logger, stop func() error){
		"node": func(t *testing.T, log hclog.Logger) (hclog.Logger, func() error) {
			e, err := Start(t.Context(), Options{Dir: t.TempDir(), Self: freeAddresses(t, 1)[0], Init: true, Log: log})
			must(t, err)
			return e.log, e.Stop
		},
		"host": func(t *testing.T, log hclog.Logger) (hclog.Logger, func() error) {
			h, err := StartHost(HostOptions{Dir: t.TempDir(), Self: freeAddresses(t, 1)[0], Log: log})
			must(t, err)
			return h.options.Log, h.Stop
		},
	} {
		t.Run(name, simulated(func(t *testing.T) {
			w := &slowWriter{delay: 1700 * time.Millisecond}
			log, stop := start(t, hclog.New(&hclog.LoggerOptions{Output: w}))
			for range 10 {
				log.Info("before")
			}
			must(t, stop())
			calls := w.calls.Load()
			log.Info("after")
			time.Sleep(time.Minute)
			if late := w.calls.Load() - calls; late > 0 {
				t.Errorf("%d calls after Stop", late)
			}
		}))
	}
}
