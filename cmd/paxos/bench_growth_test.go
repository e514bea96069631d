//go:build integration

package main

import (
	"encoding/json"
	"os"
	"path/filepath"
	"testing"

	"paxos/cmd/paxos/internal/cli"
	"paxos/internal/lab/bench"
	"paxos/internal/lab/testutil/needs"
)

func TestGrowthIsMeasuredOfBothClustersInSamples(t *testing.T) {
	needs.LongRun(t)
	dir := t.TempDir()
	code, stdout, stderr := call(t, "", "bench", "growth", "--json", "--commands", "4000", "--every", "500", "--in-flight", "64", "--turns", "0",
		"--sessions", "3", "--session-commands", "1000", "--data-dir", dir, "--plots", filepath.Join(dir, "plots"))
	if code != cli.ExitOK {
		t.Fatalf("exit code %d: %s", code, stderr)
	}
	var r bench.GrowthReport
	ok(t, json.Unmarshal([]byte(stdout), &r))
	if len(r.Long) != 2 || len(r.Sessions) != 2 {
		t.Fatalf("%d long runs, %d with sessions", len(r.Long), len(r.Sessions))
	}
	for _, g := range append(r.Long, r.Sessions...) {
		want := map[int]int{1: 8, 3: 2}[g.Sessions]
		if len(g.Samples) != want || g.Samples[want-1].Commands < g.Commands {
			t.Errorf("%s, %d sessions: %d samples, the last of %+v", g.What, g.Sessions, len(g.Samples), g.Samples[len(g.Samples)-1])
		}
		for _, s := range g.Samples {
			if len(s.Processes) < 3 || s.PerSecond <= 0 || s.P99 < s.P50 || s.P50 <= 0 {
				t.Errorf("%s: %+v", g.What, s)
			}
			for name, p := range s.Processes {
				if p.RSS <= 0 || p.Anon <= 0 || p.Disk <= 0 {
					t.Errorf("%s took %+v", name, p)
				}
			}
		}
	}
	if _, err := os.Stat(filepath.Join(dir, "plots", "growth-cpu.svg")); err != nil {
		t.Error(err)
	}
}

func TestGrowthIsMeasuredWithAPolicy(t *testing.T) {
	needs.LongRun(t)
	t.Parallel()
	var r bench.GrowthReport
	ok(t, json.Unmarshal([]byte(given(t, "", "bench", "growth", "--json", "--commands", "4000", "--every", "500", "--in-flight", "64", "--turns", "0",
		"--sessions", "0", "--retain-bytes", "1MiB", "--retain-entries", "200", "--data-dir", t.TempDir())), &r))
	if len(r.Long) != 2 || r.Retention.MaxBytes != 1<<20 || r.Retention.MaxEntries != 200 {
		t.Fatalf("%d long runs with %+v", len(r.Long), r.Retention)
	}
	for _, g := range r.Long {
		if g.DiskGrowth <= 0 || g.MostDisk <= 0 {
			t.Errorf("%s: the store grows by %g to %d bytes", g.What, g.DiskGrowth, g.MostDisk)
		}
	}
}
