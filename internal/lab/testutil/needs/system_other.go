//go:build !linux

package needs

import (
	"os"
	"testing"
)

// FileUser skips the test.
func FileUser(t testing.TB, _ int) {
	t.Helper()
	t.Skip("it needs Linux, or a user other than root: it accesses files as another user")
}

// Terminal skips the test.
func Terminal(t testing.TB) (terminal, master *os.File) {
	t.Helper()
	t.Skip("it needs Linux: a terminal in /dev/pts")
	return nil, nil
}
