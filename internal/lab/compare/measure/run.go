package measure

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"syscall"
	"time"

	"paxos/internal/lab/bench"
	"paxos/internal/lab/compare/system"
)

// Options configures a comparison.
type Options struct {
	Dir    string // directory for all data, on a disk; default: TMPDIR or /var/tmp
	Parts  []Part
	Phase  time.Duration // measured part of a phase; longer if round trips are long
	Warmup time.Duration // part of a phase before it, not measured; likewise
	// Congestion is the congestion control of TCP under all conditions; empty: that of the machine.
	Congestion string
}

// Part is what is measured under one condition.
type Part struct {
	Condition system.Condition
	List      List     // what each system is filled with before the series
	Series    []Series // run one after another, on the same clusters
	Kills     int      // of each system's leader; 0: no fail-over
	LongRuns  []LongRun
	Bulk      Bulk // work on the whole List
	Logs      Logs
	Clients   Clients
	// IdleWindow is the length of each measurement at rest, after the series; 0: none.
	IdleWindow time.Duration
}

// List describes the values of a list. The zero value is an empty list.
type List struct {
	Entries int
	Bytes   int    // of each value, on average
	Values  string `json:",omitempty"` // one of listload.Kinds; empty: the numbered values that reads need
}

// Series is a group of trials that are repeated in rounds.
type Series struct {
	Trials []Trial
	Rounds int // with 0, the trials only name the systems for fail-over
}

// Trial is a load, and the names of the systems that get it if they support it.
// Open loops must be in the order of their rates.
type Trial struct {
	Load    Load
	Systems []string
}

// systemsOf returns the systems that occur in parts.
func systemsOf(parts ...Part) []system.System {
	var names []string
	for _, p := range parts {
		for _, s := range p.Series {
			for _, t := range s.Trials {
				names = append(names, t.Systems...)
			}
		}
		names = append(names, p.Bulk.Systems...)
		for _, c := range p.Clients.chosen() {
			names = append(names, c.servers)
		}
		for _, l := range p.LongRuns {
			names = append(names, l.System)
		}
	}
	return system.Named(names)
}

// JobCommand is the argument with which the running program must call [RunJob].
const JobCommand = "job"

// Run runs the comparison. It stops all its processes and removes all its files before it returns.
func Run(ctx context.Context, o Options) (raw Raw, err error) {
	dir, err := bench.TempDir(o.Dir)
	if err != nil {
		return raw, err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()
	raw = Raw{Started: time.Now(), CPUs: runtime.NumCPU()}
	systems := systemsOf(o.Parts...)
	for _, s := range systems {
		raw.Systems = append(raw.Systems, SystemInfo{Name: s.Name, Ours: s.Kind == system.Ours, Bare: s.Kind == system.Bare, Server: s.Server, What: s.What, Reads: s.Reads})
	}
	h := system.Host{Dir: dir, Programs: filepath.Join(dir, "programs")}
	if err := build(ctx, h.Programs, system.Programs(systems)); err != nil {
		return raw, err
	}
	for _, part := range o.Parts {
		if err := installClients(ctx, h.Programs, part.Clients.chosen()); err != nil {
			return raw, err
		}
		part.Condition.Congestion = o.Congestion
		// Windows need some round trips to open, and a phase must span many.
		rtt := part.Condition.RoundTrip
		j := job{Part: part, Host: h, Phase: max(o.Phase, 25*rtt), Warmup: o.Warmup + 8*rtt, Raw: raw}
		if raw, err = j.inChild(ctx); err != nil {
			return raw, errors.Join(context.Cause(ctx), err)
		}
	}
	return raw, nil
}

// inChild runs the job in a child process under its condition, and returns j.Raw with the new measurements.
func (j job) inChild(ctx context.Context) (raw Raw, err error) {
	self, err := os.Executable()
	if err != nil {
		return raw, err
	}
	text, err := json.Marshal(j)
	if err != nil {
		return raw, err
	}
	var out bytes.Buffer
	cmd := exec.CommandContext(ctx, self, JobCommand)
	cmd.Stdin, cmd.Stdout, cmd.Stderr = bytes.NewReader(text), &out, os.Stderr
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGTERM}
	cmd.Cancel = func() error { return cmd.Process.Signal(syscall.SIGTERM) }
	cmd.WaitDelay = time.Minute
	delayedBy, err := j.Condition.Run(cmd)
	if err != nil {
		return raw, err
	}
	if err := json.Unmarshal(out.Bytes(), &raw); err != nil {
		return raw, err
	}
	raw.Conditions[len(raw.Conditions)-1].DelayedBy = delayedBy
	return raw, nil
}
