package listclient

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"paxos/internal/lab/testbed"
	"paxos/internal/lab/testutil/ensure"
	"paxos/server/value"
)

// patience limits operations that take only a moment unless the test fails.
const patience = 2 * time.Minute

var must = ensure.NoError

// open returns a client with long timeouts. Servers that fail do so immediately.
func open(t testing.TB, names []string, change ...func(*Config)) *Client {
	return Connect(t, Config{Servers: names, Timeout: patience, DialTimeout: patience, GiveUp: patience}, change...)
}

// fakeCluster starts a fake cluster of n servers, and returns a client for it.
func fakeCluster(t testing.TB, n int, change ...func(*Config)) (*fake, []*fakeServer, *Client) {
	f := newFake()
	fakes, names := f.open(t, n)
	return f, fakes, open(t, names, change...)
}

func background(t testing.TB) context.Context {
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	t.Cleanup(cancel)
	return ctx
}

func ints(from, n int) (values []value.Value) {
	for i := range n {
		values = append(values, value.Int(int64(from+i)))
	}
	return values
}

func mustAppend(t *testing.T, c *Client, v value.Value) Position {
	t.Helper()
	p, err := c.Append(background(t), v)
	if err != nil {
		t.Fatalf("append %v: %v", v, err)
	}
	return p
}

func TestAppendReportsThePlace(t *testing.T) {
	testbed.Test(t, func(t *testing.T) {
		f, _, c := fakeCluster(t, 1)
		for i, v := range []value.Value{value.Int(5), value.String("a \"b\"\n"), value.Int(-7)} {
			if p := mustAppend(t, c, v); p != (Position{Index: uint64(i), Instance: 9}) {
				t.Errorf("value %d is at %+v", i, p)
			}
		}
		if got := strings.Join(f.from(0), " "); got != `5 "a \"b\"\n" -7` {
			t.Errorf("the list is %s", got)
		}
	})
}

func TestAppendAllKeepsTheOrderAndCrossesBatches(t *testing.T) {
	testbed.Test(t, func(t *testing.T) {
		f, _, c := fakeCluster(t, 1)
		places, err := c.AppendAll(background(t), ints(0, 5000))
		if err != nil || len(places) != 5000 {
			t.Fatalf("%d places, %v", len(places), err)
		}
		list := f.from(0)
		for i, p := range places {
			if p.Index != uint64(i) || list[i] != fmt.Sprint(i) {
				t.Fatalf("value %d is at %d, where %s is", i, p.Index, list[i])
			}
		}
		if n := f.count("/v1/sessions"); n != 1 {
			t.Errorf("%d sessions", n)
		}
	})
}

func TestAppendAllOfNothing(t *testing.T) {
	c := open(t, []string{"127.0.0.1:1"})
	if places, err := c.AppendAll(background(t), nil); places != nil || err != nil {
		t.Errorf("%v, %v", places, err)
	}
}

func TestConcurrentAppendsShareRequests(t *testing.T) {
	testbed.Test(t, func(t *testing.T) {
		f, fakes, c := fakeCluster(t, 1)
		mustAppend(t, c, value.Int(-1)) // opens the session
		release := fakes[0].holdOne()
		var running sync.WaitGroup
		add := func(v value.Value) {
			running.Go(func() {
				if _, err := c.Append(background(t), v); err != nil {
					t.Error(err)
				}
			})
		}
		add(value.Int(-2))
		c.appends.awaitInFlight(t, 1)
		for i := range 500 {
			add(value.Int(int64(i)))
		}
		c.appends.awaitQueued(t, 500)
		release()
		running.Wait()
		if n := f.count("/v1/list"); n != 3 {
			t.Errorf("the 500 queued values took %d requests", n-2)
		}
	})
}

func TestGoCallsBackInOrder(t *testing.T) {
	testbed.Test(t, func(t *testing.T) {
		_, _, c := fakeCluster(t, 1)
		var places [3000]uint64
		var running sync.WaitGroup
		running.Add(len(places))
		for i := range places {
			c.Go(background(t), value.Int(int64(i)), func(p Position, err error) {
				if err != nil {
					t.Error(err)
				}
				places[i] = p.Index
				running.Done()
			})
		}
		running.Wait()
		for i, at := range places {
			if at != uint64(i) {
				t.Fatalf("value %d is at %d", i, at)
			}
		}
	})
}

// Large values are sent in two batches at a time, but callbacks
// still run one after the other. They can count without a lock.
func TestCallbacksOfLargeValuesComeOneAfterTheOther(t *testing.T) {
	testbed.Test(t, func(t *testing.T) {
		_, _, c := fakeCluster(t, 1)
		const values = 6000
		told, done := 0, make(chan struct{})
		v := value.String(strings.Repeat("x", 1000))
		for i := range values {
			c.Go(background(t), v, func(p Position, err error) {
				if err != nil || told != i {
					t.Errorf("the callback of value %d ran after %d others: %v", i, told, err)
				}
				if told++; told == values {
					close(done)
				}
			})
		}
		<-done
	})
}

func TestTooLongValuesAreNotSent(t *testing.T) {
	c := open(t, []string{"127.0.0.1:1"})
	long := value.String(strings.Repeat("x", 16<<10))
	_, one := c.Append(background(t), long)
	_, all := c.AppendAll(background(t), []value.Value{value.Int(1), long})
	_, begun := c.Begin(background(t), long).Wait(background(t))
	var async error
	c.Go(background(t), long, func(_ Position, err error) { async = err })
	for _, err := range []error{one, all, begun, async} {
		if !errors.Is(err, ErrTooLarge) || !errors.Is(err, ErrNotDone) {
			t.Errorf("%v", err)
		}
	}
}

func TestOneValueTooLargeForTheServersFailsAlone(t *testing.T) {
	testbed.Test(t, func(t *testing.T) {
		f, fakes, c := fakeCluster(t, 1)
		f.limit = 10
		mustAppend(t, c, value.Int(-1))
		release := fakes[0].holdOne()
		var running sync.WaitGroup
		running.Go(func() {
			if _, err := c.Append(background(t), value.Int(-2)); err != nil {
				t.Error(err)
			}
		})
		c.appends.awaitInFlight(t, 1)
		for i := range 16 {
			running.Go(func() {
				v := value.Int(int64(i))
				if i == 7 {
					v = value.String("longer than ten")
				}
				_, err := c.Append(background(t), v)
				if (err != nil) != (i == 7) || err != nil && (!errors.Is(err, ErrTooLarge) || !errors.Is(err, ErrNotDone)) {
					t.Errorf("value %d: %v", i, err)
				}
			})
		}
		c.appends.awaitQueued(t, 16) // the other values are sent in one batch
		release()
		running.Wait()
		if n := len(f.from(0)); n != 17 {
			t.Errorf("%d values instead of 17", n)
		}
	})
}

func TestNoSpaceIsSaidAtOnceAndPasses(t *testing.T) {
	testbed.Test(t, func(t *testing.T) {
		f, _, c := fakeCluster(t, 2)
		mustAppend(t, c, value.Int(1))
		f.setFull(true)
		places, err := c.AppendAll(background(t), ints(0, 5000))
		if !errors.Is(err, ErrNoSpace) || !errors.Is(err, ErrNotDone) || len(places) > 0 {
			t.Errorf("%d places, %v", len(places), err)
		}
		f.setFull(false)
		if p := mustAppend(t, c, value.Int(2)); p.Index != 1 {
			t.Errorf("at %d, nothing else was appended", p.Index)
		}
	})
}
