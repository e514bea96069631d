package engine

import (
	"bufio"
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"paxos/internal/lab/testutil/ensure"
)

// childVariable makes the test program run the cluster that the
// test kills. Its arguments are a directory and the peers' addresses.
const childVariable = "PAXOS_ENGINE_TEST_CHILD"

func TestMain(m *testing.M) {
	if os.Getenv(childVariable) != "" {
		fmt.Println(child(os.Args[1], os.Args[2:]))
		os.Exit(1) // the parent must kill it first
	}
	os.Exit(m.Run())
}

// childCallers is the number of concurrent callers. Each has one command in flight.
const childCallers = 8

// child runs a cluster. It prints how many commands its machine
// begins with, and then a line for each acknowledged command.
func child(dir string, peers []string) error {
	ctx := context.Background()
	var nodes []*Engine
	machine := &registers{}
	for i, self := range peers {
		if i > 0 {
			machine = &registers{}
		}
		e, err := Start(ctx, Options{
			Dir: filepath.Join(dir, fmt.Sprint(i+1)), Self: self, Peers: peers, Init: true, Machine: machine,
			SnapshotBytes: 32 << 10, CheckpointBytes: 64 << 10,
		})
		if err != nil {
			return err
		}
		nodes = append(nodes, e)
	}
	var have uint64
	if err := nodes[len(nodes)-1].Query(ctx, func() { have = machine.Count }); err != nil {
		return err
	}
	fmt.Println("have", have)
	failed := make(chan error)
	for caller := range childCallers {
		go func() {
			for command := make([]byte, 1024); ; command[1]++ {
				command[0] = byte(caller)
				if _, err := nodes[caller%len(nodes)].Propose(ctx, command); err != nil {
					failed <- err
					return
				}
				fmt.Println("done")
			}
		}()
	}
	return <-failed
}

func TestAKilledClusterHasWhatItAcknowledgedAndEachCommandOnce(t *testing.T) {
	t.Parallel()
	args := append([]string{t.TempDir()}, realAddresses(t, 3)...)
	rng := rand.New(rand.NewPCG(1, 2))
	least, most := uint64(0), uint64(0)
	for round := range 5 {
		have, acked := runChild(t, args, 50+rng.IntN(1000))
		if have < least || have > most {
			t.Fatalf("round %d: %d commands applied, want %d (acknowledged) to %d (proposed)", round, have, least, most)
		}
		least, most = have+acked, have+acked+childCallers
	}
}

// runChild kills a child after enough acknowledged commands. It returns
// how many commands the child began with, and how many it acknowledged.
func runChild(t *testing.T, args []string, enough int) (have, acked uint64) {
	t.Helper()
	cmd := ensure.Tied(t, exec.CommandContext(patient(t), os.Args[0], args...))
	cmd.Env = append(os.Environ(), childVariable+"=1")
	cmd.Stderr = os.Stderr
	out, err := cmd.StdoutPipe()
	must(t, err)
	must(t, cmd.Start())
	lines := bufio.NewScanner(out)
	for lines.Scan() {
		switch line := lines.Text(); {
		case line == "done":
			if acked++; acked == uint64(enough) {
				_ = cmd.Process.Kill()
			}
		case strings.HasPrefix(line, "have "):
			if _, err := fmt.Sscan(line[5:], &have); err != nil {
				t.Fatal(err)
			}
		default:
			t.Fatalf("unexpected output of the child: %q", line)
		}
	}
	_ = cmd.Wait() // it was killed
	if acked < uint64(enough) {
		t.Fatalf("child exited after %d commands, before it was killed", acked)
	}
	return have, acked
}
