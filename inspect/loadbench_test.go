package inspect

import (
	"bufio"
	"context"
	"fmt"
	"os"
	"os/exec"
	"sync/atomic"
	"testing"
	"time"

	"paxos/internal/base/stats"
	"paxos/internal/lab/testutil/ensure"
	"paxos/internal/node"
)

// loopEnv names a directory that a second process of this program verifies repeatedly.
// Each line on its standard input starts or stops the verification, in turn.
const loopEnv = "PAXOS_INSPECT_LOOP"

func TestMain(m *testing.M) {
	if dir := os.Getenv(loopEnv); dir != "" {
		GiveWay()
		verifyInTurns(dir)
		os.Exit(0)
	}
	os.Exit(m.Run())
}

func verifyInTurns(dir string) {
	lines := bufio.NewScanner(os.Stdin)
	for lines.Scan() {
		ctx, cancel := context.WithCancel(context.Background())
		done := make(chan struct{})
		go func() {
			defer close(done)
			for ctx.Err() == nil {
				if err := verifyOnce(ctx, dir); err == nil {
					fmt.Println("verified")
				} else if ctx.Err() == nil {
					fmt.Fprintln(os.Stderr, err)
				}
			}
		}()
		lines.Scan()
		cancel()
		<-done
	}
}

func verifyOnce(ctx context.Context, dir string) error {
	f, err := Open(dir, Options{})
	if err != nil {
		return err
	}
	defer f.Close()
	wrong := error(nil)
	_, err = f.Verify(ctx, func(x Finding) {
		if !x.Note {
			wrong = fmt.Errorf("%v", x)
		}
	})
	if err == nil {
		err = wrong
	}
	return err
}

// BenchmarkALoadedNodeWhileItIsInspected measures how much throughput remains
// during an inspection. A node appends as much as it can, in phases. In every other
// phase, another process verifies the node's directory in a loop. The benchmark
// reports the median ratio of neighboring phases, whose order alternates.
func BenchmarkALoadedNodeWhileItIsInspected(b *testing.B) {
	dir := b.TempDir()
	s := startNode(b, dir, func(o *node.Options) { o.CheckpointBytes = 0 })
	var appended atomic.Int64
	for range 16 {
		loadCounted(b, s, &appended)
	}
	child := ensure.Tied(b, exec.Command(os.Args[0]))
	child.Env = append(os.Environ(), loopEnv+"="+dir)
	verified := new(lineCount)
	child.Stdout, child.Stderr = verified, os.Stderr
	turn, err := child.StdinPipe()
	must(b, err)
	must(b, child.Start())
	phase := func(watched bool) float64 {
		if watched {
			fmt.Fprintln(turn)
			defer fmt.Fprintln(turn)
		}
		time.Sleep(100 * time.Millisecond) // reduces effects of the previous phase; nothing depends on it
		begin, before := time.Now(), appended.Load()
		time.Sleep(time.Second)
		return float64(appended.Load()-before) / time.Since(begin).Seconds()
	}
	phase(false)
	var ratios, rates []float64
	for b.Loop() {
		first := len(ratios)%2 == 0
		x, y := phase(first), phase(!first)
		if !first {
			x, y = y, x
		}
		ratios, rates = append(ratios, x/y), append(rates, y)
	}
	must(b, turn.Close())
	must(b, child.Wait())
	b.ReportMetric(stats.Median(ratios), "ratio")
	b.ReportMetric(stats.Median(rates), "appends/s")
	b.ReportMetric(float64(verified.Load()), "verified")
}

// lineCount counts the lines that a child process prints.
type lineCount struct{ atomic.Int64 }

func (c *lineCount) Write(p []byte) (int, error) {
	for _, x := range p {
		if x == '\n' {
			c.Add(1)
		}
	}
	return len(p), nil
}
