//go:build !linux || nolinux

package system

import (
	"errors"
	"os"
	"syscall"
	"time"
)

// Linux reports whether this package uses the calls of Linux.
const Linux = false

// LinkErrors is empty on this system.
var LinkErrors []syscall.Errno

// LimitUnsent returns errors.ErrUnsupported on this system.
func LimitUnsent(fd uintptr, bytes int) error { return errors.ErrUnsupported }

// RefuseConnections returns errors.ErrUnsupported on this system.
func RefuseConnections(fd uintptr) error { return errors.ErrUnsupported }

// QueuedConnections returns 0 on this system.
func QueuedConnections(fd uintptr) int { return 0 }

// RenameNew returns ENOSYS on this system.
func RenameNew(from, to string) error { return syscall.ENOSYS }

// Discard does nothing: MADV_DONTNEED of macOS and the BSDs keeps the pages resident.
func Discard(start, length uintptr) {}

// BypassCache does nothing on this system.
func BypassCache(fd uintptr, bytes int64) {}

// PunchHole returns errors.ErrUnsupported on this system.
func PunchHole(file *os.File, offset, length int64) error { return errors.ErrUnsupported }

// Nap sleeps for about a tenth of a millisecond, if the system's timers are that fine.
func Nap() { time.Sleep(70 * time.Microsecond) }

// CrossedPackets returns 0: the number is unknown.
func CrossedPackets(fd uintptr) uint32 { return 0 }

// DisableReadAhead does nothing on this system.
func DisableReadAhead(fd uintptr) {}

// EnableReadAhead does nothing on this system.
func EnableReadAhead(fd uintptr) {}

// DropCached does nothing on this system.
func DropCached(fd uintptr, length int64) {}

// StartWriting does nothing on this system.
func StartWriting(fd uintptr, offset, length int64) {}

// poller calls Poll on this system.
type poller struct{}

func (poller) open() error                                           { return nil }
func (poller) poll(fds []PollFd, timeout time.Duration) (int, error) { return Poll(fds, timeout) }
func (poller) close() error                                          { return nil }
