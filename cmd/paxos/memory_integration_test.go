// The race detector multiplies the memory of a process.

//go:build integration && !race

package main

import (
	"bufio"
	"bytes"
	"context"
	"crypto/rand"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"strings"
	"sync"
	"testing"

	"paxos/cmd/paxos/internal/cli"
	"paxos/cmd/paxos/internal/lab"
	"paxos/internal/lab/local/cluster"
	"paxos/internal/lab/local/process"
	"paxos/internal/lab/local/servers"
	"paxos/internal/lab/testutil/needs"
	"paxos/protocol"
	"paxos/server/value"
)

// The long runs pass ten times the memory limit through a cluster. A member is killed after
// the first tenth, so it must copy nine times its limit from the others when it returns.
const (
	runLimit      = 224 << 20 // a catch-up with 32 processors takes about 190 MiB
	runValueBytes = 2 << 10
	runKillAt     = runLimit / runValueBytes
	runValues     = 10 * runKillAt
	runBuffer     = 64 << 10 // of a pipe
)

// runText is random, because a list that compresses well would fit into the limit. It is far longer than the compressor's window.
var runText = sync.OnceValue(func() string {
	random := make([]byte, 3<<20)
	rand.Read(random)
	return base64.StdEncoding.EncodeToString(random)
})

// runValue returns the text of the value at an index. The odd step gives each index another part of runText.
func runValue(index int) string {
	const step = runValueBytes + 1
	from := int64(index) * step % int64(len(runText())-runValueBytes)
	return runText()[from:][:runValueBytes]
}

func needLimitedRun(t *testing.T) {
	needs.LongRun(t)
	needs.Linux(t, "other systems do not enforce RLIMIT_DATA")
}

// checkRunLimits checks that the running processes have the limit.
func checkRunLimits(t *testing.T, s *process.Set) {
	t.Helper()
	for _, p := range s.Living() {
		limits := strings.Fields(readFile(t, fmt.Sprintf("/proc/%d/limits", p.Pid())))
		contains(t, strings.Join(limits, " "), fmt.Sprintf("Max data size %d %d", runLimit, runLimit))
	}
}

func TestTenTimesTheMemoryLimitPassesThroughTheServers(t *testing.T) {
	needLimitedRun(t)
	s := serveProcesses(t, servers.Options{MemoryLimit: runLimit})
	c := s.largeClient()
	victim := s.Leader(s.ctx)
	batch := make([]value.Value, 1024)
	for next := 0; next < runValues; next += len(batch) {
		if next == runKillAt {
			s.Process(victim).Kill()
		}
		for i := range batch {
			batch[i] = value.String(runValue(next + i))
		}
		_, err := c.AppendAll(s.ctx, batch)
		ok(t, errors.Join(s.Check(), err))
	}

	ok(t, s.Start(victim))
	own := c.Local(s.Address(victim))
	s.until("the catch-up", func() bool {
		length, _, err := own.Length(s.ctx)
		return err == nil && length == runValues
	})
	checkRunLimits(t, s.Set)
	ok(t, errors.Join(s.Check(), s.Stop()))
	checkRunStore(t, s.DataDir(victim))
}

