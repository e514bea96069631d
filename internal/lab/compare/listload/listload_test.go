package listload

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"paxos/internal/lab/bench/load"
	"paxos/internal/lab/testutil/ensure"
)

// must ends the test if an error is not nil.
var must = ensure.NoError

const valueBytes = 100

// memoryServer is a list in memory. It is its own reader and writer.
type memoryServer struct {
	spoil      func(answer [][]byte) [][]byte // if set, changes the answer of each read
	watchFails error                          // if set, each watch returns it after it is established

	mu      sync.Mutex
	values  [][]byte
	grown   chan struct{} // closed by the next append
	replays int
}

// filled returns a server with a value of another size, followed by a fill of 100 values.
func filled(t *testing.T) (*Generator, *memoryServer) {
	s := &memoryServer{values: [][]byte{[]byte("start")}, grown: make(chan struct{})}
	g := new(Generator)
	_, err := g.Run(t.Context(), phase(load.Fill), s)
	must(t, err)
	return g, s
}

func phase(op load.Op) load.Phase {
	return load.Phase{Op: op, InFlight: 4, Bytes: valueBytes, Entries: 100, Duration: 20 * time.Millisecond}
}

func (s *memoryServer) Fill(_ context.Context, count int, value func(int) []byte) (uint64, error) {
	first := len(s.values)
	for i := range count {
		s.values = append(s.values, value(i))
	}
	return uint64(first), nil
}

func (s *memoryServer) NewReader(context.Context) (Reader, error) { return s, nil }
func (s *memoryServer) NewWriter(context.Context) (Writer, error) { return s, nil }
func (s *memoryServer) Close() error                              { return nil }

func (s *memoryServer) Read(_ context.Context, q Query, each func([]byte)) error {
	answer := slices.Clone(s.values[q.From:][:q.Count])
	if s.spoil != nil {
		answer = s.spoil(answer)
	}
	for _, v := range answer {
		each(v)
	}
	return nil
}

func (s *memoryServer) Append(_ context.Context, value []byte) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.values = append(s.values, value)
	close(s.grown)
	s.grown = make(chan struct{})
	return nil
}

