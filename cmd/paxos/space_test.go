//go:build integration

package main

import (
	"os"
	"path/filepath"
	"testing"

	"paxos/cmd/paxos/internal/cli"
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
