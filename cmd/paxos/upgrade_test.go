package main

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"paxos/internal/local/servers"
	"paxos/internal/testutil/needs"
	"paxos/server/listclient"
	"paxos/server/value"
	"paxos/storage"
	"paxos/wal"
)

// releaseWithoutTrim is the last release that cannot trim.
const releaseWithoutTrim = "48c2d5a3"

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

func TestARollingUpgradeTrimsOnlyAfterTheLastMember(t *testing.T) {
	needs.LongRun(t)
	t.Parallel()
	s := serve(t, servers.Options{Binary: buildRelease(t, releaseWithoutTrim), Args: []string{"--checkpoint-bytes", "4096"}})
	load, c := &steadyAppends{serving: s}, s.largeClient()
	load.running.Go(func() { load.run(c) })
	defer load.stop()
	upgrade := func(i int) {
		if s.Running(i) {
			ok(t, s.Process(i).Stop())
		}
		spec := s.Spec(i)
		spec.Binary = "" // this program
		_, err := s.Set.Start(spec)
		ok(t, err)
		s.until("the upgraded server", func() bool { return s.Ready(s.ctx, i) })
		load.flows()
	}
	admin, err := listclient.New(listclient.Config{Servers: s.Addresses()[:1], Timeout: time.Minute})
	ok(t, err)
	defer admin.Close()
	refused := func(member int) {
		t.Helper()
		_, err := admin.Trim(s.ctx, 100)
		if !errors.Is(err, listclient.ErrConflict) || !strings.Contains(err.Error(), s.Address(member)) {
			t.Fatalf("a trim before the upgrade of member %d: %v", member, err)
		}
	}

	load.flows()
	refused(1)
	upgrade(1)
	upgrade(2)
	refused(3)
	if _, err := admin.AppendIf(s.ctx, 0, value.Int(0)); !errors.Is(err, listclient.ErrConflict) || !strings.Contains(err.Error(), s.Address(3)) {
		t.Fatalf("a conditional append before the last upgrade: %v", err)
	}
	ok(t, s.Process(3).Stop())
	refused(3)
	if err := admin.SetRetention(s.ctx, listclient.Retention{MaxEntries: 1}); !errors.Is(err, listclient.ErrConflict) {
		t.Fatalf("a policy before the last upgrade: %v", err)
	}
	upgrade(3)

	s.Process(2).Kill()
	load.flows()
	holds := func(server int, first uint64) {
		t.Helper()
		acked := load.acked.Load()
		got := given(t, "", "export", s.Address(server), "--timeout", "180")
		if !strings.HasPrefix(got, numbers(int(first), int(acked)-1)) {
			t.Fatalf("server %d lacks some of the values %d to %d: it has %d, from %.20q", server, first, acked-1, strings.Count(got, "\n"), got)
		}
	}
	holds(1, 0)
	before := load.acked.Load() - 100
	if first, err := admin.Trim(s.ctx, before); first != before || err != nil {
		t.Fatalf("a trim while an upgraded member is down: %d, %v", first, err)
	}
	if _, err := admin.AppendIf(s.ctx, 0, value.Int(0)); !errors.Is(err, listclient.ErrConditionFailed) {
		t.Fatalf("a conditional append while an upgraded member is down: %v", err)
	}
	upgrade(2)
	load.stop()
	for i := 1; i <= s.Count(); i++ {
		holds(i, before)
	}
}

func TestAClusterGoesBackToTheReleaseAtWhichItWasHeld(t *testing.T) {
	needs.LongRun(t)
	t.Parallel()
	release := buildRelease(t, releaseWithoutTrim)
	s := serve(t, servers.Options{Binary: release, Args: []string{"--checkpoint-bytes", "4096"}})
	load := &steadyAppends{serving: s}
	appender := s.largeClient()
	load.running.Go(func() { load.run(appender) })
	defer load.stop()
	restartAll := func(binary string, args ...string) {
		for i := 1; i <= s.Count(); i++ {
			load.flows()
			ok(t, s.Process(i).Stop())
			spec := s.Spec(i)
			spec.Binary = binary
			spec.Args = slices.Concat(spec.Args, args)
			_, err := s.Set.Start(spec)
			ok(t, err)
			s.until("the restarted server", func() bool { return s.Ready(s.ctx, i) })
		}
	}

	restartAll("", "--hold-version", "1") // this program
	c := s.largeClient()
	if _, err := c.AppendIf(s.ctx, 0, value.Int(0)); !errors.Is(err, listclient.ErrConflict) || !strings.Contains(err.Error(), "without --hold-version") {
		t.Fatalf("a conditional append: %v", err)
	}
	st, err := c.Status(s.ctx, "")
	ok(t, err)
	if st.ClusterVersion != 1 || !slices.Contains(st.Versions, listclient.MemberVersion{ID: st.ID, Version: 3, Hold: 1}) {
		t.Errorf("cluster version %d, members %+v", st.ClusterVersion, st.Versions)
	}
	restartAll(release)
	load.stop()
	for i := 1; i <= s.Count(); i++ {
		if got := given(t, "", "export", s.Address(i), "--timeout", "180"); got != numbers(0, int(load.acked.Load())-1) {
			t.Errorf("server %d has %d values, want %d", i, strings.Count(got, "\n"), load.acked.Load())
		}
	}
}

// That release writes promises to the log without raising their bound.
func TestAnEarlierReleaseDeletesTheBoundOfThePromises(t *testing.T) {
	needs.LongRun(t)
	t.Parallel()
	release := buildRelease(t, releaseWithoutTrim)
	s := serve(t, servers.Options{})
	bound := filepath.Join(s.DataDir(1), storage.LogName, wal.NoteName)
	ok(t, s.Process(1).Stop())
	_, err := os.Stat(bound)
	ok(t, err)
	spec := s.Spec(1)
	spec.Binary = release
	_, err = s.Set.Start(spec)
	ok(t, err)
	s.until("the downgraded server", func() bool { return s.Ready(s.ctx, 1) })
	if _, err := os.Stat(bound); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("%s: %v, want it deleted", bound, err)
	}
}
