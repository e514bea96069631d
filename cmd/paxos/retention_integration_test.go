//go:build integration

package main

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"paxos/cmd/paxos/internal/cli"
	"paxos/internal/lab/local/servers"
	"paxos/internal/lab/testutil/needs"
)

func TestEachFlagOfRetentionChangesOnlyItsLimit(t *testing.T) {
	simulate(t, func(t *testing.T) {
		s := serve(t, servers.Options{Count: 1})
		c := s.largeClient()
		s.says("the list retains no values; the next one gets index 0\nretention: keep everything\n", "retention", s.File())
		s.paxos("retention", s.File(), "--bytes", "10GiB", "--age", "7d") // an empty list loses nothing
		s.appendNumbers(c, 0, 9)
		contains(t, s.paxos("retention", s.File(), "--entries", "10", "--age", "8d"), "retention: at most 10.0 GiB, 10 values, an age of 8d\n")
		contains(t, ends(t, cli.ExitUsage, "use --yes", "retention", s.File(), "--entries", "4"), "6 values, at indexes 0 to 5")
		ends(t, cli.ExitUsage, "use --yes", "retention", s.File(), "--bytes", "1GiB")
		ends(t, cli.ExitUsage, "use --yes", "retention", s.File(), "--age", "1d")
		s.says(`{"first":6,"length":10,"retention":{"max_bytes":0,"max_entries":4,"max_age_seconds":691200}}`+"\n",
			"retention", s.File(), "--entries", "4", "--bytes", "0", "--yes", "--json")

		for _, step := range []struct {
			flag, limit string
			first       uint64
		}{{"--bytes", "4", 8}, {"--age", "1s", 10}} {
			s.paxos("retention", s.File(), step.flag, step.limit, "--yes")
			s.until("the limit of "+step.flag, func() bool {
				_, first, err := c.Retention(s.ctx)
				return err == nil && first == step.first
			})
		}
	})
}

func TestAPolicyLargerThanTheVolumeGetsAWarning(t *testing.T) {
	simulate(t, func(t *testing.T) {
		s := serve(t, servers.Options{Count: 1})
		const warning = "policy is larger than the volume"
		if code, _, stderr := call(t, "", "retention", s.File(), "--bytes", "1MiB"); code != cli.ExitOK || stderr != "" {
			t.Errorf("a policy that fits: exit code %d: %s", code, stderr)
		}
		ends(t, cli.ExitOK, warning+" of "+s.Address(1), "retention", s.File(), "--bytes", "999999TiB")
		s.until("one warning", func() bool { return strings.Count(s.log(1), warning) == 1 })
		ok(t, s.Restart(1))
		s.until("another one after a start", func() bool { return strings.Count(s.log(1), warning) == 2 })
	})
}

func TestThePlanOfARestoreNamesThePolicyThatWillApply(t *testing.T) {
	simulate(t, func(t *testing.T) {
		s := serve(t, servers.Options{Count: 1})
		file := filepath.Join(t.TempDir(), "backup")
		s.paxos("retention", s.File(), "--age", "7d")
		s.paxos("backup", s.File(), file)
		s.paxos("retention", s.File(), "--age", "1h")
		restore := []string{"restore", file, t.TempDir(), "--node", freeAddress(t), "--dry-run"}
		contains(t, s.paxos(append(restore, "--new-cluster")...), "policy of the backup expires them: at most an age of 7d")
		contains(t, s.paxos(append(restore, "--cluster", s.File())...), "policy of the running cluster expires them: at most an age of 1h")
	})
}

// changingLines returns 4,096 lines of 4,000 bytes, which fill stored chunks, and then 1,000 lines of 99 bytes.
func changingLines() string {
	line := func(bytes int) string { return `"` + strings.Repeat("x", bytes-len(`""`)) + "\"\n" }
	return strings.Repeat(line(4000), 4096) + strings.Repeat(line(99), 1000)
}

// checkSizePlans checks the plans for a list of changingLines, and that the policy does what they state.
func checkSizePlans(t *testing.T, cluster ...string) {
	retention := func(args ...string) []string { return slices.Concat([]string{"retention"}, cluster, args) }
	await := func(args []string, wanted ...string) {
		t.Helper()
		waitOutput(t, fmt.Sprintf("%q", wanted), func() bool { // on a busy machine, the sample can be coarse
			out := given(t, "", args...)
			return !slices.ContainsFunc(wanted, func(w string) bool { return !strings.Contains(out, w) })
		})
	}
	await(retention("--bytes", "1GiB", "--dry-run"), "take about 15.7 MiB", "probably no values")
	ends(t, cli.ExitUsage, "use --yes", retention("--bytes", "1GiB")...)
	await(retention("--bytes", "50000", "--dry-run"), "about 4,596 of 5,096 values (90.2 %)")
	await(retention("--bytes", "12MB", "--dry-run"), "about 1,12") // a sample is off by a few values
	given(t, "", retention("--bytes", "12MB", "--yes")...)
	await(retention(), "at indexes 1,123 to 5,095")
	await(retention("--bytes", "1GiB", "--dry-run"), "take about 11.4 MiB")
}

func TestThePlanOfASizeLimitStatesWhatServersDrop(t *testing.T) {
	needs.LongRun(t)
	simulate(t, func(t *testing.T) {
		s := serve(t, servers.Options{Count: 1})
		file := filepath.Join(t.TempDir(), "values")
		writeFile(t, file, changingLines())
		s.paxos("import", s.File(), file)
		checkSizePlans(t, s.File())
	})
}

func TestThePlanOfASizeLimitStatesWhatRolesDrop(t *testing.T) {
	needs.LongRun(t)
	t.Parallel()
	r := start(t)
	r.submit(changingLines())
	checkSizePlans(t, "--config", r.ConfigPath(), "--timeout", "180")
}
