//go:build integration

package main

import (
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"paxos/cmd/paxos/internal/cli"
	"paxos/internal/lab/testutil/needs"
	"paxos/internal/lab/testutil/size"
	"paxos/internal/sys/config"
)

func TestIdleConnectionsDoNotUseUpTheFilesOfTheStore(t *testing.T) {
	needs.LongRun(t)
	t.Parallel()
	dir := t.TempDir()
	file := localFile(t, dir)
	p := programWithin(t, []string{"bash", "-c", `ulimit -n 256; exec "$@"`, "bash"}, dir, os.DevNull, "start-servers", file, "--data-dir", "data", "--reserve", "0")
	p.until("the servers", func() bool { return strings.Contains(p.stderr(), "ready: ") })
	all, err := config.LoadServers(nil, file, 1)
	ok(t, err)
	var lines strings.Builder
	for i := range 1500 / size.Stride(2) { // enough for several log segments and checkpoints, or two at the small size
		fmt.Fprintf(&lines, "\"%d %s\"\n", i, strings.Repeat("x", 15_000))
	}
	writeFile(t, filepath.Join(dir, "values"), lines.String())
	importing := program(t, dir, "import", "values", file)
	p.until("the first values", func() bool {
		code, stdout, _ := call(t, "", "list", file, "--local", "--limit", "1")
		return code == cli.ExitOK && stdout != ""
	})
	for _, s := range all {
		for range 300 {
			c, err := net.DialTimeout("tcp", s.Address(), time.Minute)
			ok(t, err)
			defer c.Close()
			fmt.Fprintf(c, "GET /server_id HTTP/1.1\r\nHost: x\r\n\r\n") // the connection may be closed already
		}
	}
	if code := importing.wait(); code != cli.ExitOK {
		t.Errorf("import: exit code %d: %s", code, importing.stderr())
	}
	for _, s := range all {
		answer, err := http.Get("http://" + s.Address() + "/healthz")
		ok(t, err)
		answer.Body.Close()
		if answer.StatusCode != http.StatusOK {
			t.Errorf("server %s: %s", s.ID, answer.Status)
		}
		if log := readFile(t, filepath.Join(dir, "data", fmt.Sprintf("server-%s.log", s.ID))); strings.Contains(log, "too many open files") {
			t.Errorf("server %s ran out of files: %s", s.ID, log)
		}
		// The socket for inspection must work as well.
		given(t, "", "inspect", "store", filepath.Join(dir, "data", fmt.Sprintf("server-%s", s.ID)))
	}
	p.stopCleanly()
}
