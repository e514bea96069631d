package main

import (
	"net"
	"net/http"
	"path/filepath"
	"testing"

	"paxos/internal/lab/local/servers"
)

// A proxy does not repeat a POST, so a server that has accepted one must not refuse it because it is starting.
func TestAnAppendWaitsForAServerThatDetectsItsLine(t *testing.T) {
	t.Parallel()
	s := serveProcesses(t, servers.Options{Count: 1})
	ok(t, s.Process(1).Stop())
	silent, err := net.Listen("tcp", "127.0.0.1:0") // a line that prolongs the detection
	ok(t, err)
	defer silent.Close()
	file := filepath.Join(t.TempDir(), "servers")
	writeFile(t, file, s.Address(1)+"\n"+silent.Addr().String()+"\n")
	p := program(t, t.TempDir(), "server", "--cluster", file, "--data-dir", s.DataDir(1))
	p.until("its port", func() bool { status, _ := s.get(1, "/server_id"); return status == http.StatusOK })
	if status, answer := s.post(1, "/v1/list?timeout=60s", `{"value": 7}`); status != http.StatusOK {
		t.Errorf("%d: %s", status, answer)
	}
	p.stopCleanly()
}
