package torture

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"time"

	"paxos/internal/lab/local/process"
	"paxos/internal/sys/platform"
)

// diskBytes is the size of a member's disk in memory.
const diskBytes = 64 << 20

// reserveBytes is the reserve of the list servers on separate disks, in the runs that have one.
const reserveBytes = diskBytes / 4

// disks are small disks that can be filled, one for each member. They are
// in memory (tmpfs), or on loop devices, whose power can be cut.
//
// They are mounted in the mount namespace of a helper process and accessed
// through /proc/PID/root, so they are invisible to other processes. The kernel
// unmounts them when the helper exits, which happens whenever this process
// exits. disksPossible checks the requirements.
type disks struct {
	holder      *process.Set
	proc        string   // the helper's folder in /proc
	points      string   // folder with the mount points and device nodes; it is empty on the host
	fileSystems []string // of each disk
	loops       []*loop  // of each disk; nil if they are in memory
}

// disksPossible returns an error that names what this machine lacks for separate disks.
func disksPossible() error {
	if err := process.Namespaces(); err != nil {
		return err
	}
	return process.Installed("nsenter", "mount", "umount")
}

// newDisks creates a disk for each file system. Either all are tmpfs, or none is.
func newDisks(points string, fileSystems ...string) (*disks, error) {
	d := &disks{holder: process.NewSet(), points: points, fileSystems: fileSystems}
	if err := d.create(); err != nil {
		d.close()
		return nil, fmt.Errorf("make small disks: %w", err)
	}
	return d, nil
}

func (d *disks) create() error {
	if err := os.MkdirAll(d.points, 0o755); err != nil {
		return err
	}
	points, err := filepath.EvalSymlinks(d.points) // an absolute link would lead out of /proc/PID/root
	if err != nil {
		return err
	}
	d.points = points
	p, err := d.holder.Start(process.Spec{
		Name: "holder of a mount namespace", Binary: "/bin/sleep", Args: []string{"infinity"},
		Log: os.DevNull, NewMounts: true,
	})
	if err != nil {
		return err
	}
	d.proc = fmt.Sprintf("/proc/%d", p.Pid())
	// So not even the mount point of an unmounted disk is on a file system of the host.
	if err := d.mountMemory(d.points); err != nil {
		return err
	}
	for i, fileSystem := range d.fileSystems {
		if err := os.Mkdir(d.root(i), 0o755); err != nil {
			return err
		}
		if fileSystem != tmpfs {
			l, err := newLoop(fileSystem, d.point(i)+".image", d.root(i)+nodeSuffix)
			if err != nil {
				return err
			}
			d.loops = append(d.loops, l)
		}
		if err := d.mount(i); err != nil {
			return err
		}
	}
	return nil
}

// nodeSuffix turns the path of a mount point into the path of its device.
const nodeSuffix = ".device"

// point returns the mount point of a disk in the helper's namespace.
func (d *disks) point(i int) string { return filepath.Join(d.points, strconv.Itoa(i)) }

// root returns the root of a disk, as accessible from all processes.
func (d *disks) root(i int) string { return filepath.Join(d.proc, "root", d.point(i)) }

func (d *disks) store(i int) string { return filepath.Join(d.root(i), "store") }

// runTool runs a program of the system. stdin may be nil.
func runTool(stdin io.Reader, line ...string) error {
	tool := exec.Command(line[0], line[1:]...)
	tool.Stdin = stdin
	tool.SysProcAttr = ownGroup() // Ctrl-C must not leave a disk unmounted, whose store is still to be kept
	if out, err := tool.CombinedOutput(); err != nil {
		return fmt.Errorf("%s: %w: %s", strings.Join(line, " "), err, out)
	}
	return nil
}

// inside runs a program in the helper's namespace.
func (d *disks) inside(line ...string) error {
	return runTool(nil, append([]string{"nsenter", "--mount=" + d.proc + "/ns/mnt", "--"}, line...)...)
}

