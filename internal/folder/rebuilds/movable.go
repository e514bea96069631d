package rebuilds

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"paxos/internal/folder/datadir"
	"paxos/internal/sys/system"
	"paxos/internal/sys/terminal"
)

// ErrUnmovable is returned if an operator must change a data folder before its store can be replaced.
var ErrUnmovable = errors.New("the store cannot be moved aside")

// CheckMovable returns ErrUnmovable, with a remedy, if Replace could not rename what it has to.
// It changes nothing, so it also serves a plan that is only shown, and a store that is in use.
func CheckMovable(dir string) error {
	dir = system.Absolute(dir) // the operator runs the remedy in another working folder
	if err := checkAccess(dir); err != nil {
		return err
	}
	for _, name := range append(datadir.Parts(), datadir.Rebuilds, datadir.Repair, datadir.Restored) {
		path := filepath.Join(dir, name)
		switch info, err := os.Lstat(path); {
		case err != nil: // it is missing, or the steps that read it report the error
		case info.Mode()&fs.ModeSymlink != 0:
			// A link can be renamed, but the new store would silently be on another volume, and a relative link would break.
			return notPlain(dir, name, "a symbolic link", "rm "+name)
		case system.IsMountPoint(path):
			// What the mount has hidden may be the only copy of another store, so it is kept.
			return notPlain(dir, name, "a mount point", fmt.Sprintf("umount %[1]s && mv -T %[1]s %[1]s.hidden", name))
		default:
			if err := checkAccess(path); err != nil {
				return err
			}
		}
	}
	return nil
}

func checkAccess(path string) error {
	switch {
	case system.IsImmutable(path):
		return fmt.Errorf("%w: %s is immutable or append-only: as root, run (chattr -ia %s), and try again", ErrUnmovable, path, terminal.ShellWords(path))
	case system.IsUnwritableFolder(path): // a folder that moves is written too, for its entry ".."
		return fmt.Errorf("%w: no permission to write to %s: run as its owner, or correct the permissions, and try again", ErrUnmovable, path)
	}
	return nil
}

// notPlain returns the refusal of a link or mount point, which the command detach takes away.
func notPlain(dir, name, what, detach string) error {
	cd := "cd " + terminal.ShellWords(dir)
	// With -T, a second attempt completes a partial copy. Otherwise it would make a folder in that copy.
	replace := fmt.Sprintf("%[1]s && cp -aLT %[2]s %[2]s.copy && sync -f %[2]s.copy && %[3]s && mv -T %[2]s.copy %[2]s", cd, name, detach)
	return fmt.Errorf("%w: %s is %s: stop the process, replace that by a plain copy with (%s), and try again; "+
		"if its contents are lost, run (%s && %s) instead; see docs/reference/troubleshooting.md, A link or mount point in a store",
		ErrUnmovable, filepath.Join(dir, name), what, replace, cd, detach)
}
