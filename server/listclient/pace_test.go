package listclient

import (
	"testing"
	"testing/synctest"
	"time"

	"paxos/server/value"
)

func TestASmallBatchFollowsAnotherOnlyOnALongRoundTrip(t *testing.T) {
	for _, c := range []struct {
		why      string
		pipeline int
		took     []time.Duration
		failed   bool
		want     bool
	}{
		{"a long round trip", 0, []time.Duration{80 * time.Millisecond}, false, true},
		{"a short one under load", 0, []time.Duration{time.Millisecond, 80 * time.Millisecond}, false, false},
		{"the server may have changed", 0, []time.Duration{80 * time.Millisecond}, true, false},
		{"the user has chosen", 1, []time.Duration{80 * time.Millisecond}, false, false},
	} {
		synctest.Test(t, func(t *testing.T) {
			a := queued(t, 1, 10)
			a.c.cfg.Pipeline = c.pipeline
			a.widen.Do(func() {}) // the test takes the place of the lanes
			for _, took := range c.took {
				a.measure(took)
			}
			if c.failed {
				a.repeats(1)
				a.repeats(-1)
			}
			a.take(new(batch))
			a.requeue(command{value: value.Int(2), group: newGroup(1)})
			time.Sleep(9 * time.Millisecond)
			if a.mayStillAdd() {
				t.Errorf("%s: it is sent before an eighth of the round trip", c.why)
			}
			time.Sleep(2 * time.Millisecond)
			if got := a.mayStillAdd(); got != c.want {
				t.Errorf("%s: it is sent: %v", c.why, got)
			}
		})
	}
}

func TestLanesThatFailTogetherCountAsOneFailure(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := &open(t, []string{"127.0.0.1:1"}).servers
		for range pacedLanes {
			p.recordError(p.all[0], &Error{Code: codeUnreachable, Outcome: NotDone})
		}
		if got := p.all[0].fails; got != 1 {
			t.Errorf("%d failures", got)
		}
	})
}
