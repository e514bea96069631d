package main

import (
	"os"
	"path/filepath"
	"testing"

	"paxos/cmd/paxos/internal/cli"
)

const testConfig = `
clients   239.255.7.1 5000
proposers 239.255.7.1 6000
acceptors 239.255.7.1 7000
learners  239.255.7.1 8000
`

func writeFile(t *testing.T, path, text string) {
	t.Helper()
	ok(t, os.MkdirAll(filepath.Dir(path), 0o755))
	ok(t, os.WriteFile(path, []byte(text), 0o644))
}

// Unnamed clusters would have the same identity, whatever their addresses are.
func TestWithoutMulticastAClusterNeedsAName(t *testing.T) {
	path := filepath.Join(t.TempDir(), "c.conf")
	writeFile(t, path, "proposers 127.0.0.1:6001\nacceptors 127.0.0.1:7001 127.0.0.1:7002 127.0.0.1:7003\n")
	failsWith(t, cli.ExitUsage, []string{"acceptor", "--id", "1", "--config", path}, path+": ", "a cluster needs a name")
}
