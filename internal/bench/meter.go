package bench

import (
	"strings"
	"sync"
	"time"

	"paxos/internal/local/process"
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

// meter measures the resource usage of processes until it is stopped.
type meter struct {
	processes *process.Set
	disks     bool // also measure the stores
	quit      chan struct{}
	stopped   sync.WaitGroup

	readings []reading
	memory   map[string]Memory                  // by role
	last     map[*process.Process]time.Duration // CPU time, including that of ended processes
	stores   map[string]int64                   // bytes, by process name, as last measured
}

// reading is the state of all processes at one time.
type reading struct {
	at   time.Time
	cpu  time.Duration // of all processes
	each map[string]Figures
}

// Figures are the resources that one process uses at one time, in bytes.
type Figures struct {
	RSS  int64 `json:"rss"`      // including mapped file pages
	Anon int64 `json:"rss_anon"` // anonymous memory
	Disk int64 `json:"disk"`     // its store
}

func startMeter(processes *process.Set, disks bool) *meter {
	m := &meter{
		processes: processes, disks: disks, quit: make(chan struct{}),
		memory: make(map[string]Memory), last: make(map[*process.Process]time.Duration), stores: make(map[string]int64),
	}
	m.stopped.Go(m.run)
	return m
}

func (m *meter) run() {
	tick := time.NewTicker(sampleEvery)
	defer tick.Stop()
	for {
		m.sample()
		select {
		case <-m.quit:
			return
		case <-tick.C:
		}
	}
}

// stop ends the measurement. The results may be read afterwards.
func (m *meter) stop() {
	close(m.quit)
	m.stopped.Wait()
}

// storesEvery is the number of readings per measurement of the stores.
const storesEvery = 10

func (m *meter) sample() {
	now := reading{at: time.Now(), each: make(map[string]Figures)}
	for _, p := range m.processes.Living() {
		u, err := p.Usage()
		if err != nil {
			continue // the process has just ended: its last usage counts
		}
		m.last[p] = u.CPU
		peak := m.memory[kindOf(p.Name)]
		m.memory[kindOf(p.Name)] = Memory{max(peak.PeakRSS, u.PeakRSS), max(peak.PeakAnon, u.RSSAnon)}
		if m.disks && len(m.readings)%storesEvery == 0 {
			if n, err := process.DiskBytes(p.Store); err == nil { // otherwise the previous size is kept
				m.stores[p.Name] = n
			}
		}
		f := Figures{RSS: u.RSS, Anon: u.RSSAnon, Disk: m.stores[p.Name]}
		if f.RSS == 0 && len(m.readings) > 0 { // the process is exiting: its last usage counts
			f = m.readings[len(m.readings)-1].each[p.Name]
		}
		if f.RSS > 0 {
			now.each[p.Name] = f
		}
	}
	for _, cpu := range m.last {
		now.cpu += cpu
	}
	m.readings = append(m.readings, now)
}

// cpuBetween returns the CPU time that all processes used between two times.
func (m *meter) cpuBetween(from, to time.Time) time.Duration {
	return m.nearest(to).cpu - m.nearest(from).cpu
}

// cpuPerMillion returns the CPU time of all processes during a load, in seconds per million values.
func (m *meter) cpuPerMillion(r Result) float64 {
	return m.cpuBetween(r.Ended.Add(-r.Elapsed), r.Ended).Seconds() / max(float64(r.Values), 1) * 1e6
}

// nearest returns the reading closest to a time.
func (m *meter) nearest(at time.Time) (best reading) {
	for _, r := range m.readings {
		if r.at.Sub(at).Abs() < best.at.Sub(at).Abs() {
			best = r
		}
	}
	return best
}
