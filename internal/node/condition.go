package node

import (
	"sync/atomic"
	"time"

	"paxos/internal/core/health"
	"paxos/protocol"
)

// Condition is ConditionOK, or names why a member cannot do its part. It is a string; docs/servers/overview.md
// lists the values. Its method Problem returns a description with the remedy.
type Condition = health.Condition

// ConditionOK is the Condition of a member that can do its part.
const ConditionOK = health.OK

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
