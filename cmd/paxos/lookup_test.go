//go:build integration

package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"paxos/cmd/paxos/internal/cli"
	"paxos/internal/lab/local/servers"
	"paxos/internal/lab/testutil/needs"
)

// silentNameServer reads no query. It creates the file "listening".
const silentNameServer = `
import socket, time
s = socket.socket(type=socket.SOCK_DGRAM)
s.bind(("127.0.0.1", 53))
open("listening", "w").close()
time.sleep(600)`

func TestServersAndCommandsWorkWithASilentNameServer(t *testing.T) {
	needs.LongRun(t)
	needs.SkipIf(t, servers.NetworkPossible())
	needs.Programs(t, "unshare", "mount", "python3")
	t.Parallel()
	network, err := servers.NewNetwork(1)
	ok(t, err)
	t.Cleanup(network.Close)
	dir := t.TempDir()
	// The file hosts stands for the second name server: it is asked after 5 s.
	writeFile(t, filepath.Join(dir, "etc/nsswitch.conf"), "hosts: dns files\n")
	writeFile(t, filepath.Join(dir, "etc/resolv.conf"), "nameserver 127.0.0.1\nsearch .\noptions timeout:5 attempts:1\n")
	writeFile(t, filepath.Join(dir, "etc/hosts"), "127.0.0.1 list.test\n")
	writeFile(t, filepath.Join(dir, "servers"), "list.test:5001\nlist.test:5002\n")
	silent := commandTo(t, dir, os.DevNull, append(network.Within(1), "python3", "-c", silentNameServer)...)
	silent.until("the name server", func() bool { _, err := os.Stat(filepath.Join(dir, "listening")); return err == nil })
	within := append(network.Within(1), "unshare", "--mount", "sh", "-c", `mount --bind etc /etc && exec "$@"`, "sh")
	start := func(line string) *programProcess {
		return programWithin(t, within, dir, os.DevNull, strings.Fields(line)...)
	}
	succeed := func(commands ...*programProcess) {
		for _, p := range commands {
			if p.wait() != cli.ExitOK {
				t.Fatal(p.check())
			}
		}
	}

	for _, port := range []string{"5001", "5002"} { // each must detect its line
		start("server --cluster servers --init-all --insecure --listen :" + port + " --data-dir " + port)
	}
	succeed(start("append servers --string x --timeout 60"))
	succeed(start("backup 127.0.0.1:5001 list.backup"))
	restore := start("restore list.backup restored --new-cluster --node list.test:5001 --yes")
	succeed(start("status servers"), start("health list.test:5001"))
	restore.wait()
	contains(t, restore.stderr(), "another process listens")
}
