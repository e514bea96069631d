//go:build integration

package main

import (
	"fmt"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"paxos/internal/lab/local/servers"
	"paxos/internal/lab/testutil/needs"
	"paxos/server/listclient"
	"paxos/server/value"
)

// The commits of the releases that this one refuses.
const release01, release02, release03 = "ce0071a", "48c2d5a3", "1e35144e"

// thisProgram stands for the program of this source, in place of the path of a release.
const thisProgram = ""

// latestRelease returns the last commit in the manual's table of releases.
func latestRelease(t *testing.T) string {
	t.Helper()
	const page = "../../docs/reference/upgrade.md"
	rows := regexp.MustCompile("(?m)^\\| [0-9.]+ \\| `([0-9a-f]+)` \\|").FindAllStringSubmatch(readFile(t, page), -1)
	if len(rows) == 0 {
		t.Fatalf("%s has no table of releases", page)
	}
	return rows[len(rows)-1][1]
}

// building makes parallel tests compile a release only once.
var building sync.Mutex

// buildRelease builds the program of a commit, and returns its path.
func buildRelease(t *testing.T, commit string) string {
	t.Helper()
	needs.Programs(t, "git", "tar", "go")
	if exec.Command("git", "cat-file", "-e", commit+"^{commit}").Run() != nil {
		needs.SkipIf(t, fmt.Errorf("it needs commit %s: get the whole history with 'git fetch --unshallow'", commit))
	}
	building.Lock()
	defer building.Unlock()
	dir := t.TempDir()
	for _, args := range [][]string{
		{"git", "-C", "../..", "archive", "--output", filepath.Join(dir, "source.tar"), commit},
		{"tar", "-C", dir, "-xf", filepath.Join(dir, "source.tar")},
		{"go", "build", "-C", dir, "-trimpath", "-buildvcs=false", "-ldflags=-w", "-o", "release", "./cmd/paxos"}, // -trimpath lets the cache serve any folder
	} {
		if out, err := exec.CommandContext(t.Context(), args[0], args[1:]...).CombinedOutput(); err != nil {
			t.Fatalf("%s: %v\n%s", strings.Join(args, " "), err, out)
		}
	}
	return filepath.Join(dir, "release")
}

// steadyAppends appends 0, 1, 2 and so on, each at the index of its own value.
type steadyAppends struct {
	serving
	env     []string // of restarted servers
	acked   atomic.Uint64
	stopped atomic.Bool
	running sync.WaitGroup
}

func (a *steadyAppends) run(c *listclient.Client) {
	for !a.stopped.Load() {
		next, batch := a.acked.Load(), make([]value.Value, 50)
		for i := range batch {
			batch[i] = value.Int(int64(next) + int64(i))
		}
		at, err := c.AppendAll(a.ctx, batch)
		if err != nil || at[0].Index != next {
			a.t.Errorf("append %d: %v, %v", next, at, err)
			return
		}
		a.acked.Add(uint64(len(batch)))
		time.Sleep(5 * time.Millisecond)
	}
}

// flows waits for more appends.
func (a *steadyAppends) flows() {
	a.t.Helper()
	want := a.acked.Load() + 500
	a.until("more appends", func() bool { return a.acked.Load() >= want || a.t.Failed() })
}

func (a *steadyAppends) stop() {
	a.stopped.Store(true)
	a.running.Wait()
}

// restart starts a server with another program, after it has stopped it if necessary, and waits for more appends.
func (a *steadyAppends) restart(server int, binary string, args ...string) {
	a.t.Helper()
	if a.Running(server) {
		ok(a.t, a.Process(server).Stop())
	}
	spec := a.Spec(server)
	spec.Binary = binary
	spec.Args = slices.Concat(spec.Args, args)
	spec.Env = a.env
	_, err := a.Set.Start(spec)
	ok(a.t, err)
	a.until("the restarted server", func() bool { return a.Ready(a.ctx, server) })
	a.flows()
}

func (a *steadyAppends) restartAll(binary string, args ...string) {
	a.t.Helper()
	for i := 1; i <= a.Count(); i++ {
		a.restart(i, binary, args...)
	}
}

// stopAndCompare ends the appends. Each server must have exactly the acknowledged values from first on.
func (a *steadyAppends) stopAndCompare(first int, flags ...string) {
	a.t.Helper()
	a.stop()
	last := int(a.acked.Load()) - 1
	for i := 1; i <= a.Count(); i++ {
		if got := given(a.t, "", append([]string{"export", a.Address(i), "--timeout", "180"}, flags...)...); got != numbers(first, last) {
			a.t.Errorf("server %d has %d values from %.20q on, want %d to %d", i, strings.Count(got, "\n"), got, first, last)
		}
	}
}

func TestARollingUpgradeFromTheLatestReleaseAndBackLosesNothing(t *testing.T) {
	needs.LongRun(t)
	t.Parallel()
	release := buildRelease(t, latestRelease(t))
	s := serveProcesses(t, servers.Options{Binary: release, Args: []string{"--checkpoint-bytes", "4096"}})
	load := &steadyAppends{serving: s}
	appender := s.largeClient()
	load.running.Go(func() { load.run(appender) })
	defer load.stop()
	first := 0
	leadAndTrim := func(server int) {
		t.Helper()
		s.transfer("--to", fmt.Sprint(server))
		load.flows()
		first += 100
		s.paxos("trim", s.File(), "--before", fmt.Sprint(first), "--yes", "--timeout", "180")
	}

	leadAndTrim(3)
	load.restart(1, thisProgram)
	s.Process(2).Kill() // each majority has both programs, and each of them leads it
	leadAndTrim(1)
	leadAndTrim(3)
	load.restart(2, thisProgram) // it replays the log of the release, and catches up
	load.restart(3, thisProgram)
	leadAndTrim(2)
	load.restartAll(release)
	load.restartAll(thisProgram)
	load.stopAndCompare(first)
	ok(t, s.Stop())
	for i := 1; i <= s.Count(); i++ {
		s.paxos("inspect", "verify", s.DataDir(i))
	}
	s.paxos("inspect", "diff", s.DataDir(1), s.DataDir(2), s.DataDir(3))
}
