package server

import (
	"slices"
	"strings"
	"testing"
	"time"

	"paxos/internal/lab/testbed"
)

func TestABodyOnASlowLinkArrivesAndKeepsItsWholeTimeout(t *testing.T) {
	testbed.Test(t, func(t *testing.T) {
		const bytesPerSecond = 64_000 / 8
		release, entered := make(chan struct{}), make(chan time.Duration, 1)
		close(release)
		f := newTestServer(t, stuck(release, entered), Options{})
		c := f.dial()
		for part := range slices.Chunk([]byte(postOf(`{"value": 1`+strings.Repeat(" ", 15*bytesPerSecond)+`}`)), bytesPerSecond) {
			time.Sleep(time.Second)
			must(t, c.conn.SetDeadline(time.Now().Add(patience)))
			c.send(string(part))
		}
		c.succeeds()
		if left := <-entered; left != f.server.limits.Wait {
			t.Errorf("the request may wait %v for the cluster, want %v", left, f.server.limits.Wait)
		}
	})
}

func TestABodyThatTricklesIsCut(t *testing.T) {
	testbed.Test(t, func(t *testing.T) {
		f := newTestServer(t, newFakeEngine(), Options{Limits: Limits{BodyTime: 5 * time.Second}})
		began := time.Now()
		c := f.dial()
		c.send("POST /v1/list HTTP/1.1\r\nHost: x\r\nContent-Length: 100000\r\n\r\n")
		for range 4 {
			time.Sleep(time.Second)
			c.send(" ")
		}
		c.fails("trickle", 503, "unavailable", "timed out")
		wantElapsed(t, began, f.server.limits.BodyTime)
	})
}
