//go:build unix && !darwin && (!linux || nolinux)

package system

import (
	"errors"
	"time"
)

// SetAckTimeout returns an error: a connection closes when the kernel has repeated its data in vain, after minutes.
func SetAckTimeout(fd uintptr, timeout time.Duration) error { return errors.ErrUnsupported }

// Unacknowledged returns 0: the bytes that a socket has yet to deliver are unknown.
func Unacknowledged(fd uintptr) int { return 0 }
