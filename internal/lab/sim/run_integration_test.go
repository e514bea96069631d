//go:build integration

package sim

import (
	"maps"
	"slices"
	"testing"

	"paxos/internal/lab/fault"
	"paxos/internal/lab/testutil/size"
)

// effects holds the counts that show that a kind of fault takes effect. For
// network faults, they are numbers of datagrams.
var effects = map[string][]string{
	fault.Loss:        {"lost"},
	fault.Duplication: {"duplicated"},
	fault.Reordering:  {"reordered"},
	fault.Delay:       {"delayed"},
	fault.Partition:   {"fault partition", "cut off", "connections given up"},
	fault.OneWay:      {"fault one-way", "cut off"},
	fault.Crash:       {"fault crash", "crashes", "kills"},
	fault.Restart:     {"fault restart", "clean stops"},
	fault.Pause:       {"fault pause", "elections"},
	fault.Drift:       {"fault drift"},
	fault.Jump:        {"fault jump"},
	fault.WriteError:  {"fault write-error", "failed disks", "stopped by errors"},
	fault.SyncError:   {"fault sync-error", "failed disks"},
	fault.FullDisk:    {"fault full-disk", "full disks"},
	fault.RotLog:      {"fault bit-rot-log", "logs salvaged", "damaged stores that are whole again"},
	fault.RotDB:       {"fault bit-rot-db", "refused stores"},
	fault.Wipe:        {"fault wipe", "refused stores", "strangers stopped"},
	fault.Swap:        {"fault swap", "refused stores"},
	fault.Members:     {"fault members", "members added", "members removed"},
	fault.Transfer:    {"fault transfer"},
	fault.Reset:       {"fault reset", "connections reset"},
	fault.SlowDisk:    {"fault slow-disk"},
	fault.Hang:        {"fault hang", "hand-overs of hung leaders"},
	fault.Diverge:     {"fault diverge", "wrong states found"},

	fault.Damage:       {"fault damage", "logs salvaged", "damage that a running process got over", "damage undone by an operator"},
	fault.WipeMajority: {"fault wipe-majority", "second clusters that are ahead"},
	fault.OldCopy:      {"fault old-copy", "older copies stopped"},

	fault.Bandwidth:       {"queued at narrow links", "dropped at narrow links"},
	fault.LostTransaction: {"fault lost-transaction", "damaged stores that are whole again"},
	fault.ShortLeaders:    {"leaders cut off"},
	fault.SlowImage:       {"images stalled", "backups begun anew"},
	fault.Unreadable:      {"processes stopped by unreadable blocks"},
	fault.ReadErrors:      {"fault read-errors", "logs salvaged", "majorities that could not read their logs"},
	fault.MultiDamage:     {"fault multi-damage", "logs salvaged", "refused stores"},
}

func TestEachKindOfFaultHappensAndHasItsEffect(t *testing.T) {
	kinds := slices.Sorted(maps.Keys(effects))
	for _, kind := range kinds {
		t.Run(kind, func(t *testing.T) {
			t.Parallel()
			missing, shapes := slices.Clone(effects[kind]), []string{ShapeRoles, ShapeServers}
			steps := 4000
			switch kind {
			case fault.SlowImage:
				shapes = []string{ShapeImages}
				steps = DefaultSteps
			case fault.Hang, fault.Diverge:
				shapes = []string{ShapeUnhealthy}
				steps = DefaultSteps // a hand-over takes seconds
			}
			// The rarest effects take many seeds. A sample needs the first two counts: the fault itself, and an effect.
			sample := min(2, len(missing))
			missing = missing[:size.Among(sample, sample, len(missing))]
			for seed := uint64(0); seed < 100 && len(missing) > 0; seed++ {
				for _, shape := range shapes {
					r := sound(t, Options{Seed: seed, Shape: shape, Steps: steps, Faults: []string{kind}})
					missing = slices.DeleteFunc(missing, func(what string) bool { return r.Counts[what] > 0 })
				}
			}
			if len(missing) > 0 {
				t.Errorf("never happened: %q", missing)
			}
		})
	}
	if len(effects) != len(fault.All)-1 { // all except fault.WAN
		t.Errorf("%d of %d kinds are tested", len(effects), len(fault.All))
	}
}
