//go:build integration

package main

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"paxos/internal/lab/local/servers"
	"paxos/internal/lab/testutil/needs"
	"paxos/protocol"
)

// startSyslogNG ships a file to the servers, with the configuration in the manual.
func (s serving) startSyslogNG(file string) *programProcess {
	_, config, _ := strings.Cut(readFile(s.t, "../../docs/servers/shippers.md"), "```text\n")
	config, _, _ = strings.Cut(config, "```")
	for shown, actual := range map[string]string{
		"/var/log/app.log": file,
		"127.0.0.1:5000/":  s.Address(1) + "/",
		"127.0.0.1:5001/":  s.Address(2) + "/",
		"127.0.0.1:5002/":  s.Address(3) + "/",
	} {
		if !strings.Contains(config, shown) {
			s.t.Fatalf("the manual's configuration lacks %s", shown)
		}
		config = strings.ReplaceAll(config, shown, actual)
	}
	dir := s.t.TempDir()
	ok(s.t, os.WriteFile(dir+"/config", []byte("@version: current\n"+config), 0o600))
	// The paths are relative, because it refuses an argument with an accent.
	return commandTo(s.t, dir, os.DevNull, "env", "no_proxy=*", "syslog-ng", "--foreground", "--stderr", "--no-caps",
		"--cfgfile", "./config", "--persist-file", "./persist", "--pidfile", "./pid", "--control", "control")
}

func TestSyslogNGLosesNoLineWhileLeadersAreKilled(t *testing.T) {
	needs.LongRun(t)
	needs.Programs(t, "syslog-ng")
	const linesPerWrite = 10_000
	s := serveProcesses(t, servers.Options{})
	log, err := os.Create(filepath.Join(t.TempDir(), "app.log"))
	ok(t, err)
	defer log.Close()
	// Unchanged, each of these lines would make the servers refuse its batch.
	_, err = log.WriteString("caf\xe9\n" + strings.Repeat("\x01", protocol.MaxPayload) + "\n")
	ok(t, err)
	shipper := s.startSyslogNG(log.Name())

	var read, shipped, copies, longLine int
	awaitLine := func(server, line int) {
		shipper.until(fmt.Sprint("line ", line), func() bool {
			var page struct{ Values []struct{ Message string } }
			_, answer := s.get(server, fmt.Sprintf("/v1/list?from=%d&limit=5000", read))
			_ = json.Unmarshal([]byte(answer), &page) // a read that fails has no values, and is repeated
			for _, v := range page.Values {
				var n int
				switch _, err := fmt.Sscan(v.Message, &n); {
				case err != nil:
					longLine += strings.Count(v.Message, "\x01")
				case n <= shipped:
					copies++
				case n == shipped+1:
					shipped++
				default:
					t.Fatalf("line %d follows line %d\n%s", n, shipped, shipper.stderr())
				}
			}
			read += len(page.Values)
			return shipped >= line
		})
	}
	written := 0
	write := func() {
		_, err := log.WriteString(numbers(written+1, written+linesPerWrite))
		ok(t, err)
		written += linesPerWrite
	}
	// Each server dies as the leader and stays dead for some lines, so one of them is the server that syslog-ng uses.
	for leader := 1; leader <= s.Count(); leader++ {
		s.until("the transfer", func() bool {
			call(t, "", "leader", "transfer", s.File(), "--to", fmt.Sprint(leader))
			return s.Leader(s.ctx) == leader
		})
		write()
		awaitLine(leader, written-linesPerWrite+1)
		s.Process(leader).Kill()
		write()
		awaitLine(leader%s.Count()+1, written)
		ok(t, s.Start(leader))
	}
	if longLine < protocol.MaxPayload {
		t.Errorf("the list has only %d bytes of the long line", longLine)
	}
	failed := strings.Count(shipper.stderr(), "error sending HTTP request") + strings.Count(shipper.stderr(), "Server returned with a 5XX")
	if failed == 0 {
		t.Errorf("no request has failed, so none was repeated\n%s", shipper.stderr())
	}
	t.Logf("%d lines, %d copies, %d failed requests", shipped, copies, failed)
}
