package server

import (
	"context"
	"fmt"
	"runtime"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"paxos/internal/lab/testbed"
	"paxos/internal/node"
)

// heldEngine holds appends until proceed is closed.
type heldEngine struct {
	*fakeEngine
	held    atomic.Int64
	proceed chan struct{}
}

func (e *heldEngine) Append(ctx context.Context, payloads [][]byte) ([]node.Placed, error) {
	e.held.Add(1)
	<-e.proceed
	return e.fakeEngine.Append(ctx, payloads)
}

// paddedPost returns an append request whose body has the given size.
func paddedPost(size int) string {
	const body = `{"value": 1}`
	return fmt.Sprintf("POST /v1/list HTTP/1.1\r\nHost: x\r\nContent-Length: %d\r\n\r\n%s%s", size, strings.Repeat(" ", size-len(body)), body)
}

func TestSendersWaitBeforeTheirBodiesAreRead(t *testing.T) {
	testbed.Test(t, func(t *testing.T) {
		const senders, size = 40, 1 << 20
		e := &heldEngine{fakeEngine: newFakeEngine(), proceed: make(chan struct{})}
		f := newTestServer(t, e.fakeEngine, Options{Engine: e, Limits: Limits{AllBodiesBytes: senders / 2 * size}})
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
		time.Sleep(2 * turnTime) // a complete body keeps its turn
		if held := e.held.Load(); held != turnBytes/size || len(codes) > 0 {
			t.Errorf("%d bodies were read and %d requests ended, want %d and 0", held, len(codes), turnBytes/size)
		}
		f.get("/v1/list")
		close(e.proceed)
		for range senders {
			must(t, <-codes)
		}
	})
}

func TestSlowSendersLoseTheirTurns(t *testing.T) {
	// Two collections empty the pool of exchanges. One of an earlier test may have room for all that a sender sends here.
	runtime.GC()
	runtime.GC()
	testbed.Test(t, func(t *testing.T) {
		f := newTestServer(t, newFakeEngine(), Options{})
		began := time.Now()
		const senders, sent = turnBytes>>20 + 1, 2 * smallBody
		for range senders {
			f.dial().send(paddedPost(1 << 20)[:sent])
		}
		eventually(t, func() bool { return f.server.bodies.used.Load() >= senders*(4*smallBody-smallBody) })
		wantElapsed(t, began, turnTime)
		f.post("/v1/list", strings.Repeat(" ", 900<<10)+`{"value": 1}`)
	})
}

// The requests that have the turns may wait for this one, which fills a gap in their session.
func TestARequestThatGetsNoTurnIsReadAnyway(t *testing.T) {
	testbed.Test(t, func(t *testing.T) {
		f := newTestServer(t, newFakeEngine(), Options{})
		must(t, f.server.turns.Acquire(t.Context(), turnBytes))
		began := time.Now()
		f.post("/v1/list", `{"value": 1}`) // a small body needs no turn
		f.post("/v1/list?timeout=2s", strings.Repeat(" ", 2*smallBody)+`{"value": 1}`)
		wantElapsed(t, began, time.Second) // half of its timeout
	})
}
