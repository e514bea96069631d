package torture

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"

	"paxos/internal/lab/local/process"
)

// loopBytes is the size of a loop device. Its image is sparse.
const loopBytes = 1 << 30

// The file systems of disks.
const (
	tmpfs = "tmpfs"
	ext4  = "ext4"
	xfs   = "xfs"
)

// loopFileSystems returns those that this machine can create on a loop device, or an error if there is none.
func loopFileSystems() ([]string, error) {
	if err := loopsPossible(); err != nil {
		return nil, err
	}
	usable := slices.DeleteFunc([]string{ext4, xfs}, func(name string) bool { return process.Installed("mkfs."+name) != nil || kernelLacks(name) })
	if len(usable) == 0 {
		return nil, errors.New("it needs mkfs.ext4 or mkfs.xfs (Debian: apt-get install e2fsprogs xfsprogs), and a kernel with that file system")
	}
	return usable, nil
}

var errForeignDisk = errors.New("refusing to shut down a file system that this run did not create")

// loop is a loop device with a new file system. Its image has no name, and the kernel
// frees both when the device is closed and unmounted, even if this process is killed.
type loop struct {
	image  *os.File
	device *os.File
	number int // as in loop7
}

// newLoop creates an image at one path, and the node of its device at another.
func newLoop(fileSystem, image, node string) (_ *loop, err error) {
	l := new(loop)
	if l.image, err = os.OpenFile(image, os.O_RDWR|os.O_CREATE|os.O_EXCL, 0o600); err != nil {
		return nil, err
	}
	defer func() {
		if err != nil {
			l.close()
		}
	}()
	if err := errors.Join(os.Remove(image), l.image.Truncate(loopBytes)); err != nil {
		return nil, err
	}
	mkfs := []string{"mkfs." + fileSystem, "-q"}
	if fileSystem == ext4 {
		mkfs = append(mkfs, "-m", "0") // otherwise root could still write to a full disk
	}
	// mkfs gets only the open image, so it cannot format anything else.
	if err := runTool(l.image, append(mkfs, "/proc/self/fd/0")...); err != nil {
		return nil, err
	}
	if err := l.image.Sync(); err != nil { // or the first sync of a member would take that long
		return nil, err
	}
	return l, l.attach(node)
}

func (l *loop) attribute(name string) (string, error) {
	text, err := os.ReadFile(fmt.Sprintf("/sys/block/loop%d/%s", l.number, name))
	return string(text), err
}

// flushes returns the number of flushes that the device has completed. A sync takes one or two.
func (l *loop) flushes() (int, error) {
	const column = 15 // see Documentation/block/stat.rst of Linux
	text, err := l.attribute("stat")
	fields := strings.Fields(text)
	if len(fields) <= column {
		return 0, errors.Join(fmt.Errorf("loop%d does not count its flushes", l.number), err)
	}
	return strconv.Atoi(fields[column])
}

func (l *loop) close() {
	l.device.Close()
	l.image.Close()
}
