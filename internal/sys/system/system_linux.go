//go:build !nolinux

package system

import (
	"math"
	"os"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// Linux reports whether this package uses the calls of Linux.
const Linux = true

// LinkErrors are the errors that only this system has for a failed path to a volume, as with iSCSI.
var LinkErrors = []syscall.Errno{syscall.ENOLINK, syscall.EREMOTEIO}

// SetAckTimeout closes a TCP connection if sent data is not acknowledged for that time.
func SetAckTimeout(fd uintptr, timeout time.Duration) error {
	return unix.SetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_USER_TIMEOUT, int(timeout.Milliseconds()))
}

// LimitUnsent makes a TCP socket accept writes only while fewer than that many bytes wait to be sent.
func LimitUnsent(fd uintptr, bytes int) error {
	return unix.SetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_NOTSENT_LOWAT, bytes)
}

// RefuseConnections makes a listening TCP socket refuse new connections, but keep its queue. It binds
// the socket to an interface that does not exist. Before Linux 5.7, that needs privileges.
func RefuseConnections(fd uintptr) error {
	return unix.SetsockoptInt(int(fd), unix.SOL_SOCKET, unix.SO_BINDTOIFINDEX, math.MaxInt32)
}

// QueuedConnections returns the number of connections that a listening TCP socket has yet to accept, or 0 if it is unknown.
func QueuedConnections(fd uintptr) int {
	info, err := unix.GetsockoptTCPInfo(int(fd), unix.IPPROTO_TCP, unix.TCP_INFO)
	if err != nil {
		return 0
	}
	return int(info.Unacked) // the field has this meaning for a listener
}

// RenameNew renames a file unless the new name exists. Not all file systems support it.
func RenameNew(from, to string) error {
	return unix.Renameat2(unix.AT_FDCWD, from, unix.AT_FDCWD, to, unix.RENAME_NOREPLACE)
}

// Discard removes the pages of a memory map of a file from the resident memory of the process. They stay in the
// page cache, and the map remains valid. It is only a hint, so errors are ignored.
func Discard(start, length uintptr) {
	_, _, _ = unix.Syscall(unix.SYS_MADVISE, start, length, unix.MADV_DONTNEED)
}

// BypassCache makes aligned reads of the first bytes of a file go to the device, as far as the file system allows.
func BypassCache(fd uintptr, bytes int64) {
	if _, err := unix.FcntlInt(fd, unix.F_SETFL, unix.O_DIRECT); err != nil {
		_ = unix.Fadvise(int(fd), 0, bytes, unix.FADV_DONTNEED)
	}
}

// PunchHole frees the disk space of a part of a file, which then reads as zeros. The size of the
// file stays. The error matches errors.ErrUnsupported if the file system has no holes.
func PunchHole(file *os.File, offset, length int64) error {
	for {
		err := unix.Fallocate(int(file.Fd()), unix.FALLOC_FL_PUNCH_HOLE|unix.FALLOC_FL_KEEP_SIZE, offset, length)
		if err != unix.EINTR {
			return err
		}
	}
}

// Nap blocks the calling thread for less than a tenth of a millisecond, which includes its timer
// slack. time.Sleep would take a whole one if the process has nothing else to do.
func Nap() {
	_ = unix.Nanosleep(&unix.Timespec{Nsec: 20_000}, nil) // a signal may end it early
}

// Unacknowledged returns how many bytes that were written to a TCP socket the peer has yet to acknowledge, or 0 if it is unknown.
func Unacknowledged(fd uintptr) int {
	n, err := unix.IoctlGetUint32(int(fd), unix.SIOCOUTQ)
	if err != nil {
		return 0
	}
	return int(n)
}

// CrossedPackets counts the packets with data that have reached either end of a TCP connection, in any order. It returns 0 if that is unknown.
func CrossedPackets(fd uintptr) uint32 {
	info, err := unix.GetsockoptTCPInfo(int(fd), unix.IPPROTO_TCP, unix.TCP_INFO)
	if err != nil {
		return 0
	}
	return info.Delivered + info.Data_segs_in
}

// DisableReadAhead turns off the kernel's read-ahead for an open file. It is only a hint, so errors are ignored.
func DisableReadAhead(fd uintptr) { _ = unix.Fadvise(int(fd), 0, 0, unix.FADV_RANDOM) }

// EnableReadAhead undoes DisableReadAhead.
func EnableReadAhead(fd uintptr) { _ = unix.Fadvise(int(fd), 0, 0, unix.FADV_NORMAL) }

// DropCached drops the first bytes of a file from the kernel's cache, as far as they are on the disk.
func DropCached(fd uintptr, length int64) { _ = unix.Fadvise(int(fd), 0, length, unix.FADV_DONTNEED) }

// StartWriting lets the kernel begin to write a part of a file to the disk. It makes
// nothing durable, and does not wait, so the next sync still reports a failed write.
func StartWriting(fd uintptr, offset, length int64) {
	_ = unix.SyncFileRange(int(fd), offset, length, unix.SYNC_FILE_RANGE_WRITE)
}
