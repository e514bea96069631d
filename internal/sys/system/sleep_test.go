package system

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"paxos/internal/lab/testutil/ensure"
)

func TestASleepEndsWithItsTimeOrItsContext(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cause := errors.New("stopped")
		ctx, cancel := context.WithTimeoutCause(t.Context(), time.Minute, cause)
		defer cancel()
		began := time.Now()
		for _, step := range []struct {
			sleep, end time.Duration
			want       error
		}{
			{0, 0, nil},
			{time.Second, time.Second, nil},
			{time.Hour, time.Minute, cause},
			{time.Hour, time.Minute, cause},
			{0, time.Minute, cause},
		} {
			if err := Sleep(ctx, step.sleep); err != step.want || time.Since(began) != step.end {
				t.Errorf("%+v: %v after %v", step, err, time.Since(began))
			}
		}
	})
}

func TestASleepWithoutTimeSetsNoTimer(t *testing.T) {
	ensure.NoExpiredTimer(t, func(t *testing.T) { _ = Sleep(t.Context(), -time.Second) })
}
