//go:build integration

package main

import (
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"paxos/cmd/paxos/internal/cli"
	"paxos/internal/lab/testutil/needs"
)

func TestPlayMakesThePage(t *testing.T) {
	needs.LongRun(t) // the compiler
	cache, err := exec.Command("go", "env", "GOCACHE").Output()
	ok(t, err)
	t.Setenv("GOCACHE", strings.TrimSpace(string(cache)))
	t.Setenv("XDG_CACHE_HOME", t.TempDir()) // so that the first use compiles
	t.Run("export", playExports)
	t.Run("serve", playServes)
}

func playExports(t *testing.T) {
	for _, compiles := range []bool{true, false} {
		dir := filepath.Join(t.TempDir(), "page")
		code, out, errOut := call(t, "", "play", "--export", dir)
		if want := filepath.Join(dir, "index.html") + "\n"; code != cli.ExitOK || out != want {
			t.Fatalf("exit code %d, output %q, want %q; %s", code, out, want, errOut)
		}
		if strings.Contains(errOut, "Compiling") != compiles {
			t.Errorf("compiles: want %t, messages: %q", compiles, errOut)
		}
		for _, name := range []string{"index.html", "wasm_exec.js", "paxos.wasm.js"} {
			if info, err := os.Stat(filepath.Join(dir, name)); err != nil || info.Size() == 0 {
				t.Errorf("%s: %v, %v", name, info, err)
			}
		}
	}
}

// playServes gives play a process of its own. A signal to that of the tests could arrive after play
// has returned, and would then end them all.
func playServes(t *testing.T) {
	defer cli.OnHangup(func() {})() // a child would inherit that this test runs under nohup
	dir := t.TempDir()
	out := filepath.Join(dir, "stdout")
	p := programTo(t, dir, out, "play", "--no-browser")
	p.until("the address", func() bool { return strings.HasSuffix(readFile(t, out), "\n") })
	address := readFile(t, out)
	if !strings.HasPrefix(address, "http://127.0.0.1:") {
		t.Fatalf("the address is %q", address)
	}
	ok(t, p.cmd.Process.Signal(syscall.SIGHUP)) // as when the terminal closes
	for path, want := range map[string]int{"": http.StatusOK, "paxos.wasm.js": http.StatusOK, "paxos.go": http.StatusNotFound} {
		r, err := http.Get(strings.TrimSpace(address) + path)
		ok(t, err)
		r.Body.Close()
		if r.StatusCode != want {
			t.Errorf("GET /%s: %s", path, r.Status)
		}
	}
	p.stopCleanly()
}
