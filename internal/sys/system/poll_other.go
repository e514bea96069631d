//go:build unix && (!linux || nolinux)

package system

import (
	"math"
	"time"

	"golang.org/x/sys/unix"
)

// Read reads from a descriptor that does not block.
func Read(fd int, p []byte) (int, error) { return unix.Read(fd, p) }

// Write writes to a descriptor that does not block.
func Write(fd int, p []byte) (int, error) { return unix.Write(fd, p) }

// Poll blocks the calling thread until a descriptor is ready or the timeout has passed, and returns
// the number of ready ones. A negative timeout means no limit. A signal ends it with EINTR.
func Poll(fds []PollFd, timeout time.Duration) (int, error) {
	if timeout < 0 {
		return unix.Poll(fds, -1)
	}
	up := (timeout + time.Millisecond - 1) / time.Millisecond // not before the time
	return unix.Poll(fds, int(min(up, math.MaxInt32)))
}

// Event returns the descriptors of a new event: writing 8 bytes to one makes the other readable.
// Here they are the ends of a pipe.
func Event() (read, write int, err error) {
	fds, err := Private(func() ([]int, error) {
		pipe := make([]int, 2)
		return pipe, unix.Pipe(pipe)
	})
	if err != nil {
		return 0, 0, err
	}
	return fds[0], fds[1], nil
}
