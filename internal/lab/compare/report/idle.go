package report

import (
	"slices"

	"paxos/internal/base/stats"
	"paxos/internal/lab/compare/measure"
)

const idleCPU = "CPU, % of a core"

// idleFigures returns the figures of a system in each window at rest.
func idleFigures(s measure.SystemInfo) (percents, switches []float64) {
	for _, window := range s.Idle {
		percents = append(percents, 100*window.Cores)
		switches = append(switches, window.Switches)
	}
	return percents, switches
}

// idle returns what each system uses at rest.
func (r Report) idle() string {
	if len(r.Systems) == 0 || len(r.Systems[0].Idle) == 0 {
		return ""
	}
	return r.bySystem(newTable("system", idleCPU, "least", "most", "context switches/s"), func(name string) []string {
		i := slices.IndexFunc(r.Systems, func(s measure.SystemInfo) bool { return s.Name == name })
		percents, switches := idleFigures(r.Systems[i])
		return []string{number(stats.Median(percents)), number(slices.Min(percents)), number(slices.Max(percents)), number(stats.Median(switches))}
	})
}

// idleRanking returns the ranking of the CPU time at rest, which is measured under the first condition.
func (r Report) idleRanking() ranking {
	k := ranking{condition: r.Conditions[0].Name, load: "at rest", figure: idleCPU}
	for _, s := range r.Systems {
		if percents, _ := idleFigures(s); len(percents) > 0 {
			k.scores = append(k.scores, score{system: s, value: stats.Median(percents)})
		}
	}
	return k
}
