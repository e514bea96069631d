package torture

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"

	"paxos/internal/lab/history"
	"paxos/internal/lab/history/judge"
	"paxos/internal/lab/torture/report"
	"paxos/internal/sys/system"
	"paxos/internal/sys/terminal"
)

// The checks of a run, in addition to those of its history.
const (
	checkAnswers   = "answers"      // no answer violated the interface
	checkProcesses = "processes"    // no process exited without a nemesis as the cause
	checkAvailable = "availability" // an append succeeds soon after all faults are healed
	checkFinal     = "final state"  // all members reach the same state
	checkShutdown  = "shutdown"     // all members exit cleanly
	checkRepair    = "repair"       // a damaged server repairs its store, or asks for an operator
	checkSurvivors = "survivors"    // intact servers keep their list beside a wiped majority
	checkFounding  = "founding"     // the cluster works after a power cut during its first start
	checkOperator  = "operator"     // no command of the operator breaks a rule
)

// checked is the outcome of a check. As an error it means that the cluster failed the check.
type checked struct {
	name string
	err  error
}

func (f *checked) Error() string { return f.name + ": " + f.err.Error() }
func (f *checked) Unwrap() error { return f.err }

// check records a passed check, or returns the failure as a *checked.
func (r *run) check(name string, err error) error {
	if err != nil {
		return &checked{name, err}
	}
	r.checks = append(r.checks, checked{name, nil})
	return nil
}

// Result has the verdict on the history, with the checks above, and the measurements of a run.
type Result struct {
	*judge.Verdict

	Dir     string  `json:"dir"`
	Seconds float64 `json:"run_seconds"` // duration of load and faults
	Rate    float64 `json:"rate"`        // successful operations per second
	// UnavailableSeconds is the time from healing to the next successful append.
	UnavailableSeconds float64 `json:"unavailable_seconds"`
	// LongestGapSeconds is the longest time without a successful operation.
	LongestGapSeconds float64 `json:"longest_gap_seconds"`
	Harm              int     `json:"harm"`      // number of faults injected
	DiskEnds          int     `json:"disk_ends"` // processes that exited because of a full disk

	*DamageRounds   // nil without a round of the nemesis damage
	*OperatorCounts // nil without the nemesis operator
	*PowerCuts      // nil without the nemesis power
}

// OK reports whether every check passed.
func (r *Result) OK() bool { return r.Verdict != nil && r.Valid == judge.Valid }

// WriteText writes a summary of the run for people.
func (r *Result) WriteText(w io.Writer) error {
	if err := r.Verdict.WriteText(w); err != nil {
		return err
	}
	_, err := fmt.Fprintf(w, "\n%.1f s, %.0f operations a second; harm was done %s; the longest time without an operation that was done: %.2f s.\n"+
		"Available %.2f s after all was healed.\n", r.Seconds, r.Rate, terminal.Count(r.Harm, "time", "times"), r.LongestGapSeconds, r.UnavailableSeconds)
	if err == nil && r.DiskEnds > 0 {
		_, err = fmt.Fprintf(w, "A full disk ended %s; each was started again.\n", terminal.Count(r.DiskEnds, "process", "processes"))
	}
	if err == nil && r.OperatorCounts != nil {
		_, err = fmt.Fprintf(w, "The operator's commands: %d succeeded, %d failed or were refused; %d were interrupted.\n", r.Succeeded, r.Failed, r.Interrupted)
	}
	if err == nil && r.PowerCuts != nil {
		_, err = io.WriteString(w, r.PowerCuts.text())
	}
	if err == nil && r.DamageRounds != nil {
		_, err = io.WriteString(w, r.DamageRounds.text())
	}
	return err
}

// conclude checks the history and writes the run's folder, however the run
// ended. err is the error that ended it.
func (r *run) conclude(ctx context.Context, err error) error {
	var broken *checked
	switch {
	case ctx.Err() != nil:
		err = errors.New("interrupted")
	case errors.As(err, &broken):
		r.checks = append(r.checks, *broken)
		err = nil
	}
	r.phase.Store("checking")
	if r.operator != nil {
		r.operator.close()
	}
	r.fleet.Close() // completes the logs
	r.workload.close()
	ops := r.recorder.Ops()
	bands := report.BandsOf(ops)
	if err == nil {
		err = r.judge(ops, bands)
	}
	return errors.Join(err, r.writeFolder(ops, bands))
}

// judgePatience is the timeout of the history check. 100,000 operations take seconds.
const judgePatience = 5 * time.Minute

// judge sets the verdict of the run.
func (r *run) judge(ops []history.Op, bands []report.Band) error {
	v, err := judge.Check(ops, models[r.Workload], judgePatience)
	if err != nil {
		return err
	}
	for _, c := range r.checks {
		v.Add(c.name, c.err)
	}
	r.result.Verdict = v
	r.result.Harm = len(bands)
	r.result.LongestGapSeconds, r.result.Seconds = gaps(ops)
	if r.result.Seconds > 0 {
		r.result.Rate = float64(v.Counts.OK) / r.result.Seconds
	}
	return nil
}

// gaps returns the longest time without a successful operation and the time from
// the first to the last operation, in seconds.
func gaps(ops []history.Op) (longest, all float64) {
	last, first := int64(-1), int64(0)
	for _, o := range ops {
		switch {
		case !o.ByClient():
		case last < 0:
			last, first = o.Time, o.Time
		case o.Type == history.OK:
			longest = max(longest, time.Duration(o.Time-last).Seconds())
			last = o.Time
		}
	}
	return longest, time.Duration(max(0, last-first)).Seconds()
}

