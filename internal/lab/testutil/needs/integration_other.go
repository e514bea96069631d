//go:build integration && !linux

package needs

import (
	"errors"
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
func NewNetwork() (thread int, err error) {
	return 0, errors.ErrUnsupported
}
