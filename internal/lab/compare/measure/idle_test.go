package measure

import (
	"testing"

	"paxos/internal/lab/local/process"
)

// The work is much shorter than a tick of /proc/PID/stat.
func TestTheActivityOfAProcessGrowsWithEachPieceOfWork(t *testing.T) {
	p, _, work := syncing(t)
	work(0)
	var last activity
	for n := range 5 {
		work(n + 1)
		now, err := activityOf([]*process.Process{p})
		must(t, err)
		if now.cpu <= last.cpu || now.switches == 0 {
			t.Errorf("%+v after %+v", now, last)
		}
		last = now
	}
	p.Kill()
	if _, err := activityOf([]*process.Process{p}); err == nil {
		t.Error("an ended process was measured")
	}
}
