package system

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"syscall"
)

// WriteFile creates or replaces a file, and writes it through a buffer.
func WriteFile(path string, write func(io.Writer) error) error {
	f, err := os.Create(path)
	if err != nil {
		return err
	}
	out := bufio.NewWriter(f)
	if err := errors.Join(write(out), out.Flush(), f.Close()); err != nil {
		return fmt.Errorf("write %s: %w", path, err)
	}
	return nil
}

// PartialFile is a file that is written under a temporary name, in the directory of its final one. It gets
// that name only when it is complete, and never replaces another file, also on file systems without hard links.
type PartialFile struct {
	*os.File
	path     string
	moves    []move
	complete bool // complete: Close must not remove it
}

// CreatePartial creates a file that Commit will rename to
// path. The error wraps fs.ErrExist if path exists.
func CreatePartial(path string) (*PartialFile, error) {
	if _, err := os.Lstat(path); err == nil {
		return nil, &existsError{path}
	} else if !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	f, err := os.CreateTemp(filepath.Dir(path), filepath.Base(path)+".partial-*")
	if err != nil {
		return nil, err
	}
	return &PartialFile{File: f, path: path, moves: moves}, nil
}

// existsError is returned when the final name exists.
type existsError struct{ path string }

func (e *existsError) Error() string {
	return fmt.Sprintf("%s is there already: name a new file", e.path)
}

func (e *existsError) Unwrap() error { return fs.ErrExist }

// Commit makes the file durable and gives it its final name. If the rename
// fails, the complete file keeps its temporary name, which the error contains.
func (f *PartialFile) Commit() error {
	if err := f.Sync(); err != nil {
		return err
	}
	f.complete = true
	if err := f.rename(); err != nil {
		if errors.Is(err, fs.ErrExist) {
			err = &existsError{f.path}
		}
		return fmt.Errorf("%w; the output of this run is kept as %s", err, f.Name())
	}
	return syncDir(filepath.Dir(f.path))
}

// MarkIncomplete adds ".incomplete" to the final name, and returns that name. It is for a
// file that is worth keeping, but must not be taken for the one that was requested.
func (f *PartialFile) MarkIncomplete() string {
	f.path += ".incomplete"
	return f.path
}

// Close closes the file, and removes it unless Commit has completed it.
func (f *PartialFile) Close() error {
	err := f.File.Close()
	if !f.complete {
		err = errors.Join(err, os.Remove(f.Name()))
	}
	return err
}

// move renames a file unless the new name exists.
type move func(from, to string) error

// moves are tried in order until the file system supports one: FAT has no hard links,
// NFS has no RENAME_NOREPLACE, and some network and FUSE file systems have neither.
var moves = []move{renameNew, link, reserve}

func (f *PartialFile) rename() (err error) {
	for _, m := range f.moves {
		if err = m(f.Name(), f.path); err == nil || !unsupported(err) {
			return err
		}
	}
	return err
}

// unsupported reports whether err may mean that the file system does not support the call.
func unsupported(err error) bool {
	return slices.ContainsFunc([]error{syscall.EINVAL, syscall.ENOSYS, syscall.EPERM, syscall.EOPNOTSUPP, syscall.EMLINK},
		func(e error) bool { return errors.Is(err, e) })
}

func renameNew(from, to string) error {
	if err := RenameNew(from, to); err != nil {
		return &os.LinkError{Op: "rename", Old: from, New: to, Err: err}
	}
	return nil
}

func link(from, to string) error {
	if err := os.Link(from, to); err != nil {
		return err
	}
	return os.Remove(from)
}

// reserve creates an empty file with the name, which only one process can
// do, and then replaces it. A crash in between leaves the empty file.
func reserve(from, to string) error {
	f, err := os.OpenFile(to, os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	if err := f.Close(); err != nil {
		return errors.Join(err, os.Remove(to))
	}
	if err := os.Rename(from, to); err != nil {
		return errors.Join(err, os.Remove(to))
	}
	return nil
}

// syncDir makes a new name durable if the file system can:
// some network file systems refuse to sync a directory.
func syncDir(dir string) error {
	d, err := os.Open(dir)
	if err != nil {
		return err
	}
	defer d.Close()
	if err := d.Sync(); err != nil && !unsupported(err) {
		return err
	}
	return nil
}
