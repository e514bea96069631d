package torture

import (
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"

	"paxos/internal/local/process"
	"paxos/internal/sys/platform"
)

// diskBytes is the size of a member's separate disk.
const diskBytes = 64 << 20

// reserveBytes is the reserve of the list servers on such disks, in the runs that have one.
const reserveBytes = diskBytes / 4

// disks are small in-memory disks (tmpfs) that can be filled, one for each member.
//
// They are mounted in the mount namespace of a helper process and accessed
// through /proc/PID/root, so they are invisible to other processes. The kernel
// unmounts them when the helper exits, which happens whenever this process
// exits. disksPossible checks the requirements.
type disks struct {
	holder *process.Set
	points string   // folder on the host with the mount points, which are empty folders there
	roots  []string // roots of the disks, as accessible from all processes
}

// disksPossible returns an error that names what this machine lacks for separate disks.
func disksPossible() error {
	if err := process.Namespaces(); err != nil {
		return err
	}
	return process.Installed("nsenter", "mount")
}

func newDisks(points string, all []member) (*disks, error) {
	d := &disks{holder: process.NewSet(), points: points}
	if err := d.mount(all); err != nil {
		d.close()
		return nil, fmt.Errorf("make small disks: %w", err)
	}
	return d, nil
}

func (d *disks) mount(all []member) error {
	if err := os.MkdirAll(d.points, 0o755); err != nil {
		return err
	}
	p, err := d.holder.Start(process.Spec{
		Name: "holder of a mount namespace", Binary: "/bin/sleep", Args: []string{"infinity"},
		Log: os.DevNull, NewMounts: true,
	})
	if err != nil {
		return err
	}
	for _, m := range all {
		point := filepath.Join(d.points, m.name)
		if err := os.Mkdir(point, 0o755); err != nil {
			return err
		}
		size := fmt.Sprintf("size=%d", diskBytes)
		line := []string{fmt.Sprintf("--mount=/proc/%d/ns/mnt", p.Pid()), "--", "mount", "-t", "tmpfs", "-o", size, "paxos-torture", point}
		if out, err := exec.Command("nsenter", line...).CombinedOutput(); err != nil {
			return fmt.Errorf("%s: %w: %s", strings.Join(line, " "), err, out)
		}
		d.roots = append(d.roots, fmt.Sprintf("/proc/%d/root%s", p.Pid(), point))
	}
	return nil
}

// linkStore links a member's folder, which must not exist, to a folder on its disk.
func (d *disks) linkStore(i int, folder string) error {
	store := filepath.Join(d.roots[i], "store")
	if err := errors.Join(os.Mkdir(store, 0o755), os.MkdirAll(filepath.Dir(folder), 0o755), os.Symlink(store, folder)); err != nil {
		return fmt.Errorf("lay a store onto its disk: %w", err)
	}
	return nil
}

// copyStore replaces the link to a member's store by a copy of the store.
func (d *disks) copyStore(i int, folder string) error {
	store := filepath.Join(d.roots[i], "store")
	if _, err := os.Lstat(folder + asideSuffix); err == nil { // the run has ended in a round of wipe-majority
		folder += asideSuffix
	}
	if err := errors.Join(os.Remove(folder), copyStopped(folder, store)); err != nil {
		return fmt.Errorf("keep a store: %w", err)
	}
	return nil
}

func (d *disks) ballast(i int) string { return filepath.Join(d.roots[i], "ballast") }

// fill writes to a disk until at most so many bytes are left.
func (d *disks) fill(i int, left int64) error {
	f, err := os.OpenFile(d.ballast(i), os.O_CREATE|os.O_WRONLY|os.O_APPEND, 0o644)
	if err != nil {
		return fmt.Errorf("fill a disk: %w", err)
	}
	defer f.Close()
	for _, size := range []int{1 << 20, 4 << 10} {
		block := make([]byte, size)
		for err = nil; err == nil; {
			if volume, err := (platform.OS{}).StatVolume(d.roots[i]); err != nil || volume.Free <= left {
				return err
			}
			_, err = f.Write(block)
		}
		if !errors.Is(err, syscall.ENOSPC) && !errors.Is(err, io.ErrShortWrite) {
			return fmt.Errorf("fill a disk: %w", err)
		}
	}
	return nil
}

// free deletes the data written by fill.
func (d *disks) free(i int) error {
	if err := os.RemoveAll(d.ballast(i)); err != nil {
		return fmt.Errorf("free a disk: %w", err)
	}
	return nil
}

// close unmounts all disks and discards their data. No process may use them any more.
func (d *disks) close() {
	d.holder.Close()
	for _, root := range d.roots {
		_ = os.Remove(filepath.Join(d.points, filepath.Base(root)))
	}
	_ = os.Remove(d.points) // fails, as it should, if unexpected files are left
}
