package node

import (
	"sync/atomic"
	"time"

	"paxos/internal/core/health"
	"paxos/protocol"
)

// Condition is ConditionOK, or names why a member cannot do its part. It is a string; docs/reference/servers.md
// lists the values. Its method Problem returns a description with the remedy.
type Condition = health.Condition

// ConditionOK is the Condition of a member that can do its part.
const ConditionOK = health.OK

// Judge returns the Condition of the process if its list may be maxStale old, and the age that
// is then allowed with the delay of the cluster's links. For Status.Condition, maxStale is 5 s.
func (f *Figures) Judge(maxStale time.Duration) (c Condition, allowed time.Duration) {
	v := health.Vitals{
		Unanswered:  f.Unanswered,
		Found:       f.Condition,
		Removed:     f.Removed,
		Recovering:  f.Integrity.Recovering,
		Space:       health.Space{Low: f.Low, Full: f.Full},
		Leaderless:  f.Leader == 0 && f.Role != protocol.RoleClient, // a client follows none
		LeaderHeard: f.LeaderHeard,
		Stale:       f.Stale,
		MaxStale:    maxStale,
		Quorum:      f.QuorumRoundTrip,
	}
	for _, link := range f.Links {
		if link.ID == f.Leader && link.Bad {
			v.SlowLink = link.RoundTrip
		}
	}
	return v.Condition(), v.StaleLimit()
}

// condition returns the Condition for a Status that is otherwise complete.
func (c *core) condition(now protocol.Time, st Status) Condition {
	f := Figures{Status: st, Role: c.o.Self.Role, LeaderHeard: c.leaderHeard(now)}
	f.Condition = c.machine.WatchHealth(now)
	condition, _ := f.Judge(health.MaxStale)
	return condition
}

// steps counts the beginnings and ends of one goroutine's jobs.
type steps struct{ atomic.Uint64 }

func (s *steps) work() health.Work {
	n := s.Load()
	return health.Work{Done: n, Pending: n%2 == 1}
}

// diskWork returns what waits for the disk. It takes no lock that is held during I/O.
func (c *core) diskWork(uptime time.Duration) health.Disk {
	d := health.Disk{Database: c.background.worker.steps.work(), Flush: c.integrity.upkeep.steps.work(), Uptime: uptime}
	d.Log.Done, d.Log.Pending = c.disk.Progress()
	// A long job moves with each transaction. Images and the scrubber write without the worker.
	transactions, writing := c.store.DB.DatabaseProgress()
	d.Database.Done += transactions
	d.Database.Pending = d.Database.Pending || writing
	return d
}
