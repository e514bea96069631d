package bench

import "time"

// UsageFigures are the resources that one process uses at one time, in bytes.
type UsageFigures struct {
	RSS     int64 `json:"rss"`      // including mapped file pages
	Anon    int64 `json:"rss_anon"` // anonymous memory
	Disk    int64 `json:"disk"`     // its store
	PeakRSS int64 `json:"-"`        // so far, as the kernel records it
}

// Reading is the state of all processes at one time. A process that has ended keeps its last figures.
type Reading struct {
	At   time.Time
	CPU  time.Duration           // of all processes, since their start
	Each map[string]UsageFigures // by the name of the process
}

// Readings are in the order of their times.
type Readings []Reading

// Nearest returns the reading closest to a time.
func (all Readings) Nearest(at time.Time) (best Reading) {
	for _, r := range all {
		if r.At.Sub(at).Abs() < best.At.Sub(at).Abs() {
			best = r
		}
	}
	return best
}

// CPUBetween returns the CPU time that all processes used between two times.
func (all Readings) CPUBetween(from, to time.Time) time.Duration {
	return all.Nearest(to).CPU - all.Nearest(from).CPU
}
