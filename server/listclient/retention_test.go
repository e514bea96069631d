package listclient_test

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"testing"

	"paxos/internal/lab/testbed"
	"paxos/internal/lab/testutil/ensure"
	"paxos/internal/node"
	"paxos/internal/server"
	"paxos/list"
	"paxos/server/listclient"
	"paxos/server/value"
)

// appendIndexes appends the integers in [from, to) in one call.
func appendIndexes(t *testing.T, c *listclient.Client, from, to int64) {
	t.Helper()
	var values []value.Value
	for i := from; i < to; i++ {
		values = append(values, value.Int(i))
	}
	_, err := c.AppendAll(minute(t), values)
	ensure.NoError(t, err)
}

func wantTrimmed(t *testing.T, err error, first uint64) {
	t.Helper()
	if e, ok := errors.AsType[*listclient.Error](err); !ok || !errors.Is(err, listclient.ErrTrimmed) || e.First != first {
		t.Errorf("got %v, want ErrTrimmed with first %d", err, first)
	}
}

func TestTrimAndRetention(t *testing.T) {
	testbed.Test(t, func(t *testing.T) {
		c, ctx := serve(t, startEngine(t), 2), minute(t)
		appendIndexes(t, c, 0, 10)
		if first, err := c.Trim(ctx, 4); first != 4 || err != nil {
			t.Errorf("Trim: %d, %v", first, err)
		}
		if _, err := c.Trim(ctx, 11); !errors.Is(err, listclient.ErrConflict) || !errors.Is(err, listclient.ErrNotDone) {
			t.Errorf("a trim beyond the end: %v", err)
		}
		want := listclient.Retention{MaxBytes: 1 << 40, MaxEntries: 3, MaxAgeSeconds: 60}
		ensure.NoError(t, c.SetRetention(ctx, want))
		if policy, first, err := c.Retention(ctx); policy != want || first != 7 || err != nil {
			t.Errorf("Retention: %+v, %d, %v", policy, first, err)
		}
		if s, err := c.Status(ctx, ""); s.Retention != want || s.First != 7 || err != nil {
			t.Errorf("Status: %+v, %v", s, err)
		}
		for _, err := range c.List(ctx, 0) {
			wantTrimmed(t, err, 7)
		}
		next := uint64(7)
		for e, err := range c.List(ctx, listclient.FromFirst) {
			if err != nil || e.Index != next || e.Value != value.Int(int64(next)) {
				t.Fatalf("entry %d: %v, %v", next, e, err)
			}
			next++
		}
		if next != 10 {
			t.Errorf("the list ends at %d", next)
		}
	})
}

func TestATrimWhoseOutcomeIsUnknownIsRepeated(t *testing.T) {
	testbed.Test(t, func(t *testing.T) {
		e := disturbed{Engine: startEngine(t)}
		var failed atomic.Bool
		e.before = func(_ context.Context, method string) error {
			if method == "Trim" && !failed.Swap(true) {
				return node.ErrUnknown
			}
			return nil
		}
		c := serve(t, e, 1)
		appendIndexes(t, c, 0, 2)
		if first, err := c.Trim(minute(t), 2); first != 2 || err != nil {
			t.Errorf("%d, %v", first, err)
		}
	})
}

func TestATrimmedIndexDoesNotFailTheOtherReadsOfItsBatch(t *testing.T) {
	testbed.Test(t, func(t *testing.T) {
		c, ctx := serve(t, startEngine(t), 1), minute(t)
		appendIndexes(t, c, 0, 200)
		_, err := c.Trim(ctx, 100)
		ensure.NoError(t, err)
		var readers sync.WaitGroup
		for i := range uint64(200) {
			i = i%2*100 + i/2 // every second one is trimmed
			readers.Go(func() {
				if v, err := c.Get(ctx, i); i < 100 {
					wantTrimmed(t, err, 100)
				} else if err != nil || v != value.Int(int64(i)) {
					t.Errorf("value %d: %v, %v", i, v, err)
				}
			})
			readers.Go(func() {
				if n, err := c.Length(ctx); n != 200 || err != nil {
					t.Errorf("the length: %d, %v", n, err)
				}
			})
		}
		readers.Wait()
	})
}

// overtaking trims the whole list after the first View, once it is armed.
type overtaking struct {
	server.Engine
	armed atomic.Bool
}

func (e *overtaking) View() list.View {
	v := e.Engine.View()
	if e.armed.Swap(false) {
		_, _ = e.Trim(context.Background(), v.Values()) // the test fails if it has no effect
	}
	return v
}

func TestAListThatIsOvertakenEndsWithErrTrimmed(t *testing.T) {
	testbed.Test(t, func(t *testing.T) {
		e := &overtaking{Engine: startEngine(t)}
		c := serve(t, e, 2)
		appendIndexes(t, c, 0, 30_000)
		e.armed.Store(true)
		var last error
		next := int64(0)
		for entry, err := range c.List(minute(t), listclient.FromFirst) {
			if last = err; err == nil && entry.Value != value.Int(next) {
				t.Fatalf("entry %d is %v", next, entry)
			}
			next++
		}
		if wantTrimmed(t, last, 30_000); next < 2 {
			t.Error("the list was overtaken before it began")
		}
	})
}

func TestAWatchBeginsAtFirstAndEndsWhenItIsOvertaken(t *testing.T) {
	testbed.Test(t, func(t *testing.T) {
		c, ctx := serve(t, startEngine(t), 2), minute(t)
		ensure.NoError(t, c.SetRetention(ctx, listclient.Retention{MaxEntries: 2}))
		appendIndexes(t, c, 0, 5)
		next := uint64(3)
		for e, err := range c.Watch(ctx, listclient.FromFirst) {
			if next == 6 {
				wantTrimmed(t, err, 8)
				break
			}
			if err != nil || e.Index != next || e.Value != value.Int(int64(next)) {
				t.Fatalf("entry %d: %v, %v", next, e, err)
			}
			switch next++; next {
			case 5:
				appendIndexes(t, c, 5, 6)
			case 6:
				session, err := c.OpenSession(ctx, [16]byte{9})
				ensure.NoError(t, err)
				_, err = c.AppendIn(ctx, session.ID, 1, []value.Value{value.Int(6), value.Int(7), value.Int(8), value.Int(9)}) // in one request
				ensure.NoError(t, err)
			}
		}
	})
}
