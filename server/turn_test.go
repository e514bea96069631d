package server

import (
	"context"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"

	"paxos/node"
	"paxos/server/servertest"
)

// heldEngine holds appends until proceed is closed.
type heldEngine struct {
	*servertest.Engine
	held    atomic.Int64
	proceed chan struct{}
}

func (e *heldEngine) Append(ctx context.Context, payloads [][]byte) ([]node.Placed, error) {
	e.held.Add(1)
	<-e.proceed
	return e.Engine.Append(ctx, payloads)
}

// paddedPost returns an append request whose body has the given size.
func paddedPost(size int) string {
	const body = `{"value": 1}`
	return fmt.Sprintf("POST /v1/list HTTP/1.1\r\nHost: x\r\nContent-Length: %d\r\n\r\n%s%s", size, strings.Repeat(" ", size-len(body)), body)
}

func TestSendersWaitBeforeTheirBodiesAreRead(t *testing.T) {
	const senders, size = 40, 1 << 20
	e := &heldEngine{Engine: servertest.New(), proceed: make(chan struct{})}
	f := newTestServer(t, e.Engine, Options{Engine: e, Limits: Limits{AllBodiesBytes: senders / 2 * size}})
	f.server.turnTime = patience
	codes := make(chan error, senders)
	for range senders {
		go func() {
			resp, err := f.client.Post("http://"+f.addr+"/v1/list", "application/json", strings.NewReader(strings.Repeat(" ", size-12)+`{"value": 1}`))
			if err == nil {
				if _ = resp.Body.Close(); resp.StatusCode != 200 {
					err = fmt.Errorf("status %s", resp.Status)
				}
			}
			codes <- err
		}()
	}
	eventually(t, func() bool {
		return len(codes) > 0 || e.held.Load() >= turnBytes/size && f.server.conns.Count() == senders
	})
	f.get("/v1/list")
	close(e.proceed)
	for range senders {
		must(t, <-codes)
	}
}

func TestSlowSendersLoseTheirTurns(t *testing.T) {
	f := newTestServer(t, servertest.New(), Options{Limits: Limits{Wait: 100 * patience, MaxWait: 100 * patience, BodyTime: 100 * patience}})
	const senders, sent = turnBytes>>20 + 1, 2 * smallBody
	for range senders {
		f.dial().send(paddedPost(1 << 20)[:sent])
	}
	eventually(t, func() bool { return f.server.bodies.used.Load() >= senders*(4*smallBody-smallBody) })
	f.post("/v1/list", strings.Repeat(" ", 900<<10)+`{"value": 1}`)
}

// The requests that have the turns may wait for this one, which fills a gap in their session.
func TestARequestThatGetsNoTurnIsReadAnyway(t *testing.T) {
	f := newTestServer(t, servertest.New(), Options{})
	must(t, f.server.turns.Acquire(t.Context(), turnBytes))
	f.post("/v1/list", `{"value": 1}`) // a small body needs no turn
	f.post("/v1/list?timeout=2s", strings.Repeat(" ", 2*smallBody)+`{"value": 1}`)
}
