package rtt

import (
	"testing"
	"time"
)

// windowOf returns the window of a sender that always fills it, on a path with a round trip and a rate in bytes per second.
func windowOf(roundTrip time.Duration, rate int) int {
	const size = 1000
	var p Path
	for range 30 {
		window := max(p.Window(), size)
		for sent := size; sent <= window; sent += size {
			p.Sample(size, sent, max(roundTrip, time.Duration(sent)*time.Second/time.Duration(rate)))
		}
	}
	return p.Window()
}

func TestTheWindowIsTwiceWhatAPathDeliversInARoundTrip(t *testing.T) {
	for _, c := range []struct {
		roundTrip  time.Duration
		rate, want int
	}{
		{20 * time.Millisecond, 100e6, 4e6},
		{20 * time.Millisecond, 1e6, 40e3},
		{200 * time.Microsecond, 100e6, 40e3},
	} {
		if got := windowOf(c.roundTrip, c.rate); got < c.want*9/10 || got > c.want*11/10 {
			t.Errorf("%v and %d bytes/s: a window of %d bytes, want %d", c.roundTrip, c.rate, got, c.want)
		}
	}
}
