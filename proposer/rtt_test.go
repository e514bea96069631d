package proposer

import (
	"testing"
	"time"
)

// If replies take longer than the first timeout, a reply does not show which
// of several Accepts it is for. Heartbeats still measure the round trip.
func TestAFarNetworkIsNotFlooded(t *testing.T) {
	for _, far := range []time.Duration{6 * time.Millisecond, 30 * time.Millisecond, 100 * time.Millisecond} {
		w := newWorld(t, 1, 3, 1)
		w.far = far
		c := w.addClient(400, 16)
		w.run(20*time.Second, func() bool { return c.c.Acked() >= 50 }) // until then, the round trip is unknown
		before := w.proposers[0].p.Stats()
		w.mustFinish(60 * time.Second)
		after := w.proposers[0].p.Stats()
		proposed, again := after.Values-before.Values, after.Retransmitted-before.Retransmitted
		if t.Logf("%v: %d instances, %d sent again", far, proposed, again); proposed < 10 || again > proposed {
			t.Errorf("delay %v: %d Accepts for %d instances were retransmitted, although nothing was lost", far, again, proposed)
		}
	}
}

// --election-timeout sets no heartbeat interval, and must not make the configuration invalid.
func TestAShortElectionTimeoutShortensTheHeartbeat(t *testing.T) {
	cfg := windowConfig(t)
	cfg.Heartbeat, cfg.ElectionMin = 0, 10*time.Millisecond
	if got := cfg.withDefaults().Heartbeat; got != 5*time.Millisecond {
		t.Errorf("heartbeats every %v", got)
	}
}
