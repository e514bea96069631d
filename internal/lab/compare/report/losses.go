package report

import (
	"slices"

	"paxos/internal/base/stats"
	"paxos/internal/lab/compare/measure"
)

// margin is the factor below which a difference is within the noise of the measurement.
const margin = 1.1

// ranking is one figure of all systems that had the same load under the same condition.
type ranking struct {
	condition  string
	load       string
	figure     string
	moreIsGood bool
	scores     []score
}

// score is the figure of one system.
type score struct {
	system     measure.SystemInfo
	value      float64 // 0: not measured
	overloaded bool
}

// worse returns the factor by which a is worse than b.
func (k ranking) worse(a, b score) float64 {
	if k.moreIsGood {
		return b.value / a.value
	}
	return a.value / b.value
}

// bestPeer returns the best peer of a class, servers or libraries, among those that were not overloaded.
func (k ranking) bestPeer(server bool) (best score, ok bool) {
	for _, s := range k.scores {
		peer := !s.system.Ours && !s.system.Bare && s.system.Server == server
		if peer && s.value > 0 && !s.overloaded && (!ok || k.worse(best, s) > 1) {
			best = s
			ok = true
		}
	}
	return best, ok
}

// loses reports whether a score is a loss, and to which peer. It is the only rule for losses.
func (k ranking) loses(s score) (to score, lost bool) {
	best, ok := k.bestPeer(s.system.Server)
	return best, ok && (s.overloaded || k.worse(s, best) > margin)
}

// losses lists each figure in which a system of this project loses to a peer.
func (r Report) losses() string {
	t := newTable("system", "condition", "load", "figure", "best peer", "ours", "theirs")
	t.words = 5
	rankings := slices.Concat(r.cellRankings(), []ranking{r.failOverRanking(), r.idleRanking()}, r.bulkRankings())
	for _, system := range r.Systems {
		for _, k := range rankings {
			for _, s := range k.scores {
				best, lost := k.loses(s)
				if !lost || !system.Ours || s.system.Name != system.Name {
					continue
				}
				ours := number(s.value)
				if s.overloaded {
					ours = "overloaded"
				}
				t.row(system.Name, k.condition, k.load, k.figure, best.system.Name, ours, number(best.value))
			}
		}
	}
	if len(t.rows) == 0 {
		return "No peer was better in this run.\n"
	}
	return t.String()
}

// cellRankings returns the rankings of all loads. A load includes
// the consistency of its reads, so stale reads meet only stale reads.
func (r Report) cellRankings() (all []ranking) {
	for _, c := range r.Conditions {
		for _, l := range r.loads(c.Name) {
			for _, q := range []quantity{headline(l), p99, delivery, received, cpu, memory} {
				all = append(all, r.cellRanking(c.Name, l, q))
			}
		}
	}
	return all
}

func (r Report) cellRanking(condition string, l measure.Load, q quantity) ranking {
	k := ranking{condition: condition, load: l.String(), figure: q.name, moreIsGood: q.moreIsGood}
	for _, s := range r.Systems {
		if c, ok := r.Find(condition, s.Name, l); ok {
			k.scores = append(k.scores, score{system: s, value: q.of(c), overloaded: c.Overloaded})
		}
	}
	return k
}

// failOverRanking returns the ranking of fail-overs, which are measured under the first condition.
func (r Report) failOverRanking() ranking {
	k := ranking{condition: r.Conditions[0].Name, load: "kill -9 of the leader", figure: "fail-over, ms"}
	for _, s := range r.Systems {
		if len(s.FailOvers) > 0 {
			k.scores = append(k.scores, score{system: s, value: inMilliseconds(stats.Median(s.FailOvers))})
		}
	}
	return k
}

// bulkRankings returns the rankings of the tasks that all systems have.
func (r Report) bulkRankings() (all []ranking) {
	add := func(task measure.Task, load, figure string, of func(taskResult) float64) {
		k := ranking{condition: r.Conditions[0].Name, load: load, figure: figure}
		for _, s := range r.Systems {
			k.scores = append(k.scores, score{system: s, value: of(r.task(s.Name, task))})
		}
		all = append(all, k)
	}
	seconds := func(t taskResult) float64 { return t.seconds }
	latency := func(t taskResult) float64 { return inMilliseconds(t.p99) }
	add(measure.Fill, "the fill", "time, s", seconds)
	add(measure.AfterFill, "appends after the fill", p99.name, latency)
	add(measure.AwaitRest, "wait for rest", "time, s", seconds)
	add(measure.AtRest, "appends at rest", p99.name, latency)
	add(measure.CatchUp, "an empty member catches up", "time, s", seconds)
	add(measure.CatchUp, "appends while a member catches up", p99.name, latency)
	return all
}
