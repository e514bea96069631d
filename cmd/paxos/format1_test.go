//go:build integration

package main

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"paxos/cmd/paxos/internal/cli"
	"paxos/internal/lab/local/cluster"
	"paxos/internal/lab/testutil/compat"
	"paxos/internal/lab/testutil/needs"
	"paxos/protocol"
)

// format1Address is the address of the list server in the fixture.
const format1Address = "127.77.0.1:5001"

func TestTheRolesContinueWithTheStoresOfFormat1(t *testing.T) {
	needs.LongRun(t)
	fixture := compat.Unpack(t, "roles")
	for _, how := range []string{"clean", "killed"} {
		t.Run(how, func(t *testing.T) {
			t.Parallel()
			values := readFile(t, filepath.Join(fixture, "values-"+how))
			ctx, cancel := context.WithTimeout(t.Context(), testTimeout)
			defer cancel()
			dir := t.TempDir()
			ok(t, os.Rename(filepath.Join(fixture, how), filepath.Join(dir, "data")))
			groups, err := cluster.FreeGroups()
			ok(t, err)
			config := "interface lo\nacceptor_count 1\ncluster format-1\n"
			for g, address := range groups {
				config += fmt.Sprintln(protocol.Group(g), address.Addr(), address.Port())
			}
			ok(t, os.WriteFile(filepath.Join(dir, "cluster.conf"), []byte(config), 0o644))
			for round := range 2 { // the second start must have what the first one wrote
				c, err := cluster.New(cluster.Options{Dir: dir})
				ok(t, err)
				defer c.Close()
				r := roleCluster{c, t, ctx}
				for _, role := range []protocol.Role{protocol.RoleAcceptor, protocol.RoleProposer, protocol.RoleLearner} {
					r.start(role, 1)
				}
				_, err = c.WaitLeader(ctx, time.Time{})
				ok(t, err)
				more := fmt.Sprintf("written by this build %d\n", round)
				r.submit(more)
				values += more
				if got := r.printed(1, strings.Count(values, "\n")); got != values {
					t.Errorf("start %d: the learner printed %d bytes, want %d", round+1, len(got), len(values))
				}
				ok(t, c.Stop())
			}
		})
	}
}

func TestAListServerContinuesWithTheStoresAndBackupsOfFormat1(t *testing.T) {
	needs.LongRun(t)
	t.Parallel()
	fixture := compat.Unpack(t, "server")
	servers := filepath.Join(fixture, "servers")
	ok(t, os.WriteFile(servers, []byte(format1Address+"\n"), 0o644))
	restored := filepath.Join(fixture, "restored", "server-1")
	given(t, "", "restore", filepath.Join(fixture, "list.backup"), restored, "--new-cluster", "--node", format1Address, "--yes")
	for how, acknowledged := range map[string]string{"clean": "values-clean", "killed": "values-killed", "restored": "values-clean"} {
		values := readFile(t, filepath.Join(fixture, acknowledged))
		for round := range 2 { // the second start must have what the first one wrote
			p := program(t, fixture, "server", "--cluster", servers, "--data-dir", filepath.Join(fixture, how, "server-1"), "--reserve", "0")
			p.until("a leader", func() bool { code, _, _ := call(t, "", "status", servers); return code == cli.ExitOK })
			more := fmt.Sprintf("written by this build %d", round)
			given(t, "", "append", servers, more, "--string", "--quiet", "--timeout", "180")
			values += fmt.Sprintf("%q\n", more)
			if code, got, stderr := call(t, "", "list", servers); code != cli.ExitOK || got != values {
				t.Errorf("%s, start %d: %d bytes of values, want %d; exit code %d: %s", how, round+1, len(got), len(values), code, stderr)
			}
			p.stopCleanly()
		}
	}
}
