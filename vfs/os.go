package vfs

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"

	"paxos/internal/sys/platform"
	"paxos/internal/sys/system"
)

// OS is the file system of the machine. The zero value is ready to use. New files get the mode 0640
// and new folders 0750, before the umask. A file or folder that root creates gets the owner of the
// folder that contains it.
type OS struct{}

var _ FS = OS{}

// Create implements [FS].
func (OS) Create(path string) (File, error) {
	return openWithRetry(path, os.O_RDWR|os.O_CREATE|os.O_EXCL)
}

// Open implements [FS].
func (OS) Open(path string) (File, error) { return openWithRetry(path, os.O_RDWR) }

// OpenRead implements [FS].
func (OS) OpenRead(path string) (File, error) { return openOS(path, os.O_RDONLY|system.OpenQuickly) }

// Remove implements [FS].
func (OS) Remove(path string) error { return os.Remove(path) }

// Rename implements [FS].
func (OS) Rename(oldPath, newPath string) error {
	if err := sameFolder(oldPath, newPath); err != nil {
		return err
	}
	return os.Rename(oldPath, newPath)
}

// List implements [FS].
func (OS) List(dir string) ([]string, error) {
	entries, err := os.ReadDir(dir) // sorted by name
	if err != nil {
		return nil, err
	}
	names := make([]string, len(entries))
	for i, e := range entries {
		names[i] = e.Name()
	}
	return names, nil
}

// MkdirAll implements [FS]. The entry of each folder is durable before anything is created in it.
// Missing parents get the mode 0755, because they may come to hold the folders of other users too.
func (o OS) MkdirAll(dir string) error {
	return mkdirAll(filepath.Clean(dir), system.FolderMode, o.SyncDir) // filepath.Dir takes "a" for the parent of "a/"
}

func mkdirAll(dir string, mode fs.FileMode, syncDir func(string) error) error {
	above := filepath.Dir(dir)
	info, err := os.Stat(dir)
	switch {
	case err == nil && info.IsDir():
		// The process that created the folder may have been killed before it synced the parent.
		// If this process may not open the parent, another user owns it and created this folder
		// too. Some file systems cannot sync folders.
		err := syncDir(above)
		if errors.Is(err, fs.ErrPermission) || errors.Is(err, syscall.EINVAL) || errors.Is(err, errors.ErrUnsupported) {
			return nil
		}
		return err
	case err == nil:
		return fmt.Errorf("vfs: make folder %s: %w", dir, syscall.ENOTDIR)
	case !errors.Is(err, fs.ErrNotExist):
		return err
	}
	if err := mkdirAll(above, system.ParentMode, syncDir); err != nil {
		return err
	}
	switch err := os.Mkdir(dir, mode); {
	case err == nil:
		inheritOwner(dir)
	case !errors.Is(err, fs.ErrExist):
		return err
	}
	return syncDir(above)
}

// inheritOwner calls system.InheritOwner for a new folder, unless a link to a file has replaced it.
func inheritOwner(dir string) {
	created, err := os.Open(filepath.Clean(dir))
	if err != nil {
		return
	}
	defer created.Close()
	if info, err := created.Stat(); err == nil && info.IsDir() {
		system.InheritOwner(created)
	}
}

// SyncDir implements [FS].
func (OS) SyncDir(dir string) error {
	// Only opening the folder needs a descriptor, so a failed sync is not repeated (rule 9).
	return RetryTooManyFiles(func() error { return platform.Of(dir).SyncDir(dir) })
}

// Size implements [FS].
func (OS) Size(path string) (int64, error) {
	info, err := os.Stat(path)
	if err != nil {
		return 0, err
	}
	return info.Size(), nil
}

// osFile implements [File] and [Allocator].
type osFile struct{ platform.File }

// openWithRetry opens a file that the store needs; an error would end the store.
func openWithRetry(path string, flags int) (f File, err error) {
	err = RetryTooManyFiles(func() error {
		f, err = openOS(path, flags)
		return err
	})
	return f, err
}

func openOS(path string, flags int) (File, error) {
	f, err := platform.Of(path).OpenFile(path, flags)
	if err != nil {
		return nil, err
	}
	return &osFile{f}, nil
}

func (f *osFile) Size() (int64, error) {
	info, err := f.Stat()
	if err != nil {
		return 0, err
	}
	return info.Size(), nil
}

func sameFolder(oldPath, newPath string) error {
	if filepath.Dir(oldPath) == filepath.Dir(newPath) {
		return nil
	}
	return fmt.Errorf("vfs: rename %s to %s: not in the same folder", oldPath, newPath)
}
