package server

import (
	"cmp"
	"context"
	"fmt"
	"net/http/httptest"
	"os"
	"runtime"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"
	"weak"

	"paxos/internal/core/section"
	"paxos/list"
)

// testPacer returns a pacer whose batches run until they get a value from next, or that is closed.
func testPacer() (p *pacer, next chan struct{}) {
	p, next = newPacer(1, &budget{limit: 10}), make(chan struct{})
	p.size = 2
	p.yield = func() { <-next }
	return p, next
}

// joinAll adds readers one after the other.
func joinAll(p *pacer, signal <-chan struct{}, readers int) (turns []*batch) {
	for range readers {
		turns = append(turns, p.join(signal))
		synctest.Wait()
	}
	return turns
}

// wantStarted compares the turns with a text that has an x for each one that has started.
func wantStarted(t *testing.T, turns []*batch, want string) {
	t.Helper()
	synctest.Wait()
	got := []byte(strings.Repeat(".", len(turns)))
	for i, b := range turns {
		if isClosed(b.started) {
			got[i] = 'x'
		}
	}
	if string(got) != want {
		t.Fatalf("started: %s, want %s", got, want)
	}
}

func TestABatchStartsWhenTheOneBeforeHasRun(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p, next := testPacer()
		defer close(next)
		turns := joinAll(p, atOnce, 5)
		for _, want := range []string{"x....", "xxx..", "xxxxx"} {
			wantStarted(t, turns, want)
			next <- struct{}{}
		}
	})
}

// The test also fails if a goroutine remains for a signal that never comes.
func TestIdleReadersWaitForTheirSignalAndCanLeave(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p, next := testPacer()
		close(next)
		changed := make(chan struct{})
		turns := append(joinAll(p, changed, 2), joinAll(p, make(chan struct{}), 3)...)
		wantStarted(t, turns, ".....")
		close(changed)
		wantStarted(t, turns, "xx...")
		for _, b := range turns {
			b.leave()
		}
		if len(p.open) != 0 {
			t.Errorf("%d open batches remain", len(p.open))
		}
	})
}

func TestAnAbandonedBatchLeavesTheQueue(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p, next := testPacer()
		defer close(next)
		joinAll(p, atOnce, 2)[1].leave()
		if synctest.Wait(); p.due.Load() != 0 {
			t.Errorf("%d batches are due", p.due.Load())
		}
	})
}

func TestOnlyACrowdGivesWayToAppendsAndOnlyForItsCredit(t *testing.T) {
	const work = time.Millisecond
	for _, c := range []struct {
		readers int
		then    func(*pacer)
		during  string
	}{
		{readers: 4, then: func(p *pacer) { p.appends.release(1); p.resume() }, during: "x..."},
		{readers: 4, then: func(*pacer) { time.Sleep(work) }, during: "x..."},
		{readers: 3, then: func(*pacer) {}, during: "xxx"},
	} {
		synctest.Test(t, func(t *testing.T) {
			p, next := testPacer()
			defer close(next)
			turns := joinAll(p, atOnce, c.readers)
			time.Sleep(work)
			p.appends.acquire(1)
			next <- struct{}{}
			wantStarted(t, turns, c.during)
			c.then(p)
			wantStarted(t, turns[:3], "xxx")
		})
	}
}

func TestAYieldLetsInWhatHasArrivedFromTheNetwork(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1)) // an idle processor would poll the network, too
	read, write, err := os.Pipe()
	must(t, err)
	defer read.Close()
	defer write.Close()
	received := make(chan struct{}, 1)
	go func() {
		for _, err := read.Read(make([]byte, 1)); err == nil; _, err = read.Read(make([]byte, 1)) {
			received <- struct{}{}
		}
	}()
	const bytes = 100
	prompt := 0
	for range bytes {
		_, err := write.Write([]byte{0})
		must(t, err)
		yieldToNetwork()
		yieldToNetwork() // the poll of the first one has woken both goroutines, in any order
		prompt += len(received)
		<-received // so a reader whose thread the system suspends misses only one byte
	}
	if prompt < bytes/2 {
		t.Errorf("%d of %d bytes were received between the yields", prompt, bytes)
	}
}

func TestWatchesAndLongResponsesWaitForTheirTurns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e := newFakeEngine()
		fill(t, e, 20_000)
		at := "/v1/list?at=" + strings.Repeat("7,", indexesPerTurn) + "19999"
		s := New(Options{Engine: e})
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		for path, want := range map[string]*pacer{
			"/v1/list": s.replays, at: s.replays, "/v1/watch?from=0": s.replays, "/v1/watch?from=19999": s.followers, "/v1/list?from=19990": nil,
		} {
			p := cmp.Or(want, s.replays)
			p.running <- struct{}{}
			w := httptest.NewRecorder()
			go s.Handler().ServeHTTP(w, httptest.NewRequestWithContext(ctx, "GET", path, nil))
			complete := func() bool { synctest.Wait(); return strings.Contains(w.Body.String(), "19999") }
			before := complete()
			<-p.running
			if after := complete(); before != (want == nil) || !after {
				t.Errorf("%.30s: complete before its turn: %v, after it: %v", path, before, after)
			}
		}
	})
}

