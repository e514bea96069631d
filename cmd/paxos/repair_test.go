//go:build integration

package main

import (
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"paxos/cmd/paxos/internal/cli"
	"paxos/internal/folder/datadir"
	"paxos/internal/lab/local/servers"
	"paxos/internal/lab/testutil/ensure"
	"paxos/internal/lab/testutil/needs"
	"paxos/server/listclient"
	"paxos/storage"
	"paxos/wal"
)

func (s serving) members() (m listclient.Membership) {
	s.t.Helper()
	ok(s.t, json.Unmarshal([]byte(s.paxos("member", "list", s.File(), "--json")), &m))
	return m
}

// A server recovers from a damaged log by itself, but not from a missing segment.
func TestALogWithoutItsSegmentIsCutAndTheServerVotesAgainByADecidedChangeOnly(t *testing.T) {
	simulate(t, func(t *testing.T) {
		s := serve(t, servers.Options{})
		s.Process(2).Kill() // so that server 3 votes for everything that is acknowledged
		s.led()
		s.appendAll(1, 40)
		ok(t, s.Start(2))
		ok(t, s.Wait(s.ctx, "server 2 to have caught up", func() bool { return s.Ready(s.ctx, 2) }))
		s.Process(3).Kill()
		old, err := storage.ReadIdentity(s.DataDir(3))
		ok(t, err)
		file := wal.SegmentPath(filepath.Join(s.DataDir(3), datadir.Log), 1)
		ok(t, os.Remove(file))
		s.refusedToStart(3, cli.ExitCorrupt)

		prints(t, []string{"repair", "cut-tail", s.DataDir(3), "--dry-run"}, file, "at offset", "loses its vote")
		failsWith(t, cli.ExitUsage, []string{"repair", "cut-tail", s.DataDir(3), "--cluster", s.File()}, "--yes")
		if got := s.members(); len(got.Members) != 3 {
			t.Errorf("the unconfirmed repair changed the members: %v", got)
		}
		s.refusedToStart(3, cli.ExitCorrupt) // unchanged

		s.paxos("repair", "cut-tail", s.DataDir(3), "--cluster", s.File(), "--yes")
		id := mustNotVote(t, s.DataDir(3), old)
		m := s.members()
		if len(m.Members) != 3 || m.Members[2].ID != 4 || m.Members[2].Voter || id.ID != 4 {
			t.Errorf("before it runs: members %v, store of %s; want member 4 without a vote", m.Members, id)
		}
		s.appendAll(41, 50)
		ok(t, s.Start(3))
		s.settled(s.File(), 1, 2, 4)
		s.keptBefore(3, old)

		s.Process(1).Kill() // the repaired server is needed for a majority
		s.appendAll(51, 60)
		s.says(numbers(1, 60), "list", s.File(), "--server", "3")
	})
}

// keptBefore checks that the repair has kept the old store.
func (s serving) keptBefore(i int, old storage.Identity) {
	s.t.Helper()
	found, err := filepath.Glob(filepath.Join(s.DataDir(i), "before-*", "identity"))
	ok(s.t, err)
	if len(found) != 1 {
		s.t.Fatalf("kept: %v", found)
	}
	if id, err := storage.ReadIdentity(filepath.Dir(found[0])); err != nil || id != old {
		s.t.Errorf("kept is the store of %s: %v", id, err)
	}
}

func TestALostStoreIsRebuiltFromThePeersOrABackup(t *testing.T) {
	needs.LongRun(t)
	simulate(t, func(t *testing.T) {
		s := serve(t, servers.Options{Args: []string{"--checkpoint-bytes", "20000"}})
		s.appendAll(1, 30)
		list := filepath.Join(t.TempDir(), "list.backup")
		s.paxos("backup", s.File(), list)
		s.appendAll(31, 40)
		s.Process(2).Kill()
		old, err := storage.ReadIdentity(s.DataDir(2))
		ok(t, err)

		ok(t, os.Truncate(filepath.Join(s.DataDir(2), "checkpoint.db"), 5000))
		s.refusedToStart(2, cli.ExitCorrupt)
		failsWith(t, cli.ExitCorrupt, []string{"repair", "cut-tail", s.DataDir(2), "--cluster", s.File(), "--yes"}, "rebuild")
		s.paxos("repair", "rebuild", s.DataDir(2), "--cluster", s.File(), "--yes")
		mustNotVote(t, s.DataDir(2), old)
		ok(t, s.Start(2))
		s.settled(s.File(), 1, 3, 4)

		s.Process(3).Kill() // and its disk is lost
		ok(t, os.RemoveAll(s.DataDir(3)))
		s.paxos("repair", "rebuild", s.DataDir(3), "--cluster", s.File(), "--node", s.Address(3), "--from", list, "--yes")
		ok(t, s.Start(3))
		s.settled(s.File(), 1, 4, 5)
		s.Process(1).Kill()
		s.appendAll(41, 50)
		for _, i := range []string{"2", "3"} {
			s.says(numbers(1, 50), "list", s.File(), "--server", i)
		}
	})
}

