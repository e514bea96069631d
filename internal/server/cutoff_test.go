package server

import (
	"context"
	"io"
	"net/http"
	"sync/atomic"
	"testing"
	"time"

	"paxos/internal/lab/testbed"
)

// watchBody begins a watch, and returns its body.
func (f *testServer) watchBody(query string) io.Reader {
	f.t.Helper()
	answer, err := f.client.Get("http://" + f.addr + pathWatch + query)
	must(f.t, err)
	f.t.Cleanup(func() { _ = answer.Body.Close() })
	if answer.StatusCode != http.StatusOK {
		f.t.Fatalf("the watch has status %d", answer.StatusCode)
	}
	return answer.Body
}

func TestAServerThatIsOutOfDateEndsItsWatches(t *testing.T) {
	testbed.Test(t, func(t *testing.T) {
		f := newTestServer(t, newFakeEngine(), Options{})
		f.post("/v1/list", `{"value": 7}`)
		before := f.watchBody("?from=0")
		f.engine.SetStale(time.Hour)
		for _, body := range []io.Reader{before, f.watchBody("?from=0")} { // a new one gets what the server has
			text, err := io.ReadAll(body)
			must(t, err)
			f.equal(string(text), "id: 0\ndata: 7\n\n")
		}
		f.fails("GET", "/v1/watch?from=1", "", 503, "unavailable", notDone, "has not been up to date for 1h0m0s")
	})
}

func TestARemovedServerRefusesWatches(t *testing.T) {
	testbed.Test(t, func(t *testing.T) {
		engine := newFakeEngine()
		engine.Removed = true
		engine.SetStale(time.Hour)
		newTestServer(t, engine, Options{}).fails("GET", "/v1/watch", "", 503, "unavailable", notDone, "removed")
	})
}

func TestAServerThatIsCutOffDoesNotWait(t *testing.T) {
	testbed.Test(t, func(t *testing.T) {
		engine := newFakeEngine()
		var calls atomic.Int64
		engine.Before = func(context.Context, string) error { calls.Add(1); return nil }
		f := newTestServer(t, engine, Options{})
		requests := [][3]string{
			{"POST", "/v1/list", `{"value": 1}`},
			{"POST", "/proposer/client-request", `{"client_id": 1, "command_id": 1, "payload": 1}`},
			{"POST", "/v1/sessions", `{}`},
			{"POST", "/v1/trim", `{"before": 0}`},
			{"POST", "/v1/retention", `{}`},
			{"POST", "/v1/members", `{"add": "127.0.0.1:5009"}`},
			{"GET", "/v1/list"},
			{"GET", "/v1/backup"},
		}
		for _, state := range []struct {
			name    string
			stale   time.Duration
			leads   bool
			hangs   time.Duration
			refuses bool
		}{
			{name: "an election has just begun", stale: time.Second},
			{name: "it has just started", stale: -1},
			{name: "it lags behind its leader", stale: time.Hour, leads: true},
			{name: "it has long been without a leader", stale: time.Hour, refuses: true},
			{name: "its event loop hangs", stale: time.Hour, leads: true, hangs: time.Hour, refuses: true},
		} {
			engine.SetStale(state.stale)
			engine.SetUnanswered(state.hangs)
			if engine.SetLeader(0); state.leads {
				engine.SetLeader(1)
			}
			f.server.started = time.Now()
			for _, r := range requests {
				calls.Store(0)
				code, header, answer := f.call(r[0], r[1], r[2])
				if state.refuses {
					checkFailure(t, state.name+": "+r[1], code, header, answer, 503, "unavailable", notDone, "try another one")
				}
				if reached := calls.Load() > 0; reached == state.refuses {
					t.Errorf("%s: %s reached the engine: %v", state.name, r[1], reached)
				}
			}
			f.get("/v1/list?consistency=local")
			f.get("/v1/backup?consistency=local")
		}
	})
}

func TestARequestForAnotherClusterIsRefused(t *testing.T) {
	testbed.Test(t, func(t *testing.T) {
		f := newTestServer(t, newFakeEngine(), Options{})
		_, header, _ := f.call("GET", "/v1/list", "")
		own := header.Get("Paxos-Cluster")
		f.equal(own, "0000000000000007")
		for _, r := range [][3]string{{"POST", "/v1/list", `{"value": 1}`}, {"GET", "/v1/list?from=0"}, {"HEAD", "/v1/watch?from=0"}} {
			if code, _, _ := f.call(r[0], r[1], r[2], "Paxos-Cluster: 0000000000000008"); code != http.StatusConflict {
				t.Errorf("%s for another cluster has status %d", r[1], code)
			}
			if code, _, answer := f.call(r[0], r[1], r[2], "Paxos-Cluster: "+own); code != http.StatusOK {
				t.Errorf("%s for this cluster: %s", r[1], answer)
			}
		}
		code, header, answer := f.call("GET", "/v1/watch", "", "Last-Event-ID: 0@0000000000000008")
		checkFailure(t, "a watch that resumes", code, header, answer, 409, "other_cluster", notDone, own)
		if length := f.engine.View().Values(); length != 1 {
			t.Errorf("the list has %d values", length)
		}
	})
}