func (d *disks) mountMemory(point string) error {
	return d.inside("mount", "-t", tmpfs, "-o", fmt.Sprintf("size=%d,mode=755", diskBytes), "paxos-torture", point)
}

func (d *disks) mount(i int) error {
	if d.loops == nil {
		return d.mountMemory(d.point(i))
	}
	options := "defaults"
	if d.fileSystems[i] == ext4 {
		options = "noauto_da_alloc" // otherwise ext4 makes up for a missing sync before a rename
	}
	return d.inside("mount", "-t", d.fileSystems[i], "-o", options, d.point(i)+nodeSuffix, d.point(i))
}

// busyPatience limits the wait for a busy disk. Ctrl-C does not end that wait, because the store is still to be kept.
const busyPatience = 10 * time.Second

// remount drops the cache of a file system that was shut down, and replays its journal.
func (d *disks) remount(i int) error {
	ctx, cancel := context.WithTimeout(context.Background(), busyPatience)
	defer cancel()
	// The disk is busy while a child that is being started has a copy of this process's descriptors.
	if err := retry(ctx, func(context.Context) error { return d.inside("umount", d.point(i)) }); err != nil {
		return fmt.Errorf("unmount a disk after a power cut; keep other programs, such as a shell or tail -f, out of the stores during a run: %w", err)
	}
	return d.mount(i)
}

// sync makes all changes on a disk durable, so that no power cut undoes those of a nemesis. d may be nil.
func (d *disks) sync(i int) error {
	if d == nil || d.loops == nil {
		return nil
	}
	root, err := os.Open(d.root(i))
	if err != nil {
		return err
	}
	defer root.Close()
	return syncFileSystem(root)
}

// linkStore links a member's folder, which must not exist, to a folder on its disk.
func (d *disks) linkStore(i int, folder string) error {
	if err := errors.Join(os.Mkdir(d.store(i), 0o755), d.sync(i), os.MkdirAll(filepath.Dir(folder), 0o755), os.Symlink(d.store(i), folder)); err != nil {
		return fmt.Errorf("lay a store onto its disk: %w", err)
	}
	return nil
}

// copyStore replaces the link to a member's store by a copy of the store.
func (d *disks) copyStore(i int, folder string) error {
	if _, err := os.Lstat(folder + asideSuffix); err == nil { // the run has ended in a round of wipe-majority
		folder += asideSuffix
	}
	if err := errors.Join(os.Remove(folder), copyStopped(folder, d.store(i))); err != nil {
		return fmt.Errorf("keep a store: %w", err)
	}
	return nil
}

// ballastName is the file that fills a disk.
const ballastName = "ballast"

// fill takes the space of a disk until at most so many bytes are left. No power cut frees it.
func (d *disks) fill(i int, left int64) error {
	f, err := os.OpenFile(filepath.Join(d.root(i), ballastName), os.O_CREATE|os.O_WRONLY, 0o644)
	if err != nil {
		return fmt.Errorf("fill a disk: %w", err)
	}
	defer f.Close()
	for _, size := range []int64{1 << 20, 4 << 10} {
		for err = nil; err == nil || errors.Is(err, syscall.EINTR); {
			if volume, err := (platform.OS{}).StatVolume(d.root(i)); err != nil || volume.Free <= left {
				return errors.Join(err, f.Sync())
			}
			err = extend(f, size)
		}
		if !errors.Is(err, syscall.ENOSPC) {
			return fmt.Errorf("fill a disk: %w", err)
		}
	}
	return f.Sync()
}

// free deletes the file of fill.
func (d *disks) free(i int) error {
	if err := removeFrom(d.root(i), ballastName); err != nil {
		return fmt.Errorf("free a disk: %w", err)
	}
	return nil
}

// close unmounts all disks and discards their data. No process may use them any more.
func (d *disks) close() {
	d.holder.Close()
	for _, l := range d.loops {
		l.close()
	}
	_ = os.Remove(d.points) // fails, as it should, if unexpected files are left
}
