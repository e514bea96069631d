package servers

import (
	"os"
	"path/filepath"
	"testing"

	"paxos/internal/lab/local/process"
	"paxos/internal/lab/local/servers"
	"paxos/internal/lab/testutil/ensure"
)

func TestMain(m *testing.M) {
	process.DropSettings() // the shell may have some for a cluster of its own
	m.Run()
}

func freeAddress(t *testing.T) string { return freeAddresses(t, 1)[0] }

func freeAddresses(t *testing.T, count int) []string {
	t.Helper()
	addresses, err := servers.FreeAddresses(count)
	ok(t, err)
	return addresses
}

func readFile(t *testing.T, path string) string {
	t.Helper()
	text, err := os.ReadFile(path)
	ok(t, err)
	return string(text)
}

var ok = ensure.NoError

func tokenFile(t *testing.T, token string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "token")
	writeFile(t, path, token+"\n")
	return path
}

func writeFile(t *testing.T, path, text string) {
	t.Helper()
	ok(t, os.MkdirAll(filepath.Dir(path), 0o755))
	ok(t, os.WriteFile(path, []byte(text), 0o644))
}
