//go:build integration

package main

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"paxos/cmd/paxos/internal/cli"
	"paxos/internal/folder/datadir"
	"paxos/internal/lab/local/servers"
	"paxos/internal/lab/testutil/needs"
	"paxos/server/listclient"
)

func TestTwoServersAndAWitnessContinueWithoutOneServer(t *testing.T) {
	needs.LongRun(t)
	simulate(t, func(t *testing.T) {
		s := serve(t, servers.Options{Count: 2})
		s.add(1)
		s.member("add", s.Address(3), "--witness")
		ok(t, s.Start(3, "--witness"))
		s.settled(s.naming(1, 2), 1, 2, 3)
		s.appendAll(1, 5)
		s.has(2, 5)
		s.Process(1).Kill()
		s.paxos("append", s.naming(2), "6")
		s.has(2, 6)
		status, answer := s.post(3, "/v1/list", `{"values": [7]}`)
		if status != http.StatusServiceUnavailable || !strings.Contains(answer, "witness") {
			t.Errorf("the witness answered %d %s", status, answer)
		}
	})
}

func TestALearnerServesTheListAndVotesOnceItIsPromoted(t *testing.T) {
	needs.LongRun(t)
	simulate(t, func(t *testing.T) {
		s := serve(t, servers.Options{Count: 1})
		s.add(1)
		s.member("add", s.Address(2), "--learner")
		ok(t, s.Start(2))
		s.appendAll(1, 5)
		s.until("the learner to serve the list", func() bool {
			_, stdout, _ := call(t, "", "list", s.naming(2), "--local")
			return stdout == numbers(1, 5)
		})
		if m := s.members(); !slices.ContainsFunc(m.Members, func(x listclient.Member) bool { return x.ID == 2 && !x.Voter }) {
			t.Errorf("before its promotion: %+v", m)
		}
		s.member("promote", "2")
		s.settled(s.File(), 1, 2)
	})
}

func TestAServerWithAPriorityBecomesTheLeader(t *testing.T) {
	needs.LongRun(t)
	simulate(t, func(t *testing.T) {
		s := serve(t, servers.Options{})
		leader, err := s.WaitLeader(s.ctx)
		ok(t, err)
		preferred := s.others(leader)[0]
		ok(t, s.Restart(preferred, "--priority", "1"))
		s.until(fmt.Sprintf("server %d to lead", preferred), func() bool { return s.Leader(s.ctx) == preferred })
	})
}

func TestAServerThatDifferedFromAMajorityIsRebuilt(t *testing.T) {
	needs.LongRun(t)
	simulate(t, func(t *testing.T) {
		s := serve(t, servers.Options{})
		s.appendAll(1, 5)
		s.Process(2).Kill()
		marker := filepath.Join(s.DataDir(2), datadir.DivergedFile)
		writeFile(t, marker, readFile(t, filepath.Join(s.DataDir(2), datadir.Identity))) // as Notes.MarkDiverged does
		s.refusedToStart(2, cli.ExitCorrupt)
		s.paxos("repair", "rebuild", s.DataDir(2), "--cluster", s.File(), "--yes")
		if _, err := os.Stat(marker); err == nil {
			t.Error("the new store has the marker of the old one")
		}
		ok(t, s.Start(2))
		s.settled(s.File(), 1, 3, 4)
		s.has(2, 5)
	})
}
