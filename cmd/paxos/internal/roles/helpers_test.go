package roles

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"paxos/internal/lab/local/process"
	"paxos/internal/lab/testutil/ensure"
)

func TestMain(m *testing.M) {
	process.DropSettings() // the shell may have some for a cluster of its own
	m.Run()
}

const (
	testKey      = "a key for tests, of all processes but one"
	otherKey     = "a key for tests, of that one"
	attackersKey = "a key for tests, of the attacker"
	testTimeout  = 8 * time.Minute // for tests that take seconds unless the machine is busy
)

var ok = ensure.NoError

const testConfig = `
clients   239.255.7.1 5000
proposers 239.255.7.1 6000
acceptors 239.255.7.1 7000
learners  239.255.7.1 8000
`

func writeFile(t *testing.T, path, text string) {
	t.Helper()
	ok(t, os.MkdirAll(filepath.Dir(path), 0o755))
	ok(t, os.WriteFile(path, []byte(text), 0o644))
}
