package maelstrom

import (
	"context"
	"flag"
	"io"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"

	"paxos/internal/lab/testutil/ensure"
)

var must = ensure.NoError

// inProcess returns a function that starts nodes in this process, with stores
// below a folder. A kill stops such a node cleanly.
func inProcess(dir string, tune func(*Options)) func(string) (*testNode, error) {
	return func(string) (*testNode, error) {
		in, toIn := io.Pipe()
		fromOut, out := io.Pipe()
		ctx, cancel := context.WithCancel(context.Background())
		o := Options{In: in, Out: out, Log: hclog.NewNullLogger(), DataDir: dir, Timeout: time.Second}
		if tune != nil {
			tune(&o)
		}
		ended := make(chan error, 1)
		go func() {
			err := Run(ctx, o)
			in.Close()
			out.Close()
			ended <- err
		}()
		kill := func() {
			cancel()
			<-ended
		}
		return &testNode{in: toIn, out: fromOut, kill: kill, wait: func() error { return <-ended }}, nil
	}
}

func startCluster(t *testing.T, nodes int, tune func(*Options)) *testCluster {
	t.Helper()
	return started(t, nodes, inProcess(t.TempDir(), tune))
}

func started(t *testing.T, nodes int, start func(string) (*testNode, error)) *testCluster {
	t.Helper()
	c, err := newTestCluster(nodes, *testSeed, start)
	must(t, err)
	t.Cleanup(func() {
		if err := c.stop(); err != nil {
			t.Error(err)
		}
	})
	return c
}

var testSeed = flag.Uint64("maelstrom.seed", 1, "seed of faults and clients")
