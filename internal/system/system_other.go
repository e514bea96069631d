//go:build !linux || nolinux

package system

import (
	"syscall"
	"time"
)

// Linux reports whether this package uses the calls of Linux.
const Linux = false

// RenameNew returns ENOSYS on this system.
func RenameNew(from, to string) error { return syscall.ENOSYS }

// Discard does nothing: MADV_DONTNEED of macOS and the BSDs keeps the pages resident.
func Discard(start, length uintptr) {}

// Nap sleeps for about a tenth of a millisecond, if the system's timers are that fine.
func Nap() { time.Sleep(70 * time.Microsecond) }
