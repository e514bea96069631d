package server

import (
	"context"
	"fmt"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"paxos/server/servertest"
)

// The clock of these tests is simulated.

func testPacer() *pacer {
	p := newPacer(&budget{limit: 10})
	p.size = 2
	return p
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

func leaveAll(turns []*batch) {
	for _, b := range turns {
		b.leave()
	}
}

func TestABatchStartsWhenTheOneBeforeHasEnded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		turns := joinAll(testPacer(), atOnce, 5)
		wantStarted(t, turns, "x....")
		turns[0].leave()
		wantStarted(t, turns, "xxx..")
		turns[1].leave()
		wantStarted(t, turns, "xxx..")
		turns[2].leave()
		wantStarted(t, turns, "xxxxx")
		leaveAll(turns[3:])
	})
}

func TestAReaderThatWaitsForItsClientDoesNotHoldUpTheOthers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		turns := joinAll(testPacer(), atOnce, 2)
		time.Sleep(stallTime)
		wantStarted(t, turns, "xx")
		leaveAll(turns)
	})
}

// The test also fails if a goroutine remains for a signal that never comes.
func TestIdleReadersWaitForTheirSignalAndCanLeave(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p, changed := testPacer(), make(chan struct{})
		turns := append(joinAll(p, changed, 2), joinAll(p, make(chan struct{}), 3)...)
		wantStarted(t, turns, ".....")
		close(changed)
		wantStarted(t, turns, "xx...")
		if leaveAll(turns); p.due != 0 || len(p.open) != 0 {
			t.Errorf("%d readers and %d open batches remain", p.due, len(p.open))
		}
	})
}

func TestOnlyACrowdGivesWayToAppendsAndOnlyForItsCredit(t *testing.T) {
	const work = stallTime / 2
	for _, c := range []struct {
		readers int
		then    func(*pacer)
		during  string
	}{
		{readers: 4, then: (*pacer).endAppend, during: "x..."},
		{readers: 4, then: func(*pacer) { time.Sleep(work) }, during: "x..."},
		{readers: 3, then: func(*pacer) {}, during: "xxx"},
	} {
		synctest.Test(t, func(t *testing.T) {
			p := testPacer()
			defer leaveAll(joinAll(p, make(chan struct{}), 5)) // idle ones are no crowd
			turns := joinAll(p, atOnce, c.readers)
			time.Sleep(work)
			p.appends.acquire(1)
			turns[0].leave()
			wantStarted(t, turns, c.during)
			c.then(p)
			wantStarted(t, turns[:3], "xxx")
			leaveAll(turns[1:])
		})
	}
}

func TestWatchesAndLongResponsesWaitForTheirTurns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e := servertest.New()
		fill(t, e, 20_000)
		_, err := e.Append(t.Context(), [][]byte{[]byte(strings.Repeat("7", 1000))})
		must(t, err)
		at := "/v1/list?at=" + strings.Repeat("20000,", 100) + "19999"
		s := New(Options{Engine: e})
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		for path, paced := range map[string]bool{"/v1/list": true, "/v1/watch?from=0": true, "/v1/watch?from=19999": true, "/v1/list?from=19990": false, at: true} {
			s.pacer.running <- struct{}{}
			w := httptest.NewRecorder()
			go s.Handler().ServeHTTP(w, httptest.NewRequestWithContext(ctx, "GET", path, nil))
			complete := func() bool { synctest.Wait(); return strings.Contains(w.Body.String(), "19999") }
			before := complete()
			<-s.pacer.running
			if after := complete(); before == paced || !after {
				t.Errorf("%s: complete before its turn: %v, after it: %v", path, before, after)
			}
		}
	})
}

func TestEachOfManyWatchersGetsEveryValue(t *testing.T) {
	e := servertest.New()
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
