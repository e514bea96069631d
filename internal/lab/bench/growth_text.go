package bench

import (
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"text/tabwriter"
	"time"

	"paxos/internal/sys/terminal"
)

// maxLines is the approximate number of samples printed per run.
const maxLines = 20

// WriteText writes the report in human-readable form.
func (r *GrowthReport) WriteText(w io.Writer) error {
	fmt.Fprintf(w, "What a command costs: values of %d bytes, %d in flight, durable, on loopback; %s\n", r.Bytes, r.InFlight, r.Started.Format("2006-01-02 15:04"))
	if most := r.Retention.MaxBytes; most > 0 {
		fmt.Fprintf(w, "The list retains at most %.1f MiB.\n", mib(int64(most)))
	}
	if most := r.Retention.MaxEntries; most > 0 {
		fmt.Fprintf(w, "The list retains at most %s.\n", terminal.Count(most, "value", "values"))
	}
	if r.MemoryLimit > 0 {
		fmt.Fprintf(w, "Each process has a memory limit of %.1f MiB (RLIMIT_DATA).\n", mib(int64(r.MemoryLimit)))
	}
	for i := range r.Long {
		if err := r.Long[i].writeText(w); err != nil {
			return err
		}
	}
	if len(r.Sessions) > 0 {
		if err := r.writeSessions(w); err != nil {
			return err
		}
	}
	_, err := io.WriteString(w, growthLegend)
	return err
}

const growthLegend = `
CPU s: seconds of CPU time of all processes for a million commands. Memory: anonymous, and resident with
mapped file pages in parentheses, of the process of its kind that has most; disk: its store; all in MiB.
grows: the last quarter of a run divided by the first after the warm-up, medians of the samples. of fresh: CPU time per
command, divided by that in a fresh cluster, in turns with it. CPU time and memory are what counts: on a machine that does
other work, too, rates and latencies tell of that work.
`

// factor describes a result of growth.
func factor(f float64) string {
	if f == 0 {
		return "an unknown factor"
	}
	return fmt.Sprintf("a factor of %.2f", f)
}

func (g *GrowthRun) writeText(w io.Writer) error {
	fmt.Fprintf(w, "\n%s, %s: CPU time per command grows by %s, anonymous memory by %s.\n",
		g.What, terminal.Count(int(g.Commands), "command", "commands"), factor(g.CPUGrowth), factor(g.AnonGrowth))
	fmt.Fprintf(w, "The largest store grows by %s, and takes at most %.0f MiB.\n", factor(g.DiskGrowth), mib(g.MostDisk))
	if g.DataPerLimit > 0 {
		fmt.Fprintf(w, "The appended values amount to %.2f times the memory limit.\n", g.DataPerLimit)
	}
	if g.CPUGrowth == 0 {
		fmt.Fprintln(w, "The samples are too few or too short: raise --commands, or change --every.")
	}
	if g.BesideFresh != 0 {
		fmt.Fprintf(w, "In turns with a fresh cluster, %d of them, a command costs %.2f times the CPU time that it costs there (median).\n", len(g.Turns), g.BesideFresh)
	}
	fmt.Fprintln(w)
	t := tabwriter.NewWriter(w, 0, 0, 2, ' ', tabwriter.AlignRight)
	kinds := g.kinds()
	fmt.Fprintf(t, "commands\tper second\tp50\tp99\tCPU s\t%s\tdisk\t\n", strings.Join(kinds, "\tdisk\t"))
	step := max(1, len(g.Samples)/maxLines)
	for i := step - 1; i < len(g.Samples); i += step {
		s := &g.Samples[i]
		fmt.Fprintf(t, "%s\t%s\n", terminal.Number(int(s.Commands)), s.columns(kinds))
	}
	return t.Flush()
}

func (s *Sample) columns(kinds []string) string {
	text := fmt.Sprintf("%s\t%s\t%s\t%.2f\t", terminal.Number(int(s.PerSecond)), milliseconds(s.P50), milliseconds(s.P99), s.CPUSecondsPerMillion)
	for _, k := range kinds {
		f := s.Most(k)
		text += fmt.Sprintf("%.0f (%.0f)\t%.0f\t", mib(f.Anon), mib(f.RSS), mib(f.Disk))
	}
	return text
}

func mib(bytes int64) float64 { return float64(bytes) / (1 << 20) }

// kinds returns the kinds of processes in a run, sorted.
func (g *GrowthRun) kinds() []string {
	found := make(map[string]bool)
	for i := range g.Samples {
		for name := range g.Samples[i].Processes {
			found[kindOf(name)] = true
		}
	}
	return slices.Sorted(maps.Keys(found))
}

// Most returns the maximum of each figure over the processes of a kind.
func (s *Sample) Most(kind string) (most UsageFigures) {
	for name, f := range s.Processes {
		if kindOf(name) == kind {
			most = UsageFigures{RSS: max(most.RSS, f.RSS), Anon: max(most.Anon, f.Anon), Disk: max(most.Disk, f.Disk)}
		}
	}
	return most
}

// writeSessions writes a line for each number of sessions.
func (r *GrowthReport) writeSessions(w io.Writer) error {
	fmt.Fprint(w, "\nBeside other sessions, which are open and idle:\n\n")
	t := tabwriter.NewWriter(w, 0, 0, 2, ' ', tabwriter.AlignRight)
	fmt.Fprintln(t, "cluster\tsessions\tper second\tp50\tp99\tCPU s\tof fresh\tmost memory, MiB\t")
	for i := range r.Sessions {
		g := &r.Sessions[i]
		typical := g.typical()
		ofFresh := "-"
		if g.BesideFresh != 0 {
			ofFresh = fmt.Sprintf("%.2f", g.BesideFresh)
		}
		fmt.Fprintf(t, "%s\t%s\t%s\t%s\t%s\t%.2f\t%s\t%.0f\t\n", g.What, terminal.Number(g.Sessions), terminal.Number(int(typical.PerSecond)),
			milliseconds(typical.P50), milliseconds(typical.P99), typical.CPUSecondsPerMillion, ofFresh, mib(g.mostAnon()))
	}
	return t.Flush()
}

// typical returns the medians of a run's samples without the warm-up.
func (g *GrowthRun) typical() Sample {
	some := g.Samples[min(1, len(g.Samples)-1):]
	median := func(figure func(*Sample) float64) float64 { return medianOf(some, figure) }
	return Sample{
		PerSecond:            median(func(s *Sample) float64 { return s.PerSecond }),
		P50:                  time.Duration(median(func(s *Sample) float64 { return float64(s.P50) })),
		P99:                  time.Duration(median(func(s *Sample) float64 { return float64(s.P99) })),
		CPUSecondsPerMillion: median(func(s *Sample) float64 { return s.CPUSecondsPerMillion }),
	}
}

// mostAnon returns the highest anonymous memory of any process at the end of a sample.
func (g *GrowthRun) mostAnon() (most int64) {
	for _, s := range g.Samples {
		for _, f := range s.Processes {
			most = max(most, f.Anon)
		}
	}
	return most
}