func (s *memoryServer) Watch(ctx context.Context, w Watch) error {
	s.mu.Lock()
	next := len(s.values)
	if w.FromStart {
		next = 0
		s.replays++
	}
	s.mu.Unlock()
	w.Established()
	for s.watchFails == nil {
		s.mu.Lock()
		values, grown := s.values, s.grown
		s.mu.Unlock()
		for ; next < len(values); next++ {
			if err := w.Deliver(values[next]); err != nil {
				return err
			}
		}
		select {
		case <-grown:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	return s.watchFails
}

func TestAValueIsJSONOfItsSizeWithItsNumberAndARandomRest(t *testing.T) {
	for _, size := range []int{27, 64, 1000} {
		v := newValue(1<<40+7, size)
		if number, err := numberOf(v, size); err != nil || number != 1<<40+7 || !json.Valid(v) {
			t.Errorf("%s: number %d, error %v", v, number, err)
		}
	}
	if bytes.Equal(newValue(1, 64), newValue(1, 64)) {
		t.Error("two values are equal")
	}
}

func TestValuesInFindsOnlyCompleteValues(t *testing.T) {
	a, b := newValue(1, 40), newValue(2, 50)
	for text, want := range map[string][][]byte{
		fmt.Sprintf(`{"index": 2, "value": %s}`, a):                    {a},
		fmt.Sprintf(`{"from": 1, "values": [%s,%s], "next": 3}`, a, b): {a, b},
		fmt.Sprintf(`{"from": 1, "values": [%s,%s`, a, b[:30]):         {a},
		`{"error":{"code":"not_found"}}`:                               nil,
	} {
		if got := slices.Collect(ValuesIn([]byte(text))); !slices.EqualFunc(got, want, bytes.Equal) {
			t.Errorf("%s: %q", text, got)
		}
	}
}

func TestOnlyARightAnswerCountsAsARead(t *testing.T) {
	wrong := map[string]func([][]byte) [][]byte{
		"empty":          func([][]byte) [][]byte { return nil },
		"an extra value": func(a [][]byte) [][]byte { return append(a, a[0]) },
		"a short value":  func(a [][]byte) [][]byte { return slices.Replace(a, 0, 1, a[0][:valueBytes-1]) },
		"another entry":  func(a [][]byte) [][]byte { return slices.Replace(a, 0, 1, newValue(4711, valueBytes)) },
	}
	for _, op := range []load.Op{load.ReadAny, load.ReadNewest, load.ReadPage} {
		g, s := filled(t)
		if result, err := g.Run(t.Context(), phase(op), s); err != nil || result.All == 0 {
			t.Errorf("%s: %d reads, error %v", op, result.All, err)
		}
		for name, spoil := range wrong {
			s.spoil = spoil
			if _, err := g.Run(t.Context(), phase(op), s); err == nil {
				t.Errorf("%s: no error for an answer that is %s", op, name)
			}
		}
	}
}

func TestConsumersReadConsecutivePagesAtDifferentPlaces(t *testing.T) {
	next := selector(load.Phase{Op: load.ReadPage, InFlight: 2, Entries: 105})
	start, _ := next(0)
	if other, _ := next(1); other != (start+50)%100 {
		t.Errorf("the consumers begin at %d and %d", start, other)
	}
	for page := 1; page <= 10; page++ {
		if number, count := next(0); number != (start+10*page)%100 || count != 10 {
			t.Errorf("page %d after %d: %d entries from %d", page, start, count, number)
		}
	}
}

func TestWatchedAppendsAreDeliveredOrFailWithTheirWatch(t *testing.T) {
	g, s := filled(t)
	p := phase(load.Watched)
	p.Rate = 1000
	if result, err := g.Run(t.Context(), p, s); err != nil || result.DeliveryP99 == 0 || result.Undelivered > 0 {
		t.Errorf("%+v, error %v", result, err)
	}
	s.watchFails = errors.New("broken")
	if _, err := g.Run(t.Context(), p, s); !errors.Is(err, s.watchFails) {
		t.Errorf("error %v, want that of the watch", err)
	}
}

func TestAnUndeliveredValueCountsAndMarksAnOverload(t *testing.T) {
	timer := newDeliveryTimer()
	timer.begin(load.Phase{Rate: 1, Duration: time.Hour})
	now := time.Now()
	arrives := timer.expect(now)
	timer.expect(now.Add(1))
	timer.delivered(arrives)
	timer.delivered(arrives + 4711) // of an earlier phase
	_, undelivered := timer.end()
	if counted := timer.delays.Result().Offered; undelivered != 1 || counted != 2 || (load.Result{Undelivered: undelivered}).KeptUp() {
		t.Errorf("%d values counted, %d undelivered", counted, undelivered)
	}
}

func TestAReplayerBeginsAgainAtTheEnd(t *testing.T) {
	_, s := filled(t)
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	w := newWatches(ctx, s)
	received := 0
	w.replay(100, valueBytes, func() {
		if received++; received == 250 {
			w.cancel(errStopped)
		}
	})
	<-w.ctx.Done()
	must(t, w.stop())
	if s.replays != 3 || received != 300 {
		t.Errorf("%d values in %d replays, want 300 in 3", received, s.replays)
	}
}

func TestAReaderThatFailsFailsThePhase(t *testing.T) {
	g, s := filled(t)
	s.watchFails = errors.New("broken")
	p := phase(load.StartReaders)
	p.Watchers = 2 * connectsAtOnce
	_, err := g.Run(t.Context(), p, s)
	if err == nil { // the watches were established before the first failed
		<-g.readers.watches.ctx.Done()
		_, err = g.Run(t.Context(), phase(load.StopReaders), s)
	}
	if !errors.Is(err, s.watchFails) {
		t.Errorf("error %v, want that of the watch", err)
	}
}
