package node

import (
	"time"

	"paxos/internal/base/stats"
	"paxos/internal/core/health"
	"paxos/protocol"
)

// lag follows a process that catches up. It does so in stages, each with its own progress:
// the transfer of a peer's checkpoint if it needs one, and then the decisions after that.
type lag struct {
	behind bool
	stage  lagStage
	began  protocol.Time
	meter  stats.Meter
}

type lagStage struct {
	transfers uint64 // that have begun
	fetching  bool   // the counts are chunks and pieces; otherwise instances
}

// noticeableLag is how long decisions must be missing to be reported. After a start or an election, some are for a moment.
const noticeableLag = time.Second

// observe records the state at the end of a turn.
func (l *lag) observe(now protocol.Time, stage lagStage, count stats.Work, stale bool) {
	// A busy member always lacks the newest decisions, but its list is fresh.
	behind := stage.fetching || stale && count.Missing() > 0
	if !l.behind || stage != l.stage {
		l.began = now
		l.meter = stats.StartMeter(count)
	}
	l.behind = behind
	l.stage = stage
	l.meter.Observe(now.Sub(l.began), count)
}

// report returns the progress of a process in the given condition, or nil if it does not catch up.
func (l *lag) report(now protocol.Time, c Condition) *stats.Progress {
	lasts := l.behind && now.Sub(l.began) >= noticeableLag
	if l.stage.fetching || lasts && health.CatchesUp(c) {
		return new(l.meter.Report())
	}
	return nil
}

// observeLag passes the state of the machine to c.lag.
func (c *core) observeLag(now protocol.Time) {
	m := c.machine
	count := m.Fetcher.Progress()
	stage := lagStage{transfers: m.CatchUp.Transfer(), fetching: m.CatchUp.Active() && count.Total > 0}
	if err := m.Fetcher.Failed(); err != nil && c.lag.stage.fetching && !stage.fetching {
		c.o.Log.Info("the copy of a checkpoint broke off, and will begin again", "cause", err)
	}
	if !stage.fetching {
		count = stats.Work{Done: uint64(m.List.Applied()), Total: uint64(c.decided())}
	}
	// The Condition decides whether that is too old, but takes too long to find in each turn.
	stale := m.FreshAt() == 0 || now.Sub(m.FreshAt()) > health.MaxStale
	c.lag.observe(now, stage, count, stale)
}

// decided returns the highest instance that this process knows to be decided.
func (c *core) decided() protocol.Instance {
	reported, _ := c.machine.LeaderDecided()
	return max(reported, c.machine.Learner.Watermark(), c.machine.List.Applied())
}
