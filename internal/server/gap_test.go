package server

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"time"

	"paxos/internal/lab/testbed"
	"paxos/internal/node"
	"paxos/internal/server/servertest"
	"paxos/protocol"
)

// patientEngine is like a real one: it lets an append behind a gap wait until the request ends.
type patientEngine struct {
	*servertest.Engine
	mu    sync.Mutex
	last  protocol.Seq
	asked chan struct{} // receives from LastApplied, if it can
}

func newPatientEngine() *patientEngine {
	return &patientEngine{Engine: servertest.New(), asked: make(chan struct{}, 1)}
}

func (e *patientEngine) LastApplied(context.Context, protocol.SessionID) (protocol.Seq, error) {
	select {
	case e.asked <- struct{}{}:
	default:
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.last, nil
}

func (e *patientEngine) AppendIn(ctx context.Context, s protocol.SessionID, first protocol.Seq, payloads [][]byte) ([]node.Placed, error) {
	for ; ctx.Err() == nil; time.Sleep(time.Millisecond) {
		if placed, ok, err := e.tryAppendIn(ctx, s, first, payloads); ok {
			return placed, err
		}
	}
	return nil, fmt.Errorf("%w: %w", node.ErrUnknown, ctx.Err())
}

func (e *patientEngine) tryAppendIn(ctx context.Context, s protocol.SessionID, first protocol.Seq, payloads [][]byte) ([]node.Placed, bool, error) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if first > e.last+1 {
		return nil, false, nil
	}
	placed, err := e.Engine.AppendIn(ctx, s, first, payloads)
	if err == nil {
		e.last = max(e.last, first+protocol.Seq(len(payloads))-1)
	}
	return placed, true, err
}

func newSessionServer(t *testing.T, e *patientEngine) *testServer {
	f := newTestServer(t, e.Engine, Options{Engine: e, Limits: Limits{Wait: 5 * time.Second}})
	f.post("/v1/sessions", `{}`)
	return f
}

func TestAGapInASessionIsNamedAndAppendsNothing(t *testing.T) {
	testbed.Test(t, func(t *testing.T) {
		f := newSessionServer(t, newPatientEngine())
		f.post("/v1/list", `{"client": 2, "seq": 1, "values": [1, 2]}`)
		began := time.Now()
		f.fails("POST", "/v1/list", `{"client": 2, "seq": 4, "value": 4}`, 409, "out_of_turn", notDone, "seq 4 leaves a gap: the next seq of the session is 3")
		if took := time.Since(began); took < gapTime || took > gapTime+longestGapPause+moment {
			t.Errorf("the request was refused after %v, want %v", took, gapTime)
		}
		f.post("/v1/list", `{"client": 2, "seq": 3, "value": 3}`)
		f.equal(f.get("/v1/list?format=ndjson"), "1\n2\n3")
	})
}

func TestARequestThatFailedLeavesAGap(t *testing.T) {
	testbed.Test(t, func(t *testing.T) {
		e := newPatientEngine()
		e.Before = func(_ context.Context, method string) error {
			if method == "AppendIn" {
				return node.ErrFull
			}
			return nil
		}
		f := newSessionServer(t, e)
		f.fails("POST", "/v1/list", `{"client": 2, "seq": 1, "value": 1}`, 507, "no_space", notDone, "")
		f.fails("POST", "/v1/list", `{"client": 2, "seq": 2, "value": 2}`, 409, "out_of_turn", notDone, "is 1")
	})
}

func TestARequestThatOvertookItsPredecessorWaitsForIt(t *testing.T) {
	testbed.Test(t, func(t *testing.T) {
		e := newPatientEngine()
		f := newSessionServer(t, e)
		second := f.dial()
		second.send(postOf(`{"client": 2, "seq": 2, "value": 2}`))
		<-e.asked
		time.Sleep(gapTime - moment)
		f.post("/v1/list", `{"client": 2, "seq": 1, "value": 1}`)
		second.succeeds()
	})
}

func TestAServerThatLagsDoesNotReportAGap(t *testing.T) {
	testbed.Test(t, func(t *testing.T) {
		e := newPatientEngine()
		e.Before = func(ctx context.Context, method string) (err error) {
			if method == "Barrier" { // another server has acknowledged this
				_, err = e.AppendIn(ctx, 2, 1, [][]byte{[]byte("1")})
			}
			return err
		}
		newSessionServer(t, e).post("/v1/list", `{"client": 2, "seq": 2, "value": 2}`)
	})
}

func TestRequestsInOrderDoNotAskTheEngineForTheSession(t *testing.T) {
	testbed.Test(t, func(t *testing.T) {
		e := newPatientEngine()
		f := newSessionServer(t, e)
		f.post("/v1/list", `{"client": 2, "seq": 1, "values": [1, 2]}`)
		f.post("/v1/list", `{"client": 2, "seq": 3, "value": 3}`)
		if len(e.asked) > 0 {
			t.Error("LastApplied was called")
		}
	})
}
