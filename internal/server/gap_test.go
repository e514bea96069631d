package server

import (
	"context"
	"strconv"
	"testing"
	"time"

	"paxos/internal/lab/testbed"
	"paxos/internal/node"
	"paxos/protocol"
)

// sessionEngine is a real engine whose calls a test can observe and disturb.
type sessionEngine struct {
	Engine
	asked     chan struct{}                   // receives from LastApplied, if it can
	appendErr error                           // if set, the result of AppendIn
	catchUp   func(ctx context.Context) error // if set, runs before Barrier
}

func (e *sessionEngine) LastApplied(ctx context.Context, s protocol.SessionID) (protocol.Seq, error) {
	select {
	case e.asked <- struct{}{}:
	default:
	}
	return e.Engine.LastApplied(ctx, s)
}

func (e *sessionEngine) AppendIn(ctx context.Context, s protocol.SessionID, first protocol.Seq, payloads [][]byte) ([]node.Placed, error) {
	if e.appendErr != nil {
		return nil, e.appendErr
	}
	return e.Engine.AppendIn(ctx, s, first, payloads)
}

func (e *sessionEngine) Barrier(ctx context.Context) error {
	if e.catchUp != nil {
		if err := e.catchUp(ctx); err != nil {
			return err
		}
	}
	return e.Engine.Barrier(ctx)
}

// newSessionServer returns a server, its engine, and the id of a new session.
func newSessionServer(t *testing.T) (f *testServer, e *sessionEngine, client string) {
	e = &sessionEngine{Engine: soleServer(t, clusterOptions{}).server.engine, asked: make(chan struct{}, 1)}
	f = newTestServer(t, nil, Options{Engine: e, Limits: Limits{Wait: 5 * time.Second}})
	return f, e, f.openSession(`{}`)
}

func TestAGapInASessionIsNamedAndAppendsNothing(t *testing.T) {
	testbed.Test(t, func(t *testing.T) {
		f, _, client := newSessionServer(t)
		f.post("/v1/list", `{"client": `+client+`, "seq": 1, "values": [1, 2]}`)
		began := time.Now()
		f.fails("POST", "/v1/list", `{"client": `+client+`, "seq": 4, "value": 4}`, 409, "out_of_turn", notDone, "seq 4 leaves a gap: the next seq of the session is 3")
		if took := time.Since(began); took < gapTime || took > gapTime+longestGapPause+moment {
			t.Errorf("the request was refused after %v, want %v", took, gapTime)
		}
		f.post("/v1/list", `{"client": `+client+`, "seq": 3, "value": 3}`)
		f.equal(f.get("/v1/list?format=ndjson"), "1\n2\n3")
	})
}

func TestARequestThatFailedLeavesAGap(t *testing.T) {
	testbed.Test(t, func(t *testing.T) {
		f, e, client := newSessionServer(t)
		e.appendErr = node.ErrFull
		f.fails("POST", "/v1/list", `{"client": `+client+`, "seq": 1, "value": 1}`, 507, "no_space", notDone, "")
		f.fails("POST", "/v1/list", `{"client": `+client+`, "seq": 2, "value": 2}`, 409, "out_of_turn", notDone, "is 1")
	})
}

func TestARequestThatOvertookItsPredecessorWaitsForIt(t *testing.T) {
	testbed.Test(t, func(t *testing.T) {
		f, e, client := newSessionServer(t)
		second := f.dial()
		second.send(postOf(`{"client": ` + client + `, "seq": 2, "value": 2}`))
		<-e.asked
		time.Sleep(gapTime - moment)
		f.post("/v1/list", `{"client": `+client+`, "seq": 1, "value": 1}`)
		second.succeeds()
	})
}

func TestAServerThatLagsDoesNotReportAGap(t *testing.T) {
	testbed.Test(t, func(t *testing.T) {
		f, e, client := newSessionServer(t)
		session, err := strconv.ParseUint(client, 10, 64)
		must(t, err)
		e.catchUp = func(ctx context.Context) error { // another server has acknowledged this
			_, err := e.AppendIn(ctx, protocol.SessionID(session), 1, [][]byte{[]byte("1")})
			return err
		}
		f.post("/v1/list", `{"client": `+client+`, "seq": 2, "value": 2}`)
	})
}

func TestRequestsInOrderDoNotAskTheEngineForTheSession(t *testing.T) {
	testbed.Test(t, func(t *testing.T) {
		f, e, client := newSessionServer(t)
		f.post("/v1/list", `{"client": `+client+`, "seq": 1, "values": [1, 2]}`)
		f.post("/v1/list", `{"client": `+client+`, "seq": 3, "value": 3}`)
		if len(e.asked) > 0 {
			t.Error("LastApplied was called")
		}
	})
}
