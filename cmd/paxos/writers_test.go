//go:build integration

package main

import (
	"context"
	"errors"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"paxos/internal/lab/history"
	"paxos/internal/lab/history/judge"
	"paxos/internal/lab/testutil/size"
	"paxos/server/listclient"
	"paxos/server/value"
)

// writers are clients that constantly append values and read
// the list's length. Their results are checked at the end.
type writers struct {
	s       serving
	history *history.Recorder
	values  atomic.Int64
	cancel  context.CancelFunc
	playing sync.WaitGroup
	done    atomic.Int64 // appends that were acknowledged
}

// write starts eight clients. Each has its own Go client, which
// knows all servers, including those that are not running yet.
func (s serving) write() *writers {
	s.t.Helper()
	ctx, cancel := context.WithCancel(s.t.Context())
	w := &writers{s: s, history: history.NewRecorder(time.Now()), cancel: cancel}
	for range 8 {
		c, err := listclient.New(listclient.Config{Servers: s.Addresses(), Dial: s.dialer(), Timeout: time.Second})
		ok(s.t, err)
		process := w.history.NewProcess()
		w.playing.Go(func() {
			defer c.Close()
			for ctx.Err() == nil {
				process = w.append(ctx, c, process)
				w.read(ctx, c, process)
				time.Sleep(size.Pick(20*time.Millisecond, time.Millisecond))
			}
		})
	}
	s.t.Cleanup(w.stop)
	return w
}

func (w *writers) stop() {
	w.cancel()
	w.playing.Wait()
}

// append appends a value, and returns the process as which the client continues.
func (w *writers) append(ctx context.Context, c *listclient.Client, process int) int {
	ctx, cancel := context.WithTimeout(ctx, 3*time.Second)
	defer cancel()
	v := w.values.Add(1)
	w.history.Invoke(process, history.Append, v)
	place, err := c.Append(ctx, value.Int(v))
	switch {
	case err == nil:
		w.history.OK(process, history.Appended{Value: v, Index: int64(place.Index)})
		w.done.Add(1)
	case errors.Is(err, listclient.ErrNotDone):
		w.history.Fail(process, err.Error())
	default:
		return w.history.Info(process, err.Error())
	}
	return process
}

func (w *writers) read(ctx context.Context, c *listclient.Client, process int) {
	ctx, cancel := context.WithTimeout(ctx, 3*time.Second)
	defer cancel()
	w.history.Invoke(process, history.Read, nil)
	if length, err := c.Length(ctx); err != nil {
		w.history.Fail(process, err.Error())
	} else {
		w.history.OK(process, history.Length{Length: int64(length)})
	}
}

// waitMore waits until more appends have been acknowledged.
func (w *writers) waitMore() {
	w.s.t.Helper()
	want := w.done.Load() + 50
	ok(w.s.t, w.s.Wait(w.s.ctx, "appends to go on", func() bool { return w.done.Load() >= want }))
}

// judge stops the writers and checks their results against the final list of a server. All
// responses must be linearizable, and each acknowledged append must be in the list once.
func (w *writers) judge(server int) {
	t := w.s.t
	t.Helper()
	w.stop()
	ctx := w.s.ctx
	c := w.s.connect(w.s.Address(server))
	defer c.Close()
	process, final := w.history.NewProcess(), history.List{}
	w.history.Invoke(process, history.Read, nil)
	for e, err := range c.List(ctx, 0) {
		ok(t, err)
		v, err := strconv.ParseInt(e.Value.String(), 10, 64)
		ok(t, err)
		final = append(final, v)
	}
	w.history.OK(process, final)
	ok(t, history.Check(&judge.Checker{Model: judge.Append}, w.history.Ops()))
	t.Logf("%d appends acknowledged, %d entries", w.done.Load(), len(final))
}
