package progress

import (
	"fmt"
	"time"
)

// Count is the state of some work, in any unit. Total may grow meanwhile.
type Count struct{ Done, Total uint64 }

// Missing returns the work that is left.
func (c Count) Missing() uint64 { return c.Total - min(c.Done, c.Total) }

// Report describes unfinished work.
type Report struct {
	Percent int           // 0 to 99
	Left    time.Duration // in whole seconds; negative: unknown, because the work that is left does not shrink
}

// longest limits Report.Left, so that it cannot overflow.
const longest = 1000 * time.Hour

// Estimate returns the report for work that has come from first to last in the given time.
func Estimate(first, last Count, took time.Duration) Report {
	r := Report{Left: -1}
	missing := float64(last.Missing())
	if done := float64(last.Done) - float64(first.Done); done > 0 {
		r.Percent = min(int(100*done/(done+missing)), 99)
	}
	if gained := float64(first.Missing()) - missing; gained > 0 {
		left := time.Duration(min(float64(took)*missing/gained, float64(longest)))
		r.Left = max(left.Round(time.Second), time.Second)
	}
	return r
}

// String returns a text such as "40 % done, about 1m30s left".
func (r Report) String() string {
	if r.Left < 0 {
		return fmt.Sprintf("%d %% done, time left unknown", r.Percent)
	}
	return fmt.Sprintf("%d %% done, about %s left", r.Percent, r.Left)
}

// LogFields returns the report as the fields of a log line.
func (r Report) LogFields() []any {
	left := "unknown"
	if r.Left >= 0 {
		left = r.Left.String()
	}
	return []any{"percent", r.Percent, "left", left}
}
