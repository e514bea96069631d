package main

import (
	"net"
	"testing"

	"paxos/cmd/paxos/internal/cli"
)

func TestAPortInUseNamesTheUserOfItsProcess(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	ok(t, err)
	defer l.Close()
	cluster := t.TempDir() + "/servers"
	writeFile(t, cluster, l.Addr().String()+"\n")
	failsWith(t, cli.ExitFailed, []string{"server", "--cluster", cluster, "--node", l.Addr().String(), "--init", "--data-dir", t.TempDir()}, "address already in use", "a process of user ")
}
