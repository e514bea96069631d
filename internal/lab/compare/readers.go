package main

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"paxos/internal/lab/bench/load"
	"paxos/internal/lab/compare/measure"
	"paxos/internal/lab/compare/system"
)

// The loads of readers and crowds that no flag changes.
const (
	entryBytes    = 1000 // of the list's values, and of the appends beside readers
	crowdBytes    = 64
	readsInFlight = 16
	consumers     = 32 // that read pages, or replay the list
	watchedRate   = 100
)

// readersFlags are the flags of the comparison of readers and crowds.
type readersFlags struct {
	runFlags
	systems     []string
	megabytes   int
	watchers    int
	connections []int
	rounds      int
	phase       time.Duration
	warmup      time.Duration
	quick       bool
}

// newReaders returns the command that compares readers and crowds.
func newReaders() *cobra.Command {
	var f readersFlags
	cmd := &cobra.Command{
		Use:   "readers",
		Short: "Compare reads, appends beside readers, and crowds of writers",
		Long: `Compare reads, appends beside readers, and crowds of writers, on one host.

Each system is filled once with values of 1,000 bytes. Then three series run, each
in rounds in which the systems take turns. Clients connect to the leader.

  - Reads: one entry at a random index, and one of the newest 10, with 16 in flight;
    consecutive pages of 10, by 1 and by 32 consumers with one request in flight
    each. Each read is measured with every consistency that the system offers.
  - 100 appends per second, and their delivery to a watcher: without other readers,
    beside --watchers at the end of the list, and beside 32 consumers that replay
    it. These phases last 5/3 of --phase.
  - Crowds: single writes of 64 bytes, with one in flight on each of --connections.

The list servers get plain HTTP requests. The defaults take about 10 minutes.

Systems: ` + strings.Join(listSystems(), ", ") + `.`,
		Example: `  go run . readers --quick
  go run . readers --systems paxos-servers --list-mb 3000`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error { return f.run(cmd) },
	}
	flags := cmd.Flags()
	flags.StringSliceVar(&f.systems, "systems", listSystems(), "which systems")
	flags.IntVar(&f.megabytes, "list-mb", 300, "size of the list in MB")
	flags.IntVar(&f.watchers, "watchers", 1000, "number of watchers at the end of the list")
	flags.IntSliceVar(&f.connections, "connections", []int{64, 2000}, "numbers of connections of a crowd")
	flags.IntVar(&f.rounds, "rounds", 3, "how often each phase is repeated; medians count")
	flags.DurationVar(&f.phase, "phase", publishedPhase, "how long a phase counts")
	flags.DurationVar(&f.warmup, "warmup", 300*time.Millisecond, "how long a phase runs before it counts")
	flags.BoolVar(&f.quick, "quick", false, "a look in a minute: a list of 10 MB, and one round with phases of 400ms")
	f.register(flags, 25*time.Minute)
	return cmd
}

// listSystems returns the names of the systems that keep a list.
func listSystems() (names []string) {
	for _, s := range system.All {
		if s.KeepsList() {
			names = append(names, s.Name)
		}
	}
	return names
}

func (f *readersFlags) run(cmd *cobra.Command) error {
	if f.quick {
		setDefaults(cmd.Flags(), map[string]string{"list-mb": "10", "rounds": "1", "phase": "400ms"})
	}
	if err := f.check(); err != nil {
		return err
	}
	return f.measure(cmd, measure.Options{Parts: []measure.Part{f.part()}, Phase: f.phase, Warmup: f.warmup})
}

func (f *readersFlags) check() error {
	switch {
	case f.megabytes < 1 || f.rounds < 1:
		return fmt.Errorf("--list-mb %d --rounds %d: want at least 1", f.megabytes, f.rounds)
	case f.watchers < 1 || f.watchers > 1023: // a list server accepts 1,024, and one more is timed
		return fmt.Errorf("--watchers %d: want 1 to 1023", f.watchers)
	case slices.ContainsFunc(f.connections, func(n int) bool { return n < 1 || n > 4000 }):
		return fmt.Errorf("--connections %v: want 1 to 4000", f.connections)
	case f.phase <= 0 || f.warmup < 0:
		return fmt.Errorf("--phase %s --warmup %s: want more than 0, and at least 0", f.phase, f.warmup)
	}
	return checkSystems(f.systems, listSystems())
}

// part returns what the flags ask for.
func (f *readersFlags) part() measure.Part {
	var reads, crowds []measure.Load
	for _, l := range []measure.Load{
		{Op: load.ReadAny, Payload: entryBytes, InFlight: readsInFlight},
		{Op: load.ReadNewest, Payload: entryBytes, InFlight: readsInFlight},
		{Op: load.ReadPage, Payload: entryBytes, InFlight: 1},
		{Op: load.ReadPage, Payload: entryBytes, InFlight: consumers},
	} {
		local := l
		local.Local = true
		reads = append(reads, l, local)
	}
	beside := []measure.Load{
		{Op: load.Watched, Payload: entryBytes, Rate: watchedRate},
		{Op: load.Watched, Payload: entryBytes, Rate: watchedRate, Watchers: f.watchers},
		{Op: load.Watched, Payload: entryBytes, Rate: watchedRate, Replayers: consumers},
	}
	for _, n := range f.connections {
		crowds = append(crowds, measure.Load{Op: load.Single, Payload: crowdBytes, InFlight: n})
	}
	part := measure.Part{Condition: system.OneHost, List: measure.List{Entries: f.megabytes * 1e6 / entryBytes, Bytes: entryBytes}}
	// The reads come first, while the list ends with the values of the fill. The
	// crowds come last, because they append a different amount to each system.
	for _, loads := range [][]measure.Load{reads, beside, crowds} {
		series := measure.Series{Rounds: f.rounds}
		for _, l := range loads {
			series.Trials = append(series.Trials, measure.Trial{Load: l, Systems: f.systems})
		}
		part.Series = append(part.Series, series)
	}
	return part
}
