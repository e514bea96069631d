package stats

import (
	"fmt"
	"time"
)

// Work is the state of some work, in any unit. Total may grow meanwhile.
type Work struct{ Done, Total uint64 }

// Missing returns the work that is left.
func (c Work) Missing() uint64 { return c.Total - min(c.Done, c.Total) }

// Progress describes unfinished work.
type Progress struct {
	Percent int           // 0 to 99
	Left    time.Duration // in whole seconds; negative: unknown, because the work that is left does not shrink
}

// longest limits Report.Left, so that it cannot overflow.
const longest = 1000 * time.Hour

// span is the least time over which the speed is taken, once the work has lasted that long. The most is twice that.
const span = 15 * time.Second

// mark is a Work at some time after the start.
type mark struct {
	Work
	at time.Duration
}

// Meter follows some work. Only recent speed counts, so work that has stalled soon has no estimate.
type Meter struct {
	first              Work
	older, newer, last mark
}

// StartMeter returns a Meter for work that begins at a count.
func StartMeter(c Work) Meter {
	begin := mark{Work: c}
	return Meter{first: c, older: begin, newer: begin, last: begin}
}

// Observe records the count at some time after the start.
func (m *Meter) Observe(at time.Duration, c Work) {
	m.last = mark{Work: c, at: at}
	if at-m.newer.at >= span {
		m.older = m.newer
		m.newer = m.last
	}
}

// Progress describes the work as it was last observed.
func (m *Meter) Report() Progress {
	r := Progress{Left: -1}
	missing := float64(m.last.Missing())
	if done := float64(m.last.Done) - float64(m.first.Done); done > 0 {
		r.Percent = min(int(100*done/(done+missing)), 99)
	}
	if gained := float64(m.older.Missing()) - missing; gained > 0 {
		took := float64(m.last.at - m.older.at)
		left := time.Duration(min(took*missing/gained, float64(longest)))
		r.Left = max(left.Round(time.Second), time.Second)
	}
	return r
}

// String returns a text such as "40 % done, about 1m30s left".
func (r Progress) String() string {
	if r.Left < 0 {
		return fmt.Sprintf("%d %% done, time left unknown", r.Percent)
	}
	return fmt.Sprintf("%d %% done, about %s left", r.Percent, r.Left)
}

// LogFields returns the report as the fields of a log line.
func (r Progress) LogFields() []any {
	left := "unknown"
	if r.Left >= 0 {
		left = r.Left.String()
	}
	return []any{"percent", r.Percent, "left", left}
}
