//go:build integration

package main

import (
	"crypto/rand"
	"encoding/base64"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"paxos/cmd/paxos/internal/cli"
	"paxos/internal/lab/local/servers"
	"paxos/internal/lab/testutil/needs"
)

// The list takes 18 MB. With its log and the reserve, a new store needs about 55 MB.
func TestARebuildNeedsRoomForTheStoreButNotForTheFetchedListBesideIt(t *testing.T) {
	needs.LongRun(t)
	t.Parallel()
	disk := needs.Disk(t, "32m")
	s := serveProcesses(t, servers.Options{})
	var lines strings.Builder
	for range 24_000 {
		random := make([]byte, 750)
		rand.Read(random)
		lines.WriteString(base64.StdEncoding.EncodeToString(random) + "\n")
	}
	file := filepath.Join(t.TempDir(), "values")
	writeFile(t, file, lines.String())
	s.paxos("import", s.File(), file, "--format", "text")
	s.Process(3).Kill()
	ok(t, os.RemoveAll(s.DataDir(3)))
	ok(t, os.Symlink(disk, s.DataDir(3)))
	rebuild := []string{"repair", "rebuild", s.DataDir(3), "--cluster", s.File(), "--node", s.Address(3), "--yes"}

	_, stdout, stderr := call(t, "", rebuild...)
	contains(t, stderr, "dropping the fetched list")
	contains(t, stderr, "no space for a new store")
	if strings.Contains(stdout+stderr, "removing member") {
		t.Fatalf("a store that does not fit has changed the members:\n%s%s", stdout, stderr)
	}

	needs.ResizeDisk(t, disk, "64m")
	ends(t, cli.ExitOK, "dropping the fetched list", rebuild...)
	ok(t, s.Start(3))
	s.settled(s.File(), 1, 2, 4)
	if got := s.paxos("list", s.File(), "--server", "3"); strings.ReplaceAll(got, `"`, "") != lines.String() {
		t.Errorf("the rebuilt server has another list, of %d bytes", len(got))
	}
}