// A View keeps values in memory that a checkpoint has released.
func TestAResponseHoldsNoViewWhileItWaitsForATurn(t *testing.T) {
	e := newFakeEngine()
	fill(t, e, 1)
	x := &exchange{s: New(Options{Engine: e}), view: e.View()}
	var held []uint64
	err := x.sendPieces(func() (more bool, err error) {
		held = append(held, x.view.Values())
		return len(held) < 2, nil
	})
	if err != nil || !slices.Equal(held, []uint64{1, 0}) {
		t.Errorf("values in the View before and after the wait: %v, %v; want [1 0]", held, err)
	}
}

// slowChunks is an engine whose reads of chunks wait.
type slowChunks struct {
	*fakeEngine
	waits, resume chan struct{}
}

func (s slowChunks) Chunk(n uint64) ([]byte, error) {
	select {
	case s.waits <- struct{}{}:
		<-s.resume
	case <-s.resume:
	}
	return s.fakeEngine.Chunk(n)
}

func (slowChunks) Sections(section.Place, func(section.Section) bool) bool { return false }

func TestAReaderThatWaitsForTheDiskKeepsNoNewValuesInMemory(t *testing.T) {
	for _, path := range []string{"/v1/watch?from=0", "/v1/watch?from=first", "/v1/list", "/v1/list/0", "/v1/list?at=0,1"} {
		e := slowChunks{fakeEngine: newFakeEngine(), waits: make(chan struct{}), resume: make(chan struct{})}
		grow := func() {
			for range 3 {
				_, err := e.Append(t.Context(), manyPayloads(500))
				must(t, err)
			}
			e.Checkpoint()
		}
		grow()
		var newest weak.Pointer[byte]
		must(t, e.View().ReadValues(1499, nil, func(_ uint64, entry list.Entry) error {
			newest = weak.Make(&entry.Payload[0])
			return nil
		}))
		f := newTestServer(t, nil, Options{Engine: e})
		ended := make(chan error, 1)
		go func() {
			answer, err := f.client.Get("http://" + f.addr + path)
			if err == nil {
				<-e.resume // a watch sends its headers first, and reads nothing for a client that has left
				answer.Body.Close()
			}
			ended <- err
		}()
		select {
		case <-e.waits:
		case <-time.After(patience):
			t.Fatalf("%s reads no chunk", path)
		}
		grow()
		grow()
		runtime.GC()
		if newest.Value() != nil {
			t.Errorf("%s keeps a value in memory that a checkpoint has released", path)
		}
		close(e.resume)
		must(t, <-ended)
	}
}

// It runs in real time, because the pacer measures how long its readers compute.
func TestEachOfManyWatchersGetsEveryValue(t *testing.T) {
	e := newFakeEngine()
	f := newTestServer(t, e, Options{})
	const watchers, values = 40, 3000
	text := func(i int) string { return fmt.Sprintf(`"%0*d"`, i%900+1, i) }
	done := make(chan error, watchers)
	for n := range watchers {
		next, closeIt := f.events(fmt.Sprintf("/v1/watch?from=%d", n))
		defer closeIt()
		go func() {
			for i := n; i < values; i++ {
				if got := next(); got != fmt.Sprintf("%d=%s", i, text(i)) {
					done <- fmt.Errorf("watcher %d got %.20s for value %d", n, got, i)
					return
				}
			}
			done <- nil
		}()
	}
	for i := range values {
		_, err := e.Append(t.Context(), [][]byte{[]byte(text(i))})
		must(t, err)
		e.Checkpoint()
	}
	for range watchers {
		must(t, <-done)
	}
}

func TestABackupPausesForAppendsButKeepsHalfOfItsTime(t *testing.T) {
	for name, c := range map[string]struct {
		appends     int64
		yield, want time.Duration
	}{
		"idle":             {},
		"constant appends": {appends: 1, want: time.Second},
		"busy processors":  {yield: 10 * time.Millisecond, want: time.Second},
	} {
		synctest.Test(t, func(t *testing.T) {
			p, _ := testPacer()
			p.yield = func() { time.Sleep(c.yield) }
			p.appends.used.Store(c.appends)
			began := time.Now()
			for range 1000 {
				time.Sleep(time.Millisecond)
				p.giveWay()
			}
			if paused := time.Since(began) - time.Second; paused != c.want {
				t.Errorf("%s: paused for %v in a second of work, want %v", name, paused, c.want)
			}
		})
	}
}

func TestTheCompressionOfABackupGivesWayOnlyWhileAppendsArrive(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := New(Options{Engine: newFakeEngine()})
		defer s.logOwner.Close()
		yields := 0
		s.copies.yield = func() { yields++ }
		check := func(when string, want int) {
			yields = 0
			time.Sleep(maxCredit)
			yieldingList{s: s}.GiveWay()
			if yields != want {
				t.Errorf("%s: %d yields, want %d", when, yields, want)
			}
		}
		check("before the first append", 0)
		s.appends.acquire(1)
		check("during it", 1)
		s.endAppend()
		check("soon after it", 1)
		time.Sleep(time.Second)
		check("a second later", 0)
	})
}
