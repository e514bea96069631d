package meter

import (
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"paxos/internal/lab/testutil/ensure"
)

func TestCallersShareAQuestionThatGetsNoAnswer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var q Inquiry[string]
		var asked atomic.Int64
		var callers sync.WaitGroup
		q.Answer("old")
		for range 10 {
			callers.Go(func() {
				if got, unanswered := q.Get(time.Second, nil, func() { asked.Add(1) }); got != "old" || unanswered != time.Second {
					t.Errorf("%q after %v", got, unanswered)
				}
			})
		}
		if callers.Wait(); asked.Load() != 1 {
			t.Errorf("%d questions", asked.Load())
		}
	})
}

func TestACallerAfterTheDeadlineGetsThePreviousAnswerAtOnce(t *testing.T) {
	ensure.NoExpiredTimer(t, func(t *testing.T) {
		q := Inquiry[string]{last: "old", askedAt: time.Now().Add(-time.Minute), answered: make(chan struct{})}
		if got, unanswered := q.Get(time.Second, nil, nil); got != "old" || unanswered != time.Minute {
			t.Errorf("%q after %v", got, unanswered)
		}
	})
}
