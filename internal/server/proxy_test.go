package server

import (
	"fmt"
	"net/http"
	"testing"
	"time"

	"paxos/internal/lab/testbed"
)

func TestHealthChecksMayUseOPTIONS(t *testing.T) {
	testbed.Test(t, func(t *testing.T) {
		f := newTestServer(t, newFakeEngine(), Options{Token: "secret"})
		check := func(path string, want int) {
			t.Helper()
			c := f.dial()
			c.send("OPTIONS " + path + " HTTP/1.0\r\n\r\n") // as HAProxy sends it
			if status, _, _ := c.receive(); status != want {
				t.Errorf("OPTIONS %s has status %d, want %d", path, status, want)
			}
		}
		check("/readyz", http.StatusOK)
		f.engine.SetLeader(0)
		check("/readyz", http.StatusServiceUnavailable)
		check("/healthz", http.StatusOK)
	})
}

func TestAServerThatCannotServeClosesTheConnection(t *testing.T) {
	testbed.Test(t, func(t *testing.T) {
		f := newTestServer(t, newFakeEngine(), Options{Witness: true})
		c := f.dial()
		c.send(postOf(`{"value": 1}`))
		c.fails("an append", 503, "unavailable", "witness")
		c.ended()
	})
}

func TestAWatchAnnouncesItsKeepAlives(t *testing.T) {
	testbed.Test(t, func(t *testing.T) {
		f := newTestServer(t, newFakeEngine(), Options{Limits: Limits{Alive: 3 * time.Second}})
		_, header, _ := f.call("HEAD", pathWatch, "")
		f.equal(header.Get("Paxos-Alive-Ms"), "3000")
	})
}

func TestTheSchemeOfATokenHasAnyCase(t *testing.T) {
	testbed.Test(t, func(t *testing.T) {
		f := newTestServer(t, newFakeEngine(), Options{Token: "secret"})
		for header, want := range map[string]int{
			"bearer secret": 200, "BEARER  secret": 200, "Bearer SECRET": 401, "Basic secret": 401, "secret": 401, "Bearer": 401,
		} {
			if code, _, _ := f.call("GET", "/v1/list", "", "Authorization: "+header); code != want {
				t.Errorf("%q has status %d, want %d", header, code, want)
			}
		}
	})
}

func TestAnEventSourceLearnsItsPositionAndCluster(t *testing.T) {
	testbed.Test(t, func(t *testing.T) {
		f := newTestServer(t, newFakeEngine(), Options{Limits: Limits{Watches: 1}})
		f.post("/v1/list", `{"values": [7, 8]}`)
		f.engine.SetStale(time.Hour) // each watch ends by itself
		asEventSource := []string{"Accept: text/event-stream", "Cache-Control: no-cache"}
		_, _, got := f.call("GET", "/v1/watch", "", append(asEventSource, "Last-Event-ID: 0@0000000000000007")...)
		f.equal(got, "id: 0@0000000000000007\n\nid: 1\ndata: 8\n\nid: 1@0000000000000007\n")

		f.engine.SetStale(0)
		f.watchBody("")
		f.fails("GET", "/v1/watch", "", 429, "busy", notDone, "too many clients")
		code, _, got := f.call("GET", "/v1/watch", "", asEventSource...)
		f.equal(fmt.Sprint(code, " ", got), "200 : busy: too many clients watch the list: the limit is 1\nretry: 1000\n")
	})
}
