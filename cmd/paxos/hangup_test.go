package main

import (
	"fmt"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
)

func TestAHangupEndsNoServersAndIsPassedOn(t *testing.T) {
	dir := t.TempDir()
	p := startServers(t, dir, localFile(t, dir), "--data-dir", "data")
	p.until("all servers to receive it", func() bool {
		ok(t, p.cmd.Process.Signal(syscall.SIGHUP)) // a server that is still starting ignores it
		for i := 1; i <= 3; i++ {
			if !strings.Contains(readFile(t, filepath.Join(dir, "data", fmt.Sprintf("server-%d.log", i))), "reloaded certificates and token") {
				return false
			}
		}
		return true
	})
	p.stopCleanly()
}
