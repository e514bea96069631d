package bench

import (
	"testing"
	"time"
)

func TestCPUTimeIsThatOfTheReadingsNearestToTheWindow(t *testing.T) {
	at := func(ms int) time.Time { return time.Unix(100, 0).Add(time.Duration(ms) * time.Millisecond) }
	s := Readings{{At: at(0), CPU: 1}, {At: at(20), CPU: 2}, {At: at(40), CPU: 4}, {At: at(60), CPU: 8}}
	for _, c := range []struct {
		from, to int
		want     time.Duration
	}{{0, 60, 7}, {19, 41, 2}, {-50, 100, 7}, {28, 28, 0}} {
		if got := s.CPUBetween(at(c.from), at(c.to)); got != c.want {
			t.Errorf("from %d to %d: %d, want %d", c.from, c.to, got, c.want)
		}
	}
}
