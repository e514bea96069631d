package bench

import (
	"maps"
	"sync"
	"time"

	"paxos/internal/lab/local/process"
)

// SampleOptions configures SampleUsage.
type SampleOptions struct {
	Processes func() []*process.Process // returns those that run now
	Every     time.Duration             // between two readings
	Stores    bool                      // also measure the disk space of each store
}

// storesEvery is the least time between two measurements of the stores, which cost more than the rest.
const storesEvery = 200 * time.Millisecond

// SampleUsage reads the processes now, at intervals, and when stop is first called.
// The caller must call stop, which returns all readings.
func SampleUsage(o SampleOptions) (stop func() Readings) {
	s := &sampler{SampleOptions: o, cpu: make(map[*process.Process]time.Duration)}
	s.read()
	quit := make(chan struct{})
	var sampling sync.WaitGroup
	sampling.Go(func() {
		tick := time.NewTicker(o.Every)
		defer tick.Stop()
		for {
			select {
			case <-quit:
				return
			case <-tick.C:
				s.read()
			}
		}
	})
	return sync.OnceValue(func() Readings {
		close(quit)
		sampling.Wait()
		s.read()
		return s.readings
	})
}

type sampler struct {
	SampleOptions
	readings Readings
	cpu      map[*process.Process]time.Duration // as last read, also of processes that have ended
	storesAt time.Time                          // when the stores were last measured
}

// read adds a reading. A figure that cannot be read, as while a process exits, keeps its previous value.
func (s *sampler) read() {
	now := Reading{At: time.Now(), Each: make(map[string]UsageFigures)}
	var previous Reading
	if len(s.readings) > 0 {
		previous = s.readings[len(s.readings)-1]
	}
	stores := s.Stores && now.At.Sub(s.storesAt) >= storesEvery
	if stores {
		s.storesAt = now.At
	}
	maps.Copy(now.Each, previous.Each)
	for _, p := range s.Processes() {
		u, err := p.Usage()
		if err != nil {
			continue
		}
		s.cpu[p] = u.CPU
		if u.RSS == 0 {
			continue
		}
		f := UsageFigures{RSS: u.RSS, Anon: u.RSSAnon, PeakRSS: u.PeakRSS, Disk: previous.Each[p.Name].Disk}
		if stores {
			if n, err := process.DiskBytes(p.Store); err == nil {
				f.Disk = n
			}
		}
		now.Each[p.Name] = f
	}
	for _, cpu := range s.cpu {
		now.CPU += cpu
	}
	s.readings = append(s.readings, now)
}
