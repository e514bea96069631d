package main

import (
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"paxos/cmd/paxos/internal/cli"
	"paxos/internal/lab/testutil/ensure"
)

// programProcess is a process of the program that a test has started itself.
type programProcess struct {
	t     *testing.T
	cmd   *exec.Cmd
	log   string
	ended chan struct{} // closed when it has ended
}

// program starts the program in a directory, which is also its
// TMPDIR. If it still runs at the end of the test, it is killed.
func program(t *testing.T, dir string, args ...string) *programProcess {
	t.Helper()
	return programTo(t, dir, os.DevNull, args...)
}

// programTo is like program, with a file for stdout.
func programTo(t *testing.T, dir, out string, args ...string) *programProcess {
	t.Helper()
	return programWithin(t, nil, dir, out, args...)
}

// programWithin is like programTo, with a command that starts the program.
func programWithin(t *testing.T, command []string, dir, out string, args ...string) *programProcess {
	t.Helper()
	return commandTo(t, dir, out, slices.Concat(command, []string{os.Args[0]}, args)...)
}

// commandTo is like programTo, but starts any command.
func commandTo(t *testing.T, dir, out string, line ...string) *programProcess {
	t.Helper()
	stdout, err := os.Create(out)
	ok(t, err)
	defer stdout.Close()
	log, err := os.CreateTemp(dir, "*.stderr")
	ok(t, err)
	defer log.Close()
	p := &programProcess{t: t, cmd: ensure.Tied(t, exec.Command(line[0], line[1:]...)), log: log.Name(), ended: make(chan struct{})}
	p.cmd.Dir, p.cmd.Stdout, p.cmd.Stderr, p.cmd.Env = dir, stdout, log, append(os.Environ(), "TMPDIR="+dir)
	ok(t, p.cmd.Start())
	go func() {
		_ = p.cmd.Wait() // its exit code is in ProcessState
		close(p.ended)
	}()
	t.Cleanup(func() {
		_ = p.cmd.Process.Kill() // it may have ended
		<-p.ended
	})
	return p
}

// until is waitOutput for a condition that depends on the program.
func (p *programProcess) until(what string, answer func() bool) {
	p.t.Helper()
	waitOutput(p.t, what, answer, p.check)
}

// check returns an error with the program's stderr if it has ended.
func (p *programProcess) check() error {
	select {
	case <-p.ended:
		return fmt.Errorf("%s has ended: %v\n%s", p.cmd, p.cmd.ProcessState, p.stderr())
	default:
		return nil
	}
}

// stop asks the program to stop, and returns its exit code.
func (p *programProcess) stop() int {
	p.t.Helper()
	if err := p.cmd.Process.Signal(syscall.SIGTERM); err != nil {
		p.t.Fatalf("%s: %v; exit code %d: %s", p.cmd, err, p.wait(), p.stderr())
	}
	return p.wait()
}

// stopCleanly stops the program, which must succeed.
func (p *programProcess) stopCleanly() {
	p.t.Helper()
	if code := p.stop(); code != cli.ExitOK {
		p.t.Errorf("%s: exit code %d: %s", p.cmd, code, p.stderr())
	}
}

func (p *programProcess) wait() int {
	p.t.Helper()
	killer := time.AfterFunc(3*time.Minute, func() { _ = p.cmd.Process.Kill() })
	defer killer.Stop()
	<-p.ended
	return p.cmd.ProcessState.ExitCode()
}

func (p *programProcess) stderr() string {
	return readFile(p.t, p.log)
}

// waitOutput calls answer until it returns true, for up to three minutes.
// It fails immediately if a check of the processes involved fails.
func waitOutput(t *testing.T, what string, answer func() bool, checks ...func() error) {
	t.Helper()
	for end := time.Now().Add(3 * time.Minute); !answer(); time.Sleep(20 * time.Millisecond) {
		for _, check := range checks {
			if err := check(); err != nil {
				t.Fatalf("waited for %s: %v", what, err)
			}
		}
		if time.Now().After(end) {
			t.Fatalf("timed out waiting for %s", what)
		}
	}
}

func readFile(t *testing.T, path string) string {
	t.Helper()
	text, err := os.ReadFile(path)
	ok(t, err)
	return string(text)
}

func TestAWaitNoticesThatTheProgramHasEnded(t *testing.T) {
	p := program(t, t.TempDir(), "torture", "--nodes", "0")
	if code := p.wait(); code != cli.ExitUsage {
		t.Errorf("exit code %d", code)
	}
	if err := p.check(); err == nil || !strings.Contains(err.Error(), "--nodes 0") {
		t.Errorf("%v; want the program's stderr", err)
	}
}
