//go:build integration

package main

import (
	"path/filepath"
	"strings"
	"testing"

	"paxos/cmd/paxos/internal/cli"
	"paxos/internal/lab/local/servers"
)

func TestEachFlagOfRetentionChangesOnlyItsLimit(t *testing.T) {
	t.Parallel()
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
}

func TestAPolicyLargerThanTheVolumeGetsAWarning(t *testing.T) {
	t.Parallel()
	s := serve(t, servers.Options{Count: 1})
	const warning = "policy is larger than the volume"
	if code, _, stderr := call(t, "", "retention", s.File(), "--bytes", "1MiB"); code != cli.ExitOK || stderr != "" {
		t.Errorf("a policy that fits: exit code %d: %s", code, stderr)
	}
	ends(t, cli.ExitOK, warning+" of "+s.Address(1), "retention", s.File(), "--bytes", "999999TiB")
	s.until("one warning", func() bool { return strings.Count(s.log(1), warning) == 1 })
	ok(t, s.Restart(1))
	s.until("another one after a start", func() bool { return strings.Count(s.log(1), warning) == 2 })
}

func TestThePlanOfARestoreNamesThePolicyThatWillApply(t *testing.T) {
	t.Parallel()
	s := serve(t, servers.Options{Count: 1})
	file := filepath.Join(t.TempDir(), "backup")
	s.paxos("retention", s.File(), "--age", "7d")
	s.paxos("backup", s.File(), file)
	s.paxos("retention", s.File(), "--age", "1h")
	restore := []string{"restore", file, t.TempDir(), "--node", freeAddress(t), "--dry-run"}
	contains(t, s.paxos(append(restore, "--new-cluster")...), "policy of the backup expires them: at most an age of 7d")
	contains(t, s.paxos(append(restore, "--cluster", s.File())...), "policy of the running cluster expires them: at most an age of 1h")
}
