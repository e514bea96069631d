//go:build !nolinux

package diskread

import (
	"os"
	"syscall"
	"testing"
)

func TestALostDeviceOrLinkIsAnOutage(t *testing.T) {
	for errno, want := range map[syscall.Errno]bool{syscall.ENOLINK: true, syscall.ENODEV: true, syscall.EREMOTEIO: true, syscall.ENOENT: false} {
		if got := IsOutage(&os.PathError{Op: "read", Path: "file", Err: errno}); got != want {
			t.Errorf("%v: outage: %t", errno, got)
		}
	}
}
