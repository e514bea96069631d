//go:build integration

package maelstrom

import (
	"context"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"

	"paxos/internal/lab/history"
	"paxos/internal/lab/history/judge"
)

// Use these flags for a longer test:
//
//	go test -tags integration ./internal/lab/maelstrom -run NodesThatAreKilled -v -maelstrom.time 60s -maelstrom.seed 7
var testTime = flag.Duration("maelstrom.time", 3*time.Second, "duration of the faults")

// beNode in the environment turns this test binary into a node with its store below that folder.
const beNode = "PAXOS_TEST_BE_NODE"

func TestMain(m *testing.M) {
	if dir := os.Getenv(beNode); dir != "" {
		if err := Run(context.Background(), Options{In: os.Stdin, Out: os.Stdout, Log: hclog.New(nil), DataDir: dir, Timeout: time.Second}); err != nil {
			fmt.Fprintln(os.Stderr, err)
			os.Exit(1)
		}
		return
	}
	os.Exit(m.Run())
}

// ownProcess returns a function that starts nodes as processes, which are killed
// with SIGKILL. They write their logs to NAME.log.
func ownProcess(dir string) func(string) (*testNode, error) {
	return func(name string) (*testNode, error) {
		log, err := os.OpenFile(filepath.Join(dir, name+".log"), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o644)
		if err != nil {
			return nil, err
		}
		defer log.Close()
		cmd := exec.Command(os.Args[0])
		cmd.Stderr, cmd.Env = log, append(os.Environ(), beNode+"="+dir)
		in, err := cmd.StdinPipe()
		if err != nil {
			return nil, err
		}
		out, err := cmd.StdoutPipe()
		if err != nil {
			return nil, err
		}
		kill := func() {
			_ = cmd.Process.Kill()
			_ = cmd.Wait()
		}
		return &testNode{in: in, out: out, kill: kill, wait: cmd.Wait}, cmd.Start()
	}
}

// plague injects one fault after another until ctx ends, heals each, and returns
// the number of faults by kind. The names are those of `paxos torture`.
func (c *testCluster) plague(ctx context.Context) (counts map[string]int, err error) {
	rng := rand.New(rand.NewPCG(*testSeed, 7))
	pause := func() {
		select {
		case <-time.After(200*time.Millisecond + time.Duration(rng.Int64N(int64(400*time.Millisecond)))):
		case <-ctx.Done():
		}
	}
	counts = make(map[string]int)
	for pause(); ctx.Err() == nil; pause() {
		names := append([]string{}, c.names...)
		rng.Shuffle(len(names), func(i, j int) { names[i], names[j] = names[j], names[i] })
		fault := []string{"partition-random-halves", "partition-isolated", "partition-one-way", "kill"}[rng.IntN(4)]
		counts[fault]++
		switch half := len(names) / 2; fault {
		case "partition-random-halves":
			c.net.part(names[:half], names[half:])
			c.net.part(names[half:], names[:half])
		case "partition-isolated":
			c.net.part(names[:1], names[1:])
			c.net.part(names[1:], names[:1])
		case "partition-one-way":
			c.net.part(names[:1], names[1:])
		case "kill":
			c.kill(names[0])
		}
		pause()
		c.net.heal()
		if fault == "kill" {
			if err := c.restart(names[0]); err != nil {
				return counts, err
			}
		}
	}
	return counts, nil
}

// survives runs clients while plague injects faults, then reads all keys and checks the history.
func survives(t *testing.T, c *testCluster, transactions bool) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), *testTime)
	defer cancel()
	c.net.setFaults(testFaults{loss: 0.03, delay: 3 * time.Millisecond})
	l, model, one := newTestLoad(*testSeed), judge.Register, (*testWorker).register
	if transactions {
		model, one = judge.Append, (*testWorker).transaction
	}
	ended := make(chan error, 1)
	go func() {
		counts, err := c.plague(ctx)
		if t.Logf("faults: %v; network: %v", counts, c.net); len(counts) == 0 && err == nil {
			err = fmt.Errorf("there were no faults")
		}
		ended <- err
	}()
	l.run(ctx, c, one)
	must(t, <-ended)
	c.net.setFaults(testFaults{})
	l.readAll(t, c, transactions)
	v := l.check(t, model)
	t.Log(v.Counts)
	if v.Valid != judge.Valid || v.Counts.OK == 0 {
		t.Errorf("%v: %s\n%s", v.Valid, v.Explanation, v.Witness.Table())
	}
}

// Registers must be linearizable and transactions strictly serializable, whatever breaks. The nodes
// are killed with SIGKILL.
func TestNodesThatAreKilledLoseNothing(t *testing.T) {
	for model, nodes := range map[string]int{judge.Register: 3, judge.Append: 5} {
		t.Run(model, func(t *testing.T) {
			t.Parallel()
			dir := t.TempDir()
			t.Cleanup(func() { checkLogs(t, dir) }) // after the nodes have ended, and also after t.Fatal
			survives(t, started(t, nodes, ownProcess(dir)), model == judge.Append)
		})
	}
}

// checkLogs fails for a log that reports a bug, and prints all logs if the test has failed.
func checkLogs(t *testing.T, dir string) {
	logs, err := filepath.Glob(filepath.Join(dir, "*.log"))
	must(t, err)
	for _, name := range logs {
		log, err := os.ReadFile(name)
		if err != nil || t.Failed() || strings.Contains(string(log), "panic") || strings.Contains(string(log), "DATA RACE") {
			t.Errorf("%s: %v\n%s", filepath.Base(name), err, log)
		}
	}
}

// A node that answers reads from its local state must be detected, as it
// receives the other nodes' acknowledged writes later.
func TestStaleReadsAreFound(t *testing.T) {
	for name, one := range map[string]func(*testWorker){judge.Register: (*testWorker).register, judge.Append: (*testWorker).transaction} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			const operations = 600
			c := startCluster(t, 3, func(o *Options) { o.StaleReads = true })
			c.net.setFaults(testFaults{delay: 20 * time.Millisecond})
			ctx, cancel := context.WithTimeout(t.Context(), finalPatience)
			defer cancel()
			l := newTestLoad(0)
			l.run(ctx, c, func(w *testWorker) {
				one(w)
				if l.recorder.Counts()[history.OK] >= operations {
					cancel()
				}
			})
			if v := l.check(t, name); v.Valid != judge.Invalid {
				t.Errorf("stale reads were not detected in %+v", l.recorder.Counts())
			}
		})
	}
}
