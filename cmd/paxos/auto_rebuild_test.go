package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"paxos/cmd/paxos/internal/cli"
	"paxos/internal/folder/datadir"
	"paxos/internal/lab/local/servers"
	"paxos/server/listclient"
)

func TestAServerRebuildsItsStoreWithoutARestart(t *testing.T) {
	simulate(t, func(t *testing.T) {
		s := serve(t, servers.Options{Args: []string{"--auto-rebuild", "--metrics", "0"}})
		s.appendAll(1, 5)
		s.has(3, 5)
		ok(t, os.Rename(s.DataDir(3), s.DataDir(3)+".lost"))
		s.untilIntegrity(3, "to count its rebuild", func(i listclient.Integrity) bool { return i.Repairs == 1 && !i.RebuiltAt.IsZero() })
		s.settled(s.File(), 1, 2, 4)
		s.has(3, 5)
		if _, page := s.get(3, "/metrics"); !strings.Contains(page, "\npaxos_store_repairs_total 1\n") || strings.Contains(page, "\npaxos_store_rebuilt_timestamp_seconds 0\n") {
			t.Errorf("metrics:\n%s", page)
		}

		ok(t, s.Process(3).Stop())
		ok(t, os.Remove(filepath.Join(s.DataDir(3), datadir.Database)))
		s.refusedToStart(3, cli.ExitCorrupt) // without the flag
		s.paxos("repair", "rebuild", s.DataDir(3), "--cluster", s.File(), "--yes")
		ok(t, s.Start(3))
		s.untilIntegrity(3, "to count an operator's rebuild", func(i listclient.Integrity) bool { return i.Repairs == 2 })
	})
}

func TestASingleServerIsNeverRebuilt(t *testing.T) {
	simulate(t, func(t *testing.T) {
		s := serve(t, servers.Options{Count: 1, Args: []string{"--auto-rebuild"}})
		s.Process(1).ExpectExit()
		ok(t, os.Rename(s.DataDir(1), s.DataDir(1)+".lost"))
		s.until("the server to exit, although it has --init", s.Process(1).Ended)
		if code := s.Process(1).ExitCode(); code != cli.ExitRefused || !strings.Contains(s.log(1), "not rebuilt: no other node is known") {
			t.Errorf("exit code %d:\n%s", code, s.log(1))
		}
	})
}
