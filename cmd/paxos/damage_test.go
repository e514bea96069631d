//go:build integration

package main

import (
	"fmt"
	"math/rand/v2"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"paxos/cmd/paxos/internal/cli"
	"paxos/internal/folder/datadir"
	"paxos/internal/lab/local/servers"
	"paxos/server/listclient"
	"paxos/wal"
)

// reportsProblem checks that server i is not ready, and that /readyz and paxos status name the problem.
func (s serving) reportsProblem(i int, problem string) {
	s.t.Helper()
	s.until(fmt.Sprintf("server %d to report %q", i, problem), func() bool {
		status, answer := s.get(i, "/readyz")
		if status == http.StatusOK {
			s.t.Fatalf("server %d is ready", i)
		}
		_, stdout, _ := call(s.t, "", "status", s.File())
		return strings.Contains(answer, problem) && strings.Contains(stdout, fmt.Sprintf("Server %d: %s", i, problem))
	})
}

// garbleLastBlock overwrites the last 4 KiB of the records in a store's log, and returns the file.
func garbleLastBlock(t *testing.T, dir string) (file string) {
	t.Helper()
	records := recordsIn(t, dir)
	last := records[len(records)-1]
	file = wal.SegmentPath(filepath.Join(dir, datadir.Log), last.At.Segment)
	f, err := os.OpenFile(file, os.O_RDWR, 0)
	ok(t, err)
	defer f.Close()
	block := make([]byte, 4096)
	_, _ = rand.NewChaCha8([32]byte{}).Read(block) // never fails
	const marker = 32                              // ends the last batch
	_, err = f.WriteAt(block, last.At.Offset+last.Bytes+marker-int64(len(block)))
	ok(t, err)
	return file
}

// Only servers 1 and 3 have the values. Server 3 must not help server 2 to an election without them.
func TestAServerWithAGarbledLastBlockWaitsForTheIntactOneAndRecovers(t *testing.T) {
	t.Parallel()
	s := serveProcesses(t, servers.Options{})
	s.Process(2).Kill()
	s.led()
	s.appendAll(1, 80)
	s.Process(1).Kill()
	s.Process(3).Kill()
	file := garbleLastBlock(t, s.DataDir(3))
	if code, out, _ := inspected(t, "verify", s.DataDir(3)); code != cli.ExitFailed || !strings.Contains(out, "DAMAGED: "+file) {
		t.Errorf("verify: exit code %d, %s", code, out)
	}

	ok(t, s.Start(2))
	ok(t, s.Start(3))
	s.reportsProblem(3, "the log was damaged")
	failsWith(t, cli.ExitFailed, []string{"list", s.File(), "--timeout", "1"})
	if log := s.log(3); !strings.Contains(log, "the log is damaged") || !strings.Contains(log, file) {
		t.Errorf("server 3 has logged:\n%s", log)
	}

	ok(t, s.Start(1))
	s.untilIntegrity(3, "to recover", func(i listclient.Integrity) bool { return !i.Recovering && i.Problem == "" && i.Repairs > 0 })
	s.settled(s.File(), 1, 2, 3)
	s.Process(1).Kill() // server 3 is needed for a majority
	s.appendAll(81, 85)
	s.says(numbers(1, 85), "list", s.File(), "--server", "3")
}

// A single server would refuse the damaged log at its next start.
func TestTheScrubberReplacesADamagedLogBeforeItIsNeeded(t *testing.T) {
	simulate(t, func(t *testing.T) {
		s := serve(t, servers.Options{Count: 1, Args: []string{"--scrub-interval", "10ms"}})
		s.appendAll(1, 80)
		flip(t, s.DataDir(1), recordsIn(t, s.DataDir(1))[9].At) // not in the last block, which a commit writes again
		s.untilIntegrity(1, "to repair its store", func(i listclient.Integrity) bool {
			return i.Repairs > 0 && i.Damaged == 0 && !i.ScrubbedAt.IsZero()
		})
		ok(t, s.Restart(1))
		s.says(numbers(1, 80), "list", s.File())
	})
}

func TestTwoWipedServersLeaveTheSurvivorUnchanged(t *testing.T) {
	simulate(t, func(t *testing.T) {
		s := serve(t, servers.Options{})
		s.Process(2).Kill() // so that server 1 votes for all values, and is bound to a store of server 3
		s.led()
		s.appendAll(1, 3)
		s.has(1, 3)
		ok(t, s.Process(1).Stop())
		s.Process(3).Kill()

		original := filepath.Join(t.TempDir(), "server-3")
		ok(t, os.Rename(s.DataDir(3), original))
		ok(t, os.RemoveAll(s.DataDir(2)))
		ok(t, s.Start(2)) // with --init
		ok(t, s.Start(3))
		s.led()
		s.appendAll(101, 120)
		for i := 2; i <= 3; i++ { // a clean stop writes a checkpoint, which server 1 could install
			ok(t, s.Process(i).Stop())
			ok(t, s.Start(i))
		}
		s.led()

		ok(t, s.Start(1))
		s.reportsProblem(1, "this store knows other stores for member")
		s.untilIntegrity(1, "to ask for an operator", func(i listclient.Integrity) bool { return i.NeedsOperator })
		s.says(numbers(1, 3), "list", s.File(), "--server", "1", "--local")

		// One of the original folders makes a majority again.
		s.Process(2).Kill()
		s.Process(3).Kill()
		ok(t, os.RemoveAll(s.DataDir(3)))
		ok(t, os.Rename(original, s.DataDir(3)))
		ok(t, s.Start(3))
		s.appendAll(4, 5)
		s.says(numbers(1, 5), "list", s.File(), "--server", "1")
		s.untilIntegrity(1, "to have no problem", func(i listclient.Integrity) bool { return i.Problem == "" })
	})
}
