package main

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"paxos/cmd/paxos/internal/cli"
)

// localFile creates a cluster file with free ports of this host.
func localFile(t *testing.T, dir string) string {
	t.Helper()
	addresses := freeAddresses(t, 3)
	file := filepath.Join(dir, "servers")
	writeFile(t, file, "# three\n"+strings.Join(addresses, "\n")+"\n")
	return file
}

// startServers runs start-servers until it reports that it is ready.
func startServers(t *testing.T, dir string, args ...string) *programProcess {
	t.Helper()
	p := program(t, dir, append([]string{"start-servers"}, args...)...)
	p.until("start-servers to be ready", func() bool { return strings.Contains(p.stderr(), "ready: ") })
	return p
}

// children returns the process IDs that start-servers has printed.
func (p *programProcess) children() (pids []int) {
	for _, m := range regexp.MustCompile(`server \d: .*, process (\d+)`).FindAllStringSubmatch(p.stderr(), -1) {
		pid, _ := strconv.Atoi(m[1])
		pids = append(pids, pid)
	}
	return pids
}

func TestAllServersStartWithAnEmptyListAndStopTogether(t *testing.T) {
	dir := t.TempDir()
	file := localFile(t, dir)
	for range 2 {
		p := startServers(t, dir, file)
		prints(t, []string{"append", file, "1"}, "[1]\n")
		p.stopCleanly()
		if len(p.children()) != 3 {
			t.Errorf("it did not print three processes: %s", p.stderr())
		}
		for _, pid := range p.children() {
			if err := syscall.Kill(pid, 0); err == nil {
				t.Errorf("process %d still runs", pid)
			}
		}
		folder := regexp.MustCompile(`stores and logs are in (.*)`).FindStringSubmatch(p.stderr())
		if _, err := os.Stat(filepath.Join(folder[1], "server-3", "identity")); err != nil || filepath.Dir(folder[1]) != dir {
			t.Errorf("the temporary folder is not kept, or not where it should be: %v", err)
		}
		for i := 1; i <= 3; i++ {
			if log := readFile(t, filepath.Join(folder[1], fmt.Sprintf("server-%d.log", i))); !strings.Contains(log, ": stopped: ") {
				t.Errorf("server %d was not shut down cleanly: %s", i, log)
			}
		}
	}
}

func TestWithADataFolderTheListContinues(t *testing.T) {
	dir := t.TempDir()
	file := localFile(t, dir)
	for n, want := range []string{"[0]\n", "[0, 1]\n"} {
		p := startServers(t, dir, file, "--data-dir", "data")
		prints(t, []string{"append", file, fmt.Sprint(n)}, want)
		p.stopCleanly()
	}
}

func TestAServerThatEndsByItselfEndsAllOrIsStartedAgain(t *testing.T) {
	dir := t.TempDir()
	file := localFile(t, dir)
	p := startServers(t, dir, file)
	ok(t, syscall.Kill(p.children()[1], syscall.SIGKILL))
	if code := p.wait(); code != cli.ExitFailed || !strings.Contains(p.stderr(), "server 2: signal: killed; the end of ") {
		t.Errorf("exit code %d: %s", code, p.stderr())
	}

	p = startServers(t, dir, file, "--restart")
	ok(t, syscall.Kill(p.children()[1], syscall.SIGKILL))
	p.until("all servers to answer again", func() bool {
		code, stdout, _ := call(t, "", "status", file)
		return code == cli.ExitOK && !strings.Contains(stdout, "no answer") && strings.Contains(p.stderr(), "restarting server 2")
	})
	p.stopCleanly()
}

func TestTheExitCodeIsThatOfTheServerThatEnded(t *testing.T) {
	dir := t.TempDir()
	file := localFile(t, dir)
	// A store with an unknown identity must be refused.
	writeFile(t, filepath.Join(dir, "data", "server-2", "identity"), "what is this?")
	p := program(t, dir, "start-servers", file, "--data-dir", "data")
	if code := p.wait(); code != cli.ExitCorrupt && code != cli.ExitRefused || !strings.Contains(p.stderr(), "server 2") {
		t.Errorf("exit code %d: %s", code, p.stderr())
	}
}
