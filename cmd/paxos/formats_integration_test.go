//go:build integration

package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"paxos/cmd/paxos/internal/cli"
	"paxos/internal/lab/testutil/compat"
	"paxos/internal/lab/testutil/needs"
)

func TestAListServerTrimsTheStoresAndBackupsOfLaterFormats(t *testing.T) {
	needs.LongRun(t)
	t.Parallel()
	const address = "127.77.0.1:5003"
	var fixtures []string
	for _, name := range []string{"48c2d5a3", "trimmed", "batches", "1e35144e", "founded", "learned", "erased", "sections", "50ec0114", "322d37d8", "df174300", "ca40d62a", "44c0b353"} {
		fixtures = append(fixtures, compat.Unpack(t, name)) // all locks, because they share the address
	}
	for _, fixture := range fixtures {
		servers, values := filepath.Join(fixture, "servers"), readFile(t, filepath.Join(fixture, "values"))
		ok(t, os.WriteFile(servers, []byte(address+"\n"), 0o644))
		given(t, "", "restore", filepath.Join(fixture, "list.backup"), filepath.Join(fixture, "restored", "server-1"), "--new-cluster", "--node", address, "--yes")
		for _, how := range []string{"clean", "killed", "restored"} {
			// The second start must have the trim of the first one.
			for _, want := range []string{values, values[strings.Index(values, "\n2500\n")+1:]} {
				p := program(t, fixture, "server", "--cluster", servers, "--data-dir", filepath.Join(fixture, how, "server-1"), "--reserve", "0")
				p.until("a leader", func() bool { code, _, _ := call(t, "", "status", servers); return code == cli.ExitOK })
				if code, got, stderr := call(t, "", "export", servers); code != cli.ExitOK || got != want {
					t.Errorf("%s, %s: %d bytes of values, want %d; exit code %d: %s", fixture, how, len(got), len(want), code, stderr)
				}
				given(t, "", "trim", servers, "--before", "2500", "--yes")
				p.stopCleanly()
			}
		}
	}
}
