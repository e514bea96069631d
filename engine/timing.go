package engine

import (
	"cmp"
	"fmt"
	"time"
)

// The default Timing. Times that are derived keep its proportions, so elections keep their jitter.
const (
	usualHeartbeat   = 50 * time.Millisecond
	usualElectionMin = 500 * time.Millisecond
	// longestTime keeps the multiples of a time far from an overflow.
	longestTime = 24 * time.Hour
)

// completeTiming derives the times that are 0 from the others.
func completeTiming(given Timing) (Timing, error) {
	t := given
	if min(t.Heartbeat, t.ElectionMin, t.ElectionMax) < 0 || max(t.Heartbeat, t.ElectionMin, t.ElectionMax) > longestTime {
		return t, fmt.Errorf("Options.Timing %+v: want times from 0 to %v", given, longestTime)
	}
	if t.ElectionMin == 0 {
		t.ElectionMin = max(usualElectionMin, 10*t.Heartbeat)
		if t.ElectionMax != 0 {
			t.ElectionMin = min(t.ElectionMin, max(t.ElectionMax*5/8, (t.Heartbeat+t.ElectionMax)/2))
		}
	}
	t.ElectionMax = cmp.Or(t.ElectionMax, t.ElectionMin*8/5)
	t.Heartbeat = cmp.Or(t.Heartbeat, min(usualHeartbeat, t.ElectionMin/5))
	if t.Heartbeat == 0 || t.Heartbeat > t.ElectionMin || given.ElectionMin == 0 && t.Heartbeat == t.ElectionMin || t.ElectionMin > t.ElectionMax {
		return t, fmt.Errorf("Options.Timing %+v: want Heartbeat well below ElectionMin, and that below ElectionMax", given)
	}
	return t, nil
}
