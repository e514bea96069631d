package listclient_test

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"paxos/internal/lab/testbed"
	"paxos/internal/node"
	"paxos/internal/server"
	"paxos/protocol"
	"paxos/server/listclient"
	"paxos/server/value"
)

// lateAnswers appends at once, and answers later.
type lateAnswers struct{ server.Engine }

func (e lateAnswers) AppendIn(ctx context.Context, s protocol.SessionID, first protocol.Seq, payloads [][]byte) ([]node.Placed, error) {
	defer time.Sleep(10 * time.Millisecond)
	return e.Engine.AppendIn(ctx, s, first, payloads)
}

func (e lateAnswers) AppendAtomic(ctx context.Context, a node.Atomic, payloads [][]byte) ([]node.Placed, error) {
	defer time.Sleep(10 * time.Millisecond)
	return e.Engine.AppendAtomic(ctx, a, payloads)
}

// An errgroup cancels its calls at a random moment, with the error of another call as the cause.
func TestTheCauseOfACancellationIsNotTheOutcomeOfACall(t *testing.T) {
	testbed.Test(t, func(t *testing.T) {
		c := serve(t, lateAnswers{startEngine(t)}, 2)
		_, notFound := c.Get(minute(t), 7)
		own := errors.New("the caller's own reason")
		causes := []error{notFound, fmt.Errorf("job: %w", notFound), listclient.ErrNotDone, listclient.ErrUnknown, listclient.ErrNotFound, own}
		r := rand.New(rand.NewPCG(1, 0))
		notDone := map[string]bool{}
		for i := range int64(200) {
			cause := causes[r.IntN(len(causes))]
			ctx, cancel := context.WithCancelCause(t.Context())
			time.AfterFunc(time.Duration(r.IntN(15))*time.Millisecond, func() { cancel(cause) })
			var err error
			if r.IntN(2) == 0 {
				_, err = c.Append(ctx, value.Int(i))
			} else {
				_, err = c.AppendAtomic(ctx, value.Int(i))
			}
			notDone[fmt.Sprint(i)] = errors.Is(err, listclient.ErrNotDone)
			<-ctx.Done()
			_, readErr := c.Get(ctx, 0)
			for _, err := range []error{err, readErr} {
				oneOutcome := errors.Is(err, listclient.ErrNotDone) != errors.Is(err, listclient.ErrUnknown)
				if err != nil && (!oneOutcome || errors.Is(err, listclient.ErrNotFound) || errors.Is(err, own) != (cause == own)) {
					t.Fatalf("with the cause %q, the classes of this error are wrong: %v", cause, err)
				}
			}
		}
		for e, err := range c.List(minute(t), 0) {
			if err != nil || notDone[e.Value.String()] {
				t.Errorf("%v is in the list, but was not done: %v", e, err)
			}
		}
	})
}
