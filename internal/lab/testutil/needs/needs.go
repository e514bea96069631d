package needs

import (
	"errors"
	"os"
	"testing"

	"golang.org/x/sys/cpu"

	"paxos/internal/sys/system"
)

// skip skips the test because something is missing. With TEST_SKIPS=fail, as in CI, the test fails instead.
func skip(t testing.TB, missing error) {
	t.Helper()
	if os.Getenv("TEST_SKIPS") == "fail" {
		t.Fatal("with TEST_SKIPS=fail, no test may be skipped: ", missing)
	}
	t.Skip(missing)
}

// Linux skips the test on other systems, for the given reason.
func Linux(t testing.TB, why string) {
	t.Helper()
	if !system.Linux {
		t.Skip("it needs Linux: " + why)
	}
}

// LittleEndian skips the test on other machines, for the given reason.
func LittleEndian(t testing.TB, why string) {
	t.Helper()
	if cpu.IsBigEndian {
		skip(t, errors.New("it needs a little-endian machine: "+why))
	}
}
