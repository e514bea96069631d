//go:build integration

package main

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"paxos/cmd/paxos/internal/cli"
	"paxos/internal/core/control"
	"paxos/internal/folder/datadir"
	"paxos/internal/lab/local/servers"
	"paxos/internal/lab/testutil/needs"
	"paxos/protocol"
)

// startWith starts a server that has stopped with another program.
func (s serving) startWith(server int, binary string) {
	s.t.Helper()
	spec := s.Spec(server)
	spec.Binary = binary
	_, err := s.Set.Start(spec)
	ok(s.t, err)
}

// appendLines appends the numbers from first to last, one request each, which every release takes.
func (s serving) appendLines(first, last int) {
	s.t.Helper()
	for line := range strings.Lines(numbers(first, last)) {
		s.paxos("append", s.File(), strings.TrimSpace(line), "--timeout", "60")
	}
}

func (s serving) awaitList(server int, want string) {
	s.t.Helper()
	s.until("the server to be ready", func() bool { return s.Ready(s.ctx, server) })
	if got := given(s.t, "", "export", s.Address(server), "--timeout", "60"); got != want {
		s.t.Errorf("server %d has %q, want %q", server, got, want)
	}
}

func hasRemedy(t *testing.T, log string) bool {
	return strings.Contains(readFile(t, log), control.VersionRemedy)
}

func TestAServerOfRelease03IsRefusedUntilItIsUpgraded(t *testing.T) {
	needs.LongRun(t)
	t.Parallel()
	release := buildRelease(t, release03)
	s := serveProcesses(t, servers.Options{Binary: release})
	s.appendLines(1, 3)
	for i := 1; i <= 2; i++ {
		ok(t, s.Process(i).Stop())
		s.startWith(i, thisProgram)
		s.until("the remedy", func() bool { return hasRemedy(t, s.LogPath(i)) })
	}
	ok(t, s.Process(3).Stop())
	s.startWith(3, release) // it logs only the first error of an outage
	s.until("the remedy at the refused server", func() bool { return hasRemedy(t, s.LogPath(3)) })
	s.awaitList(1, numbers(1, 3))
	s.paxos("append", s.Address(1), "4", "--timeout", "60")
	_, status, _ := call(t, "", "status", s.File())
	contains(t, status, "Healthy voters: 2 of 3")
	contains(t, status, "Server 3 runs release 0.3 or earlier")

	ok(t, s.Process(2).Stop())
	if code, _, _ := call(t, "", "append", s.Address(1), "--string", "x", "--if-length", "0", "--timeout", "2"); code != cli.ExitFailed {
		t.Errorf("with the vote of release 0.3, a request ends with %d", code)
	}
	ok(t, s.Process(3).Stop())
	s.startWith(3, thisProgram)
	s.awaitList(3, numbers(1, 4))
}

func TestRolesOfRelease03AreRefusedUntilTheyAreUpgraded(t *testing.T) {
	needs.LongRun(t)
	t.Parallel()
	release := buildRelease(t, release03)
	r := prepared(t, "")
	startOld := func(role protocol.Role, id int) {
		t.Helper()
		spec := r.Spec(role, id)
		spec.Binary = release
		_, err := r.Set.Start(spec)
		ok(t, err)
	}
	awaitRefusal := func(of string) {
		t.Helper()
		for _, id := range []int{1, 2} {
			log := r.LogPath(protocol.RoleAcceptor, id)
			waitOutput(t, "the refusal", func() bool { return hasRemedy(t, log) && strings.Contains(readFile(t, log), `"role":"`+of+`"`) }, r.Check)
		}
	}
	for id := 1; id <= 2; id++ {
		r.start(protocol.RoleAcceptor, id)
	}
	r.start(protocol.RoleProposer, 1)
	r.submit(numbers(1, 5))

	startOld(protocol.RoleAcceptor, 3)
	awaitRefusal("acceptor")
	ok(t, r.Process(protocol.RoleAcceptor, 3).Stop())
	r.submit(numbers(6, 8))
	startOld(protocol.RoleAcceptor, 3)
	ok(t, r.Process(protocol.RoleAcceptor, 2).Stop())
	r.submit(numbers(9, 10)) // its votes count
	time.Sleep(time.Second)  // it would have caught up by then
	ok(t, r.Process(protocol.RoleAcceptor, 3).Stop())
	if _, got, _ := call(t, "", "export", r.DataDir(protocol.RoleAcceptor, 3)); strings.Contains(got, "6\n") {
		t.Errorf("the refused acceptor has fetched values that it had missed: %q", got)
	}
	r.start(protocol.RoleAcceptor, 3)
	waitOutput(t, "the upgraded acceptor to catch up", func() bool {
		_, got, _ := call(t, "", "export", r.DataDir(protocol.RoleAcceptor, 3))
		return got == numbers(1, 10)
	}, r.Check)

	r.start(protocol.RoleAcceptor, 2)
	ok(t, r.Process(protocol.RoleProposer, 1).Stop())
	startOld(protocol.RoleProposer, 2)
	awaitRefusal("proposer")
	ok(t, r.Process(protocol.RoleProposer, 2).Stop())
	r.start(protocol.RoleProposer, 2)
	r.submit(numbers(11, 11))
}

// savedVersions returns the versions that the file features of a store remembers.
func savedVersions(dir string) []control.Version {
	saved, err := os.ReadFile(filepath.Join(dir, datadir.Features))
	if err != nil { // it is written in the background
		return nil
	}
	var all []control.Version
	for _, r := range control.DecodeReports(saved[8 : len(saved)-4]) { // between the store's id and the checksum
		all = append(all, r.Runs)
	}
	slices.Sort(all)
	return all
}

func TestAClusterOfARefusedReleaseStartsAfterAllMembersHaveStopped(t *testing.T) {
	needs.LongRun(t)
	t.Parallel()
	for name, c := range map[string]struct{ founded, upgraded string }{
		"0.1":                      {founded: release01},
		"0.2":                      {founded: release02},
		"0.3 with a 0.2 beside it": {founded: release02, upgraded: release03},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := serveProcesses(t, servers.Options{Binary: buildRelease(t, c.founded), Args: []string{"--checkpoint-bytes", "4096"}})
			s.appendLines(1, 20)
			if c.upgraded != "" {
				release := buildRelease(t, c.upgraded)
				for i := 1; i <= 2; i++ {
					ok(t, s.Process(i).Stop())
					s.startWith(i, release)
				}
				for i := 1; i <= 2; i++ {
					s.until("the versions to be saved", func() bool { return slices.Equal(savedVersions(s.DataDir(i)), []control.Version{1, 2, 2}) })
				}
			}
			for i := 1; i <= 3; i++ {
				ok(t, s.Process(i).Stop())
			}

			s.startWith(1, thisProgram)
			s.startWith(2, thisProgram)
			s.awaitList(1, numbers(1, 20))
			s.appendLines(21, 25)
			s.startWith(3, thisProgram)
			s.awaitList(3, numbers(1, 25))
			s.paxos("trim", s.File(), "--before", "10", "--yes", "--timeout", "60")
			for i := 1; i <= 3; i++ {
				s.awaitList(i, numbers(11, 25))
				if hasRemedy(t, s.LogPath(i)) {
					t.Errorf("server %d has refused a member", i)
				}
			}
		})
	}
}
