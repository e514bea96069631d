package main

import (
	"context"
	"io"
	"path/filepath"
	"testing"

	"paxos/cmd/paxos/internal/cli"
)

// runWithStalledStderr starts a command whose writes to stderr block, and returns a channel for its exit code.
func runWithStalledStderr(ctx context.Context, t *testing.T, args ...string) <-chan int {
	reader, stderr := io.Pipe()
	t.Cleanup(func() { reader.Close() })
	code := make(chan int, 1)
	go func() { code <- inProcess(t).run(ctx, args, nil, io.Discard, stderr) }()
	return code
}

func TestAServerWhoseStderrStallsServesAndStops(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), "servers")
	address := freeAddress(t)
	writeFile(t, file, address)
	ctx, stop := context.WithCancel(t.Context())
	ended := runWithStalledStderr(ctx, t, "server", "--cluster", file, "--node", address, "--init", "--reserve", "0")
	waitOutput(t, "an append", func() bool {
		code, _, _ := call(t, "", "append", file, "1")
		return code == cli.ExitOK
	})
	if code, _, stderr := call(t, "", "leader", "transfer", file, "--to", "1"); code != cli.ExitOK {
		t.Errorf("an administrative request failed: %s", stderr)
	}
	stop()
	if code := <-ended; code != cli.ExitOK {
		t.Errorf("exit code %d", code)
	}
}

func TestAProcessWhoseStderrStallsExitsAfterAFailure(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), "servers")
	address := freeAddress(t)
	writeFile(t, file, address)
	server := runWithStalledStderr(t.Context(), t, "server", "--cluster", file, "--node", address)
	role := runWithStalledStderr(t.Context(), t, "acceptor", "--id", "1", "--config", file+".missing")
	if code := <-server; code != cli.ExitRefused {
		t.Errorf("a server without a store: exit code %d", code)
	}
	if code := <-role; code != cli.ExitUsage {
		t.Errorf("an acceptor without its config file: exit code %d", code)
	}
}
