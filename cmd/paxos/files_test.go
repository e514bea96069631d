package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestTheLimitOnOpenFilesIsRaised(t *testing.T) {
	dir := t.TempDir()
	file := localFile(t, dir)
	p := programWithin(t, []string{"bash", "-c", `ulimit -S -n 64; exec "$@"`, "bash"}, dir, os.DevNull, "start-servers", file, "--data-dir", "data")
	log := filepath.Join(dir, "data", "server-1.log")
	p.until("server 1", func() bool {
		text, _ := os.ReadFile(log)
		return strings.Contains(string(text), "serving: ")
	})
	if text := readFile(t, log); strings.Contains(text, "open file limit") {
		t.Errorf("the soft limit counts: %s", text)
	}
}