// models maps a workload to the consistency model of its history.
var models = map[string]string{Append: judge.Append, Register: judge.Register, Roles: judge.Roles, KV: judge.Register}

// writeFolder writes the files of the run's folder.
func (r *run) writeFolder(ops []history.Op, bands []report.Band) error {
	errs := []error{
		r.collectLogs(),
		r.keepStores(!r.result.OK()),
		r.writeJSON(report.NemesisFile, bands),
		system.WriteFile(r.path(report.HistoryFile), func(w io.Writer) error { return history.WriteEDN(w, ops) }),
	}
	if r.Workload != KV { // Elle has no compare-and-set
		errs = append(errs, system.WriteFile(r.path(report.ElleFile), func(w io.Writer) error { return judge.WriteElle(w, ops, models[r.Workload]) }))
	}
	var witness judge.Witness
	if v := r.result.Verdict; v != nil {
		witness = v.Witness
		errs = append(errs, r.writeJSON(report.VerdictFile, &r.result), system.WriteFile(r.path(report.PorcupineFile), v.WriteHTML))
	}
	return errors.Join(append(errs, report.Write(r.Dir, ops, bands, witness))...)
}

// The folders in a run's folder. Package report has the names of its files.
const (
	// clusterFolder has stores, config and outputs during the run, and is kept
	// only if a check failed.
	clusterFolder = "cluster"
	disksFolder   = "disks" // mount points: empty, and removed at the end
)

// DefaultDir returns the folder below root for a run with these options.
func DefaultDir(root string, o *Options, now time.Time) string {
	names := strings.Join(o.Nemeses, "+")
	return filepath.Join(root, fmt.Sprintf("%s-%s-%s", now.Format("20060102T150405"), o.Workload, names))
}

// makeFolder creates a run's folder, or returns an error if it is not empty.
func makeFolder(dir string) (string, error) {
	dir, err := filepath.Abs(dir)
	if err != nil {
		return "", err
	}
	found, err := os.ReadDir(dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return "", err
	}
	if len(found) > 0 {
		return "", fmt.Errorf("%w: the folder %s is not empty: name an empty or a missing one", ErrUsage, dir)
	}
	if err := os.MkdirAll(filepath.Join(dir, report.LogsFolder), 0o755); err != nil {
		return "", fmt.Errorf("make the run's folder: %w", err)
	}
	return dir, nil
}

// settings are the options as written to config.json, with the names of the flags.
type settings struct {
	Workload    string    `json:"workload"`
	Program     string    `json:"program,omitempty"`
	Earlier     string    `json:"earlier,omitempty"`
	Nodes       int       `json:"nodes"`
	Concurrency int       `json:"concurrency"`
	Rate        float64   `json:"rate"`
	TimeLimit   string    `json:"time_limit"`
	Rounds      int       `json:"rounds,omitempty"`
	Nemesis     []string  `json:"nemesis"`
	Interval    string    `json:"nemesis_interval"`
	Seed        uint64    `json:"seed"`
	Members     []string  `json:"members"`
	Network     string    `json:"network"`
	Disks       string    `json:"disks"`
	Began       time.Time `json:"began"`
}

func (r *run) settings() settings {
	o, s := &r.Options, settings{Earlier: r.Earlier, Network: "loopback", Disks: "of this host", Began: time.Now()}
	s.Workload, s.Program, s.Nodes, s.Concurrency, s.Rate, s.Seed = o.Workload, o.Program, o.Nodes, o.Concurrency, o.Rate, o.Seed
	s.TimeLimit, s.Rounds, s.Interval, s.Nemesis = o.TimeLimit.String(), o.Rounds, o.Interval.String(), o.Nemeses
	for _, m := range r.fleet.members {
		s.Members = append(s.Members, m.name)
	}
	if r.plan.network {
		s.Network = "namespaces"
	}
	if r.power != nil {
		s.Disks = fmt.Sprintf("loop devices of %d MiB with %s", loopBytes>>20, strings.Join(r.power.FileSystems, ", "))
	} else if r.plan.disks {
		s.Disks = fmt.Sprintf("tmpfs of %d MiB for each member", diskBytes>>20)
	}
	return s
}

func (r *run) path(name string) string { return filepath.Join(r.Dir, name) }

func (r *run) writeJSON(name string, v any) error {
	text, err := json.MarshalIndent(v, "", "  ")
	if err == nil {
		err = os.WriteFile(r.path(name), append(text, '\n'), 0o644)
	}
	if err != nil {
		return fmt.Errorf("write %s: %w", name, err)
	}
	return nil
}

// collectLogs moves the members' logs to the logs folder.
func (r *run) collectLogs() error {
	var errs []error
	for _, m := range r.fleet.members {
		err := os.Rename(m.spec.Log, filepath.Join(r.Dir, report.LogsFolder, m.name+".log"))
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			errs = append(errs, fmt.Errorf("keep the log of %s: %w", m.name, err))
		}
	}
	return errors.Join(errs...)
}

// keepStores keeps the stores for diagnosis, or removes them.
func (r *run) keepStores(keep bool) error {
	if !keep {
		return os.RemoveAll(r.path(clusterFolder))
	}
	if r.disks == nil {
		return nil
	}
	var errs []error
	for i, m := range r.fleet.members {
		errs = append(errs, r.disks.copyStore(i, m.spec.Store))
	}
	return errors.Join(errs...)
}
