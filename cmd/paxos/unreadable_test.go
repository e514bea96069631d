//go:build integration

package main

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"paxos/cmd/paxos/internal/cli"
	"paxos/internal/lab/testutil/baddisk"
	"paxos/internal/lab/testutil/compat"
)

func TestAStoreThatCannotBeReadIsADiskError(t *testing.T) {
	t.Parallel()
	fixture := compat.Unpack(t, "learned")
	values := readFile(t, filepath.Join(fixture, "values"))
	var all sync.WaitGroup // each outage takes seconds
	for n, c := range []struct {
		command, files string
		outage         bool
	}{
		{"server", "identity", false}, {"server", "checkpoint.db", false}, {"server", "log/*.wal", false},
		{"server", "*", true}, {"server", "log/*", true},
		{"inspect verify", "*", true}, {"inspect verify", "log/*", true}, {"export", "log/*", true},
	} {
		dir := filepath.Join(t.TempDir(), "store")
		ok(t, os.CopyFS(dir, os.DirFS(filepath.Join(fixture, "killed", "server-1"))))
		args := append(strings.Fields(c.command), dir)
		if c.command == "server" {
			ok(t, os.WriteFile(dir+".servers", fmt.Appendf(nil, "127.77.1.%d:5003\n", n+1), 0o644))
			args = []string{"server", "--cluster", dir + ".servers", "--data-dir", dir, "--init"}
		}
		restore := baddisk.Hide(t, filepath.Join(dir, c.files))
		all.Go(func() {
			code, stdout, stderr := call(t, "", args...)
			if code != cli.ExitStorage || strings.Contains(stdout+stderr, "damaged") == c.outage {
				t.Errorf("%+v: exit code %d: %s%s", c, code, stdout, stderr)
			}
			restore()
			if _, got, stderr := call(t, "", "export", dir); got != values {
				t.Errorf("%+v: %d bytes of values are left: %s", c, len(got), stderr)
			}
		})
	}
	all.Wait()
}
