//go:build !nolinux

package system

import (
	"errors"
	"os"
	"syscall"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
)

// The calls that cannot block are raw ones, so that they do not wake the runtime's monitor thread.
// That thread also preempts goroutines, so poller.poll makes sure that it wakes by the timeout.

// Read reads from a descriptor that does not block.
func Read(fd int, p []byte) (int, error) { return transfer(unix.SYS_READ, fd, p) }

// Write writes to a descriptor that does not block.
func Write(fd int, p []byte) (int, error) { return transfer(unix.SYS_WRITE, fd, p) }

func transfer(call uintptr, fd int, p []byte) (int, error) {
	return result(unix.RawSyscall(call, uintptr(fd), uintptr(unsafe.Pointer(unsafe.SliceData(p))), uintptr(len(p))))
}

func result(n, _ uintptr, errno syscall.Errno) (int, error) {
	if errno != 0 {
		return -1, errno
	}
	return int(n), nil
}

// Poll blocks the calling thread until a descriptor is ready or the timeout has passed, and returns
// the number of ready ones. A negative timeout means no limit. A signal ends it with EINTR.
func Poll(fds []PollFd, timeout time.Duration) (int, error) {
	if timeout < 0 {
		return unix.Ppoll(fds, nil, nil)
	}
	limit := unix.NsecToTimespec(timeout.Nanoseconds())
	if timeout == 0 {
		return result(unix.RawSyscall6(unix.SYS_PPOLL, uintptr(unsafe.Pointer(unsafe.SliceData(fds))), uintptr(len(fds)), uintptr(unsafe.Pointer(&limit)), 0, 0, 0))
	}
	return unix.Ppoll(fds, &limit, nil)
}

// Event returns the descriptors of a new event: writing 8 bytes to one makes the other readable.
// Here both are the same eventfd.
func Event() (read, write int, err error) {
	fd, err := unix.Eventfd(0, unix.EFD_NONBLOCK|unix.EFD_CLOEXEC)
	return fd, fd, err
}

// poller waits for descriptors in Go's network poller, through an epoll instance of its own.
type poller struct {
	epoll int
	file  *os.File // of epoll
	raw   syscall.RawConn
}

func (p *poller) open() (err error) {
	if p.epoll, err = unix.EpollCreate1(unix.EPOLL_CLOEXEC); err != nil {
		return err
	}
	_ = unix.SetNonblock(p.epoll, true) // makes NewFile use the network poller; without it, poll calls Poll
	p.file = os.NewFile(uintptr(p.epoll), "epoll")
	p.raw, _ = p.file.SyscallConn() // fails only for a nil file
	return nil
}

// poll is Poll for readable descriptors, but blocks only its goroutine. It may return a millisecond after the timeout.
func (p *poller) poll(fds []PollFd, timeout time.Duration) (n int, err error) {
	// Between two calls the instance is empty. Otherwise each datagram of a busy node would wake a thread.
	defer func() {
		for _, fd := range fds {
			_ = unix.EpollCtl(p.epoll, unix.EPOLL_CTL_DEL, int(fd.Fd), nil) // fails if it was not added
		}
	}()
	var deadline time.Time
	if timeout >= 0 {
		deadline = time.Now().Add(timeout) // the monitor thread sleeps no longer than until the next timer
	} else {
		defer unix.Ppoll(nil, &unix.Timespec{}, nil) // or until a call that is not raw
	}
	err = p.file.SetReadDeadline(deadline)
	for _, fd := range fds {
		err = errors.Join(err, unix.EpollCtl(p.epoll, unix.EPOLL_CTL_ADD, int(fd.Fd), &unix.EpollEvent{Events: unix.EPOLLIN}))
	}
	if err != nil { // for example, the user has reached fs.epoll.max_user_watches
		return Poll(fds, timeout)
	}
	if p.raw.Read(func(uintptr) bool { n, err = Poll(fds, 0); return n != 0 }) != nil {
		return Poll(fds, 0) // the timeout has passed
	}
	return n, err
}

func (p *poller) close() error { return p.file.Close() }
