package main

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"

	"paxos/cmd/paxos/internal/lab"
	"paxos/internal/lab/sim"
)

func TestTheSimulatorRefusesWhatItCannotRun(t *testing.T) {
	wrongUsage(t, [][2]string{
		{"sim --steps 0", "--steps 0"},
		{"sim --shape round", "--shape round"},
		{"sim --faults loss,gremlins", "gremlins"},
		{"sim --faults none,loss", "none"},
		{"sim --without 4-2", "--without: \"4-2\""},
		{"sim --seeds 5", "--seeds 5: want A..B"},
		{"sim --seeds 5..4", "--seeds 5..4"},
		{"sim --seeds a..b", "--seeds a..b"},
		{"sim --seeds 1..2 --trace", "--trace requires a single --seed"},
		{"sim --seeds 1..2 --seed 1", "[seed seeds]"},
		{"sim --seed 1 --trace --json", "[json trace]"},
		{"sim --seed -1", "--seed"},
		{"sim --workers -1", "--workers -1: want at least 0"},
		{"sim extra", "extra"},
	})
}

func TestTheShellCompletesKindsOfFault(t *testing.T) {
	for _, c := range []struct {
		typed string
		want  []string
	}{
		{"dup", []string{"duplication"}},
		{"crash,dup", []string{"crash,duplication"}},
		{"duplication,dup", nil},
		{"bit-rot", []string{"bit-rot-log", "bit-rot-db"}},
	} {
		_, stdout, _ := call(t, "", "__complete", "sim", "--faults", c.typed)
		var got []string
		for _, line := range strings.Fields(stdout) {
			if strings.HasPrefix(line, ":") {
				break
			}
			got = append(got, line)
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("%s: %v, want %v", c.typed, got, c.want)
		}
	}
}

func TestTheHelpOfTheSimulatorNamesAllKindsOfFault(t *testing.T) {
	_, stdout, _ := call(t, "", "sim", "--help")
	for _, kind := range sim.FaultKinds() {
		if !strings.Contains(stdout, kind) {
			t.Errorf("no %s in\n%s", kind, stdout)
		}
	}
}

func TestARunIsReportedInTextAndInJSON(t *testing.T) {
	args := []string{"sim", "--seed", "3", "--steps", "300", "--faults", "none"}
	prints(t, args, "seed 3: ", "all checks passed")
	stdout := given(t, "", append(args, "--json")...)
	var r lab.SimJSON
	if err := json.Unmarshal([]byte(stdout), &r); err != nil || r.Seed != 3 || r.Steps != 300 || r.Events < 300 || len(r.Hash) != 16 {
		t.Errorf("%v: %s", err, stdout)
	}
}

func TestTheTraceHasALineForEachEventAndCanBeCut(t *testing.T) {
	args := []string{"sim", "--seed", "3", "--steps", "100", "--faults", "none", "--trace"}
	_, all, _ := call(t, "", args...)
	_, end, _ := call(t, "", append(args, "--last", "5")...)
	if n := strings.Count(all, "\n"); n < 100 || strings.Count(end, "\n") > 12 || !strings.HasSuffix(all, end) {
		t.Errorf("%d lines, the last ones are not those of\n%s", n, end)
	}
}

func TestManySeedsAreSummedUp(t *testing.T) {
	args := []string{"sim", "--seeds", "1..4", "--steps", "200", "--faults", "none", "--workers", "2"}
	prints(t, args, "4 seeds, ", "0 failures")
	stdout := given(t, "", append(args, "--json")...)
	lines := strings.Split(strings.TrimSpace(stdout), "\n")
	var sum struct {
		Seeds    int
		Complete bool
	}
	if err := json.Unmarshal([]byte(lines[len(lines)-1]), &sum); err != nil || len(lines) != 5 || sum.Seeds != 4 || !sum.Complete {
		t.Errorf("%v: %s", err, stdout)
	}
}
