//go:build integration

package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"paxos/cmd/paxos/internal/cli"
	"paxos/internal/lab/local/servers"
	"paxos/internal/lab/testutil/needs"
)

func TestASmallVolumeIsNotTakenForAFullOne(t *testing.T) {
	needs.Namespaces(t, "unshare", "mount")
	dir := t.TempDir()
	address := freeAddress(t)
	file := filepath.Join(dir, "servers")
	writeFile(t, file, address)
	ok(t, os.Mkdir(filepath.Join(dir, "data"), 0o755))
	small := []string{"unshare", "--mount", "--", "bash", "-c", `mount -t tmpfs -o size=200m small data && exec "$@"`, "bash"}
	p := programWithin(t, small, dir, os.DevNull, "server", "--cluster", "servers", "--node", address, "--data-dir", "data/1", "--init")
	p.until("an append", func() bool {
		code, _, _ := call(t, "", "append", file, "1", "--quiet", "--timeout", "1")
		return code == cli.ExitOK
	})
}

func TestALogOnAnotherVolumeGetsAWarningUntilItIsMovedBack(t *testing.T) {
	const warning = "the log is on another volume"
	volume := needs.Disk(t, "200m")
	s := serveProcesses(t, servers.Options{Count: 1})
	s.paxos("append", s.File(), "7")
	for _, step := range []struct {
		what, script string
		warnings     int // so far
	}{
		{"a link within the volume", `mv log ../log && ln -s ../log log`, 0},
		{"a link to another volume", `mv ../log "$1" && ln -sfn "$1/log" log`, 1},
		{"the remedy in troubleshooting.md", `cp -aLT log log.copy && sync -f log.copy && rm log && mv -T log.copy log`, 1},
	} {
		ok(t, s.Process(1).Stop())
		script := exec.Command("sh", "-c", step.script, "sh", volume)
		script.Dir = s.DataDir(1)
		if out, err := script.CombinedOutput(); err != nil {
			t.Fatalf("%s: %v: %s", step.what, err, out)
		}
		s.startAndAwaitAll()
		s.says("7\n", "list", s.File())
		s.until("the warnings after "+step.what, func() bool { return strings.Count(s.log(1), warning) >= step.warnings })
		if got := strings.Count(s.log(1), warning); got != step.warnings {
			t.Fatalf("%d warnings after %s, want %d", got, step.what, step.warnings)
		}
	}
}
