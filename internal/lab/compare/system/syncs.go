package system

import (
	"errors"
	"fmt"
	"os"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
)

// notification and response are struct seccomp_notif and seccomp_notif_resp of seccomp_unotify(2).
type (
	notification struct {
		id uint64
		_  [72]byte
	}
	response struct {
		id    uint64
		_     [12]byte
		flags uint32
	}
)

// delaySyncs delays each fsync and fdatasync of the calling thread and of the processes that it starts.
// Concurrent calls wait concurrently, as on a disk with a deep queue.
func delaySyncs(delay time.Duration) (stop func() error, err error) {
	fd, err := filterSyncs()
	if err != nil {
		return nil, fmt.Errorf("install a seccomp filter (it needs Linux 5.19): %w", err)
	}
	listener := os.NewFile(fd, "seccomp")
	raw, err := listener.SyscallConn()
	if err != nil {
		return nil, errors.Join(err, listener.Close())
	}
	l := newLine(delay, func(ids []uint64) error {
		return raw.Control(func(fd uintptr) {
			for _, id := range ids {
				r := response{id: id, flags: unix.SECCOMP_USER_NOTIF_FLAG_CONTINUE}
				// It fails if the caller was killed meanwhile.
				_, _, _ = unix.Syscall(unix.SYS_IOCTL, fd, unix.SECCOMP_IOCTL_NOTIF_SEND, uintptr(unsafe.Pointer(&r)))
			}
		})
	})
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		_ = raw.Read(func(fd uintptr) bool { // until the listener is closed
			for pending(fd) {
				var n notification
				if _, _, errno := unix.Syscall(unix.SYS_IOCTL, fd, unix.SECCOMP_IOCTL_NOTIF_RECV, uintptr(unsafe.Pointer(&n))); errno == 0 {
					l.add(n.id)
				}
			}
			return false
		})
	}()
	return func() error {
		err := listener.Close()
		<-ended
		_ = l.close() // the remaining calls failed when the listener was closed
		return err
	}, nil
}

// pending reports whether a call waits to be received. Without one, the ioctl would block.
func pending(fd uintptr) bool {
	fds := []unix.PollFd{{Fd: int32(fd), Events: unix.POLLIN}}
	for {
		if _, err := unix.Poll(fds, 0); !errors.Is(err, unix.EINTR) {
			return fds[0].Revents&unix.POLLIN != 0
		}
	}
}

// filterSyncs installs the filter, and returns the descriptor that receives the calls.
func filterSyncs() (uintptr, error) {
	const equals = unix.BPF_JMP | unix.BPF_JEQ | unix.BPF_K
	filter := []unix.SockFilter{
		{Code: unix.BPF_LD | unix.BPF_W | unix.BPF_ABS}, // the number of the system call
		{Code: equals, K: unix.SYS_FSYNC, Jt: 2},
		{Code: equals, K: unix.SYS_FDATASYNC, Jt: 1},
		{Code: unix.BPF_RET, K: unix.SECCOMP_RET_ALLOW},
		{Code: unix.BPF_RET, K: unix.SECCOMP_RET_USER_NOTIF},
	}
	program := unix.SockFprog{Len: uint16(len(filter)), Filter: &filter[0]}
	// A signal must not restart the delay, and the filter must not turn on mitigations that slow the process.
	const flags = unix.SECCOMP_FILTER_FLAG_NEW_LISTENER | unix.SECCOMP_FILTER_FLAG_WAIT_KILLABLE_RECV | unix.SECCOMP_FILTER_FLAG_SPEC_ALLOW
	fd, _, errno := unix.Syscall(unix.SYS_SECCOMP, unix.SECCOMP_SET_MODE_FILTER, flags, uintptr(unsafe.Pointer(&program)))
	if errno != 0 {
		return 0, errno
	}
	return fd, unix.SetNonblock(int(fd), true)
}
