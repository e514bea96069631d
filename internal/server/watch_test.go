package server

import (
	"context"
	"testing"

	"paxos/internal/lab/testbed"
	"paxos/internal/node"
)

func TestAWatchFromTheEndDeliversNothingThatWasAcknowledgedBefore(t *testing.T) {
	testbed.Test(t, func(t *testing.T) {
		e := newFakeEngine()
		e.Before = func(ctx context.Context, method string) (err error) {
			if method == "Barrier" { // the server catches up
				_, err = e.Append(ctx, [][]byte{[]byte(`"old"`)})
			}
			return err
		}
		f := newTestServer(t, e, Options{})
		next, closeIt := f.events("/v1/watch")
		defer closeIt()
		f.post("/v1/list", `{"value": "new"}`)
		f.equal(next(), `1="new"`)
	})
}

func TestOnlyAWatchFromAnIndexBeginsWithoutAMajority(t *testing.T) {
	testbed.Test(t, func(t *testing.T) {
		e := newFakeEngine()
		fill(t, e, 2)
		e.Before = func(context.Context, string) error { return node.ErrUnknown }
		f := newTestServer(t, e, Options{})
		for _, path := range []string{"/v1/watch?timeout=1s", "/v1/watch?from=first"} {
			if code, _, _ := f.call("HEAD", path, ""); code != 503 {
				t.Errorf("%s: %d", path, code)
			}
		}
		next, closeIt := f.events("/v1/watch", "Last-Event-ID: 0")
		defer closeIt()
		f.equal(next(), "1=1")
	})
}

func TestAPolicyCannotOvertakeAWatchFromTheFirstValueBeforeItBegins(t *testing.T) {
	testbed.Test(t, func(t *testing.T) {
		e := newFakeEngine()
		fill(t, e, 100)
		f := newTestServer(t, e, Options{Engine: eagerEngine{e}})
		f.post("/v1/trim", `{"before": 10}`)
		next, closeIt := f.events("/v1/watch?from=first")
		defer closeIt()
		event := next()
		for range 100 {
			if event != "99=99" && event != "end" {
				event = next()
			}
		}
		f.equal(event, "99=99")
	})
}

func TestFromFirstBeginsAtTheFirstRetainedValue(t *testing.T) {
	testbed.Test(t, func(t *testing.T) {
		e := newFakeEngine()
		fill(t, e, 3)
		f := newTestServer(t, e, Options{})
		f.post("/v1/trim", `{"before": 1}`)
		f.equal(f.get("/v1/list?from=first&format=ndjson"), "1\n2")
		for want, headers := range map[string][]string{"1=1": nil, "2=2": {"Last-Event-ID: 1"}} {
			next, closeIt := f.events("/v1/watch?from=first", headers...)
			f.equal(next(), want)
			closeIt()
		}
		f.fails("GET", "/v1/watch?from=oldest", "", 400, "bad_request", notDone, `or first, not "oldest"`)
	})
}
