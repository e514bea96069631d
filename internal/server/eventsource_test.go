package server

import (
	"testing"
	"time"

	"paxos/internal/lab/testbed"
)

func TestOnlyAFullEventSourceGetsItsPositionAsAnEvent(t *testing.T) {
	testbed.Test(t, func(t *testing.T) {
		f := newTestServer(t, newFakeEngine(), Options{})
		f.post("/v1/list", `{"value": 7}`)
		f.engine.SetStale(time.Hour) // each watch ends by itself
		const (
			value                      = "id: 0\ndata: 7\n"
			withIDs                    = "id: -1@0000000000000007\n\n" + value + "\nid: 0@0000000000000007\n"
			withEvents                 = "event: position\nid: -1@0000000000000007\ndata\n\n" + value + "\nevent: position\nid: 0@0000000000000007\ndata\n"
			accept, language, uncached = "Accept: text/event-stream", "Accept-Language: *", "Cache-Control: no-cache"
		)
		for _, c := range []struct {
			client  string
			headers []string
			want    string
		}{
			{"a browser's EventSource, or npm's eventsource 3 or later", []string{accept, language, uncached}, withEvents},
			{"npm's eventsource 2", []string{accept, uncached}, withIDs},
			{"fetch", []string{accept, language}, withIDs},
			{"fetch without a cache and without Accept", []string{language, uncached}, value},
			{"the Go client", []string{accept}, value},
		} {
			if _, _, got := f.call("GET", "/v1/watch?from=0", "", c.headers...); got != c.want {
				t.Errorf("%s gets %q, want %q", c.client, got, c.want)
			}
		}
	})
}
