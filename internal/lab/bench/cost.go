package bench

import (
	"strings"
	"time"
)

// sampleEvery is the interval between two readings of the processes.
const sampleEvery = 20 * time.Millisecond

// Memory is the peak memory of a role; with several processes, that of the largest.
type Memory struct {
	PeakRSS  int64 `json:"peak_rss"`      // bytes, including mapped file pages
	PeakAnon int64 `json:"peak_rss_anon"` // bytes of anonymous memory, as sampled
}

// kindOf returns the kind of a process: "acceptor" for "acceptor 1".
func kindOf(name string) string {
	kind, _, _ := strings.Cut(name, " ")
	return kind
}

// memoryByRole returns the peak memory of each kind of process.
func memoryByRole(readings Readings) map[string]Memory {
	peaks := make(map[string]Memory)
	for _, r := range readings {
		for name, f := range r.Each {
			peak := peaks[kindOf(name)]
			peaks[kindOf(name)] = Memory{PeakRSS: max(peak.PeakRSS, f.PeakRSS), PeakAnon: max(peak.PeakAnon, f.Anon)}
		}
	}
	return peaks
}

// notePeaks raises the peak memory of each server to that in the readings. All servers must have been started.
func (c *listCluster) notePeaks(readings Readings) {
	for i := range c.peaks {
		name := c.Process(i + 1).Name
		for _, r := range readings {
			c.peaks[i] = max(c.peaks[i], r.Each[name].Anon)
		}
	}
}

// cpuPerMillion returns the CPU time of all processes during a load, in seconds per million values.
func cpuPerMillion(readings Readings, r Result) float64 {
	return readings.CPUBetween(r.Ended.Add(-r.Elapsed), r.Ended).Seconds() / max(float64(r.Values), 1) * 1e6
}