func TestAfterTheLossOfAMajorityANewClusterBeginsWithWhatIsLeft(t *testing.T) {
	needs.LongRun(t)
	simulate(t, func(t *testing.T) {
		s := serve(t, servers.Options{})
		// Servers 1 and 2 vote for all values. Without any vote, server 2 would exit when it meets the new cluster.
		s.Process(3).Kill()
		s.led()
		s.appendAll(1, 60)
		s.has(1, 60)
		for i := 1; i <= 3; i++ {
			s.Process(i).Kill()
		}
		one := s.DataDir(1)
		old, err := storage.ReadIdentity(one)
		ok(t, err)
		begin := []string{"repair", "new-cluster", one, "--node", s.Address(1), "--cluster-name", "second"}

		failsWith(t, cli.ExitRefused, append(slices.Clone(begin), s.DataDir(2)), "not lost")
		for _, more := range [][]string{nil, {"--yes"}} {
			if code, stdout, stderr := call(t, "", append(slices.Clone(begin), more...)...); code != cli.ExitUsage || !strings.Contains(stdout, "LOST PERMANENTLY") {
				t.Errorf("%v: exit code %d, %s%s", more, code, stdout, stderr)
			}
		}
		s.refused(begin, "yes", "first")
		if id, err := storage.ReadIdentity(one); err != nil || id != old {
			t.Fatalf("the repair was not confirmed, but the store is that of %s: %v", id, err)
		}
		code, stdout, stderr := typing(t, "second\n", begin...)
		// The last values are only votes, unless server 1 had the time to record their decisions.
		hasVotes := !strings.Contains(stdout, "votes above the list: 0,")
		if code != cli.ExitOK || strings.Contains(stdout, "apply the votes of instances") != hasVotes {
			t.Fatalf("confirmed: exit code %d, %s%s", code, stdout, stderr)
		}
		mustNotVote(t, one, old)

		file := s.naming(1)
		s.startOther(file, s.Address(1), one)
		s.says(numbers(1, 60), "list", file)
		s.says("60\n", "append", file, "61", "--quiet")

		// An old member returns. It finds no member of its own
		// cluster, and the new cluster continues without it.
		back := s.startOther(s.File(), s.Address(2), s.DataDir(2))
		s.until("the old member to be refused", func() bool { return strings.Contains(readFile(t, back.Log), "other_cluster") })
		failsWith(t, cli.ExitFailed, []string{"list", s.naming(2), "--timeout", "1"})
		s.says("61\n", "append", file, "62", "--quiet")
		ok(t, back.Stop())

		// With an empty directory, it can join.
		empty := filepath.Join(t.TempDir(), "empty")
		s.paxos("member", "add", file, s.Address(2))
		s.startOther(file, s.Address(2), empty, "--join")
		s.until("the new member to vote", func() bool {
			code, stdout, _ := call(t, "", "member", "list", file, "--timeout", "5")
			return code == cli.ExitOK && strings.Count(stdout, "yes") == 2
		})
		s.says(numbers(1, 62), "list", s.naming(2))
	})
}

// typing runs a command as if a user at the terminal typed text.
func typing(t *testing.T, text string, args ...string) (code int, stdout, stderr string) {
	t.Helper()
	terminal, keyboard := needs.Terminal(t)
	_, err := keyboard.WriteString(text)
	ensure.NoError(t, err)
	var out, errOut strings.Builder
	code = inProcess(t).run(t.Context(), args, terminal, &out, &errOut)
	return code, out.String(), errOut.String()
}

// refused runs a command with answers that must not count as a confirmation.
func (s serving) refused(args []string, answers ...string) {
	s.t.Helper()
	for _, answer := range append(answers, "", "second cluster", "SECOND") {
		if code, _, stderr := typing(s.t, answer+"\n", args...); code != cli.ExitFailed || !strings.Contains(stderr, "nothing was changed") {
			s.t.Errorf("%q was accepted: exit code %d, %s", answer, code, stderr)
		}
	}
}
