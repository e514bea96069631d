package report

import (
	"fmt"
	"slices"
	"time"

	"paxos/internal/base/stats"
	"paxos/internal/lab/compare/listload"
	"paxos/internal/lab/compare/measure"
	"paxos/internal/sys/terminal"
)

// taskResult has the medians of a task of one system. It is zero if the task was not measured.
type taskResult struct {
	rounds  int
	seconds float64
	p99     time.Duration // of the appends beside it
}

func (r Report) task(system string, task measure.Task) taskResult {
	var elapsed, p99s []time.Duration
	for _, t := range r.Timings {
		if t.System == system && t.Task == task {
			elapsed = append(elapsed, t.Elapsed)
			p99s = append(p99s, t.P99)
		}
	}
	if len(elapsed) == 0 {
		return taskResult{}
	}
	return taskResult{rounds: len(elapsed), seconds: stats.Median(elapsed).Seconds(), p99: stats.Median(p99s)}
}

// catchUps describes the list, and returns a row for each system whose member was replaced.
func (r Report) catchUps() string {
	if len(r.Timings) == 0 {
		return ""
	}
	list := r.Conditions[0].List
	megabytes := float64(list.Entries) * float64(list.Bytes) / 1e6
	t := newTable("system", "an empty member catches up, s", "MB/s", "appends meanwhile: p99, ms", "p99 after the fill, ms", "p99 at rest, ms", "wait for rest, s")
	rounds := 0
	for _, s := range r.Systems {
		catchUp := r.task(s.Name, measure.CatchUp)
		rounds = catchUp.rounds
		t.row(s.Name, number(catchUp.seconds), number(megabytes/catchUp.seconds), milliseconds(catchUp.p99),
			measured(inMilliseconds(r.task(s.Name, measure.AfterFill).p99)),
			measured(inMilliseconds(r.task(s.Name, measure.AtRest).p99)),
			measured(r.task(s.Name, measure.AwaitRest).seconds))
	}
	return fmt.Sprintf("The list has %s MB of %s, in %s values of %s bytes. Rounds: %d.\n\n%s",
		number(megabytes), listload.Kinds[list.Values].What, terminal.Number(list.Entries), terminal.Number(list.Bytes), rounds, t)
}

// bulkTasks compares each task of the list servers with its yardstick.
func (r Report) bulkTasks() string {
	ours := slices.IndexFunc(r.Timings, func(t measure.Timing) bool { return t.Task == measure.Copy })
	if ours < 0 {
		return ""
	}
	system := r.Timings[ours].System
	atRest := r.task(system, measure.AtRest)
	t := newTable("task", "yardstick", "task, s", "yardstick, s", "time ÷ yardstick", "p99 of appends ÷ at rest")
	t.words = 2
	yardsticks := map[measure.Task]string{measure.Copy: "copy of the backup", measure.Fill: "Go client"}
	row := func(name string, task, yardstick measure.Task) {
		result := r.task(system, task)
		base := r.task(system, yardstick)
		t.row(name, yardsticks[yardstick], number(result.seconds), number(base.seconds),
			ratio(result.seconds/base.seconds), ratio(result.p99.Seconds()/atRest.p99.Seconds()))
	}
	row("rebuild a server", measure.CatchUp, measure.Copy)
	row("`paxos backup`", measure.Backup, measure.Copy)
	row("`paxos restore`", measure.Restore, measure.Copy)
	row("`paxos import`", measure.Import, measure.Fill)
	return t.String()
}
