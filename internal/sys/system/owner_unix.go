//go:build unix

package system

import (
	"os"
	"path/filepath"
	"syscall"
)

// InheritOwner gives a file or folder that root has just created to the owner of the folder that
// contains it, so that a service can still use its data after a command under sudo. It does nothing
// for other users, and where root may not change owners, as on some network file systems.
func InheritOwner(created *os.File) {
	if os.Geteuid() != 0 {
		return
	}
	parent, err := os.OpenRoot(filepath.Dir(created.Name()))
	if err != nil {
		return
	}
	defer parent.Close()
	folder, err := parent.Stat(".")
	if err != nil {
		return
	}
	owner := folder.Sys().(*syscall.Stat_t)
	if owner.Uid == 0 {
		return
	}
	// The owner can replace parts of the path by links at any time. That must not
	// give it a file elsewhere, so the open file must be an entry of the open folder.
	entry, err := parent.Lstat(filepath.Base(created.Name()))
	if err != nil {
		return
	}
	if file, err := created.Stat(); err == nil && os.SameFile(file, entry) {
		_ = created.Chown(int(owner.Uid), int(owner.Gid))
	}
}
