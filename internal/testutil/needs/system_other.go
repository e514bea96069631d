//go:build !linux

package needs

import (
	"errors"
	"os"
	"testing"
)

// Disk skips the test.
func Disk(t testing.TB, _ string) string {
	t.Helper()
	t.Skip("it needs Linux: a small disk in memory")
	return ""
}

// ResizeDisk skips the test.
func ResizeDisk(t testing.TB, _, _ string) {
	t.Helper()
	t.Skip("it needs Linux: a small disk in memory")
}

// NewNetwork returns an error. Tests call Namespaces before.
func NewNetwork() (thread int, err error) { return 0, errors.ErrUnsupported }

// FileUser skips the test.
func FileUser(t testing.TB, _ int) {
	t.Helper()
	t.Skip("it needs Linux, or a user other than root: it accesses files as another user")
}

// Terminal skips the test.
func Terminal(t testing.TB) *os.File {
	t.Helper()
	t.Skip("it needs Linux: a terminal in /dev/pts")
	return nil
}
