package main

import (
	"path/filepath"
	"strings"
	"syscall"
	"testing"
)

func TestAPanicDoesNotEndLikeWrongUsage(t *testing.T) {
	t.Setenv(envBroken, "panics")
	dir := t.TempDir()
	address := freeAddress(t)
	writeFile(t, filepath.Join(dir, "servers"), address)
	p := program(t, dir, "server", "--cluster", "servers", "--node", address, "--init")
	p.wait()
	status := p.cmd.ProcessState.Sys().(syscall.WaitStatus)
	if !status.Signaled() || status.Signal() != syscall.SIGABRT || !strings.Contains(p.stderr(), "panic: planted") {
		t.Errorf("it ended with %v, want SIGABRT: %s", p.cmd.ProcessState, p.stderr())
	}
}
