//go:build unix

package system

import (
	"errors"
	"os"
	"syscall"

	"golang.org/x/sys/unix"
)

// PollFd is an entry for [Poll].
type PollFd = unix.PollFd

// Readable is the event of a descriptor from which data can be read.
const Readable = unix.POLLIN

// Close closes a descriptor.
func Close(fd int) error { return unix.Close(fd) }

// Shutdown ends a connection in both directions. Its descriptor remains open.
func Shutdown(fd int) error { return unix.Shutdown(fd, unix.SHUT_RDWR) }

// Duplicate returns another descriptor of an open file. Child processes do not inherit it.
func Duplicate(fd uintptr) (int, error) { return unix.FcntlInt(fd, unix.F_DUPFD_CLOEXEC, 0) }

// Private calls create, and returns its descriptors in non-blocking mode. Child processes do not
// inherit them.
func Private(create func() ([]int, error)) ([]int, error) {
	syscall.ForkLock.RLock()
	fds, err := create()
	if err != nil {
		syscall.ForkLock.RUnlock()
		return nil, err
	}
	for _, fd := range fds {
		unix.CloseOnExec(fd)
	}
	syscall.ForkLock.RUnlock()
	for _, fd := range fds {
		err = errors.Join(err, unix.SetNonblock(fd, true))
	}
	if err != nil {
		for _, fd := range fds {
			err = errors.Join(err, unix.Close(fd))
		}
		return nil, err
	}
	return fds, nil
}

// Lock acquires the exclusive lock on a file with flock(2). It does not wait: the error is
// syscall.EWOULDBLOCK if the lock is held. The kernel releases the lock when the process ends.
func Lock(f *os.File) error {
	for {
		if err := unix.Flock(int(f.Fd()), unix.LOCK_EX|unix.LOCK_NB); !errors.Is(err, unix.EINTR) {
			return err
		}
	}
}

// Unlock releases the lock on a file.
func Unlock(f *os.File) error { return unix.Flock(int(f.Fd()), unix.LOCK_UN) }

// MaxFiles returns how many files the process may have open, and whether that is known. The Go
// runtime has already raised the soft limit to the hard one.
func MaxFiles() (uint64, bool) {
	var files unix.Rlimit
	if err := unix.Getrlimit(unix.RLIMIT_NOFILE, &files); err != nil {
		return 0, false
	}
	return uint64(files.Cur), true
}

// NoCoreDump prevents a core dump of this process.
func NoCoreDump() {
	var core unix.Rlimit
	if unix.Getrlimit(unix.RLIMIT_CORE, &core) == nil {
		core.Cur = 0
		_ = unix.Setrlimit(unix.RLIMIT_CORE, &core) // lowering a limit is always permitted
	}
}

// OpenQuickly is a flag for os.OpenFile that has no effect on a regular file. Without
// it, package os sets it and clears it again, with four system calls.
const OpenQuickly = syscall.O_NONBLOCK

// SetAppend makes all further writes to a regular file go to its end.
func SetAppend(file *os.File) error {
	_, err := unix.FcntlInt(file.Fd(), unix.F_SETFL, unix.O_APPEND)
	return os.NewSyscallError("fcntl", err)
}
