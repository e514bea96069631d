package torture

import (
	"errors"
	"fmt"
	"os"
	"syscall"

	"golang.org/x/sys/unix"
)

const loopControl = "/dev/loop-control"

// loopsPossible returns an error if this process cannot create loop devices.
func loopsPossible() error {
	control, err := os.OpenFile(loopControl, os.O_RDWR, 0)
	if err != nil {
		return fmt.Errorf("it needs loop devices (modprobe loop; a container needs --privileged): %w", err)
	}
	return control.Close()
}

// kernelLacks reports whether the kernel has no driver for a file system.
func kernelLacks(fileSystem string) bool {
	fd, err := unix.Fsopen(fileSystem, unix.FSOPEN_CLOEXEC) // loads its module
	if err == nil {
		unix.Close(fd)
	}
	return errors.Is(err, unix.ENODEV)
}

// attachAttempts limits how often another process may take the free loop device first.
const attachAttempts = 100

// attach connects the image to a free loop device, and creates a node for it at a path. The /dev of a container gets none.
func (l *loop) attach(node string) error {
	control, err := os.OpenFile(loopControl, os.O_RDWR, 0)
	if err != nil {
		return err
	}
	defer control.Close()
	config := unix.LoopConfig{Fd: uint32(l.image.Fd()), Info: unix.LoopInfo64{Flags: unix.LO_FLAGS_AUTOCLEAR}}
	for range attachAttempts {
		if l.number, err = unix.IoctlRetInt(int(control.Fd()), unix.LOOP_CTL_GET_FREE); err != nil {
			break
		}
		if l.device, err = l.openNode(node); err != nil {
			break
		}
		if err = unix.IoctlLoopConfigure(int(l.device.Fd()), &config); !errors.Is(err, unix.EBUSY) {
			break
		}
		err = errors.Join(err, l.device.Close(), os.Remove(node))
	}
	if err != nil {
		return fmt.Errorf("attach a loop device, which needs Linux 5.8 or later: %w", err)
	}
	return nil
}

func (l *loop) openNode(path string) (*os.File, error) {
	text, err := l.attribute("dev")
	if err != nil {
		return nil, err
	}
	var major, minor uint32
	if _, err := fmt.Sscanf(text, "%d:%d", &major, &minor); err != nil {
		return nil, err
	}
	if err := unix.Mknod(path, unix.S_IFBLK|0o600, int(unix.Mkdev(major, minor))); err != nil {
		return nil, err
	}
	return os.OpenFile(path, os.O_RDWR, 0)
}

const (
	// shutdownRequest is FS_IOC_SHUTDOWN, or _IOR('X', 125, __u32). The bits of _IOR
	// differ between processors, so they are taken from another such request.
	shutdownRequest = unix.FS_IOC_GETFLAGS&0xe000_0000 | 4<<16 | 'X'<<8 | 125
	// noLogFlush makes that request write neither data nor the journal.
	noLogFlush = 2
)

// shutDown ends all writes of the file system at a path, and discards what is not on the device.
// It returns errForeignDisk unless that file system is the one in the image.
func (l *loop) shutDown(path string) error {
	root, err := os.OpenFile(path, os.O_RDONLY|unix.O_DIRECTORY, 0)
	if err != nil {
		return err
	}
	defer root.Close()
	// The request would also stop the host's own disk. A path can change its meaning
	// at any time, so the check is of the descriptor that gets the request.
	if err := l.checkHolds(root); err != nil {
		return fmt.Errorf("%s: %w: %w", path, errForeignDisk, err)
	}
	return os.NewSyscallError("shut down "+path, unix.IoctlSetPointerInt(int(root.Fd()), shutdownRequest, noLogFlush))
}

// checkHolds returns nil if a file is on the device, and the device is backed by the image.
func (l *loop) checkHolds(f *os.File) error {
	var file, device, image unix.Stat_t
	backing, err := unix.IoctlLoopGetStatus64(int(l.device.Fd()))
	err = errors.Join(err, unix.Fstat(int(f.Fd()), &file), unix.Fstat(int(l.device.Fd()), &device), unix.Fstat(int(l.image.Fd()), &image))
	switch {
	case err != nil:
		return err
	case file.Dev != device.Rdev:
		return fmt.Errorf("it is not on loop%d", l.number)
	case backing.Device != uint64(image.Dev) || backing.Inode != image.Ino:
		return fmt.Errorf("loop%d has another image", l.number)
	}
	return nil
}

// reportsAlignment reports whether the kernel names the alignment for O_DIRECT. Logs write directly only if it does.
func (l *loop) reportsAlignment() bool {
	var st unix.Statx_t
	err := unix.Statx(int(l.device.Fd()), "", unix.AT_EMPTY_PATH, unix.STATX_DIOALIGN, &st)
	return err == nil && st.Mask&unix.STATX_DIOALIGN != 0
}

// ownGroup starts a child in a process group of its own.
func ownGroup() *syscall.SysProcAttr { return &syscall.SysProcAttr{Setpgid: true} }

// syncFileSystem makes everything durable on the file system of a file.
func syncFileSystem(f *os.File) error { return unix.Syncfs(int(f.Fd())) }

// extend adds blocks to the end of a file without writing them.
func extend(f *os.File, bytes int64) error {
	info, err := f.Stat()
	if err != nil {
		return err
	}
	return unix.Fallocate(int(f.Fd()), 0, info.Size(), bytes)
}