func TestTenTimesTheMemoryLimitPassesThroughTheRoles(t *testing.T) {
	needLimitedRun(t)
	ctx, cancel := context.WithTimeout(t.Context(), testTimeout)
	defer cancel()
	c, err := cluster.New(cluster.Options{Dir: t.TempDir(), MemoryLimit: runLimit, NoOutput: true, NoReserve: true})
	ok(t, err)
	defer c.Close()
	r := roleCluster{c, t, ctx}
	ok(t, r.StartAll(1, 1))
	ok(t, r.WaitStarted(ctx))
	acceptor := r.Process(protocol.RoleAcceptor, 3)
	learner := r.Process(protocol.RoleLearner, 1)
	r.submitRun(0, runKillAt)
	process.KillTogether(acceptor, learner)()
	r.submitRun(runKillAt, runValues)

	_, err = r.Restart(acceptor)
	ok(t, err)
	checkRunLines(t, func(out *os.File) error {
		spec := r.Spec(protocol.RoleLearner, 1, "--follow=false")
		spec.Output = fmt.Sprintf("/dev/fd/%d", out.Fd())
		spec.Task = true
		p, err := r.Set.Start(spec)
		if err != nil {
			return err
		}
		return errors.Join(r.Wait(ctx, "the learner's output", func() (bool, error) { return p.Ended(), nil }), r.Check())
	})
	waitOutput(t, "the acceptor's catch-up", func() bool {
		_, stdout, _ := call(t, "", "status", "--config", r.ConfigPath(), "--json")
		var status struct{ Acceptors [3]struct{ Applied uint64 } }
		if json.Unmarshal([]byte(stdout), &status) != nil {
			return false
		}
		return status.Acceptors[0].Applied > 0 && status.Acceptors[2] == status.Acceptors[0]
	}, r.Check)
	checkRunLimits(t, r.Set)
	ok(t, errors.Join(r.Check(), r.Stop()))
	checkRunStore(t, acceptor.Store)
}

// submitRun passes the values with indexes in [from, to) to a client, which has the memory limit too.
func (r roleCluster) submitRun(from, to int) {
	r.t.Helper()
	client, err := r.Start(protocol.RoleClient, 1)
	ok(r.t, err)
	go func() {
		defer client.Stdin.Close()
		lines := bufio.NewWriterSize(client.Stdin, runBuffer)
		for i := from; i < to; i++ {
			fmt.Fprintln(lines, runValue(i))
		}
		lines.Flush() // a failure shows as a missing value
	}()
	ok(r.t, r.Wait(r.ctx, "the client to end", func() (bool, error) { return client.Ended(), nil }))
	ok(r.t, r.Check())
}

// checkRunStore checks that a store has exactly the values of a run.
func checkRunStore(t *testing.T, dir string) {
	t.Helper()
	checkRunLines(t, func(out *os.File) error {
		var stderr strings.Builder
		if code := inProcess(t).run(t.Context(), []string{"export", dir}, nil, out, &stderr); code != cli.ExitOK {
			return fmt.Errorf("export: exit code %d: %s", code, &stderr)
		}
		return nil
	})
}

// checkRunLines checks that write prints exactly the values of a run. A pipe keeps them off the disk.
func checkRunLines(t *testing.T, write func(out *os.File) error) {
	t.Helper()
	in, out, err := os.Pipe()
	ok(t, err)
	defer in.Close()
	written := make(chan error, 1)
	go func() { written <- errors.Join(write(out), out.Close()) }()
	lines := bufio.NewScanner(bufio.NewReaderSize(in, runBuffer))
	count := 0
	for ; lines.Scan(); count++ {
		if string(bytes.Trim(lines.Bytes(), `"`)) != runValue(count) { // a list server's value is JSON
			t.Fatalf("line %d is %.20q", count, lines.Text())
		}
	}
	if err := errors.Join(lines.Err(), <-written); err != nil || count != runValues {
		t.Fatalf("%d lines, want %d; error %v", count, runValues, err)
	}
}

func TestAProcessThatReachesTheMemoryLimitEndsTheRunWithTheRemedy(t *testing.T) {
	needLimitedRun(t)
	t.Parallel()
	for _, only := range lab.GrowthClusters {
		// The limit lets the processes start, but it is too low for this load.
		code, _, stderr := call(t, "", "bench", "growth", "--only", only, "--memory-limit", "96MiB", "--size", "16000",
			"--commands", "20000", "--every", "20000", "--turns", "0", "--sessions", "0", "--data-dir", t.TempDir())
		if code != cli.ExitFailed || strings.Count(stderr, "\n") != 1 || !strings.Contains(stderr, "out of memory at the limit of 96.0 MiB; raise --memory-limit") {
			t.Errorf("%s: exit code %d: %s", only, code, stderr)
		}
	}
}
