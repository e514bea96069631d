package main

import (
	"context"
	"os"
	"path/filepath"
	"regexp"
	"testing"
	"time"

	"paxos/cmd/paxos/internal/cli"
	"paxos/internal/lab/local/cluster"
)

const (
	testKey      = "a key for tests, of all processes but one"
	otherKey     = "a key for tests, of that one"
	attackersKey = "a key for tests, of the attacker"
	testTimeout  = 8 * time.Minute // for tests that take seconds unless the machine is busy
)

// prepared returns a cluster without running processes, with lines added to its config.
func prepared(t *testing.T, lines string) roleCluster {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), testTimeout)
	t.Cleanup(cancel)
	c, err := cluster.New(cluster.Options{Dir: t.TempDir()})
	ok(t, err)
	t.Cleanup(c.Close)
	text, err := os.ReadFile(c.ConfigPath())
	ok(t, err)
	writeFile(t, c.ConfigPath(), string(text)+lines)
	for name, key := range map[string]string{"paxos.key": testKey, "other.key": otherKey} {
		ok(t, os.WriteFile(filepath.Join(c.Dir(), name), []byte(key), 0o600))
	}
	return roleCluster{c, t, ctx}
}

func TestAKeyThatCannotBeUsedIsWrongUsage(t *testing.T) {
	t.Chdir(t.TempDir())
	writeFile(t, "short.key", "short")
	for file, want := range map[string]string{"short.key": "at least 16", "missing.key": "missing.key"} {
		failsWith(t, cli.ExitUsage, []string{"client", "--id", "1", "--interface", "lo", "--key-file", file}, want)
	}
}

func TestKeygenPrintsAKeyThatIsAnotherEachTime(t *testing.T) {
	_, first, _ := call(t, "", "keygen")
	code, second, _ := call(t, "", "keygen")
	if code != cli.ExitOK || first == second || !regexp.MustCompile(`^[0-9a-f]{64}\n$`).MatchString(first) {
		t.Errorf("exit code %d, %q, then %q", code, first, second)
	}
}
