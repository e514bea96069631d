package testbed

import (
	"errors"
	"io/fs"
	"syscall"

	"paxos/internal/sys/platform"
	"paxos/internal/sys/system"
)

// file is a real file on a Volume. It is never really synced: the volume records what is durable.
type file struct {
	platform.File
	volume *Volume
	path   string
	inode  uint64
	wrote  bool // the volume may need this handle to undo a write
}

// write has what is needed to undo a write.
type write struct {
	file   platform.File
	offset int64
	old    []byte // the overwritten data
	size   int64  // of the file before the write
}

func (w write) undo() error {
	_, err := w.file.WriteAt(w.old, w.offset)
	return errors.Join(err, w.file.Truncate(w.size))
}

// OpenFile implements platform.Platform.
func (v *Volume) OpenFile(path string, flags int) (platform.File, error) {
	f := &file{volume: v, path: path}
	err := v.powered(func() (err error) {
		f.File, err = platform.OS{}.OpenFile(path, flags)
		return err
	})
	if err != nil {
		return nil, err
	}
	info, err := f.Stat()
	if err != nil {
		return nil, errors.Join(err, f.Close())
	}
	f.inode = system.Inode(info)
	system.DisableReadAhead(f.Fd()) // each write first reads what it overwrites, and the kernel would fill the cache with the zeros behind that
	return f, nil
}

func (f *file) ReadAt(p []byte, offset int64) (n int, err error) {
	if _, spoiled := f.volume.spoiled.Load(f.inode); spoiled {
		return 0, &fs.PathError{Op: "read", Path: f.path, Err: syscall.EIO}
	}
	err = f.volume.powered(func() error {
		n, err = f.File.ReadAt(p, offset)
		return err
	})
	return n, err
}

func (f *file) WriteAt(p []byte, offset int64) (n int, err error) {
	err = f.grow(offset+int64(len(p)), func(size int64) error {
		old := make([]byte, min(int64(len(p)), max(size-offset, 0)))
		if _, err := f.File.ReadAt(old, offset); err != nil {
			return err
		}
		if n, err = f.File.WriteAt(p, offset); n > 0 {
			f.wrote = true
			f.volume.unsynced[f.inode] = append(f.volume.unsynced[f.inode], write{file: f.File, offset: offset, old: old, size: size})
		}
		return err
	})
	return n, err
}

func (f *file) Allocate(size int64) error {
	return f.grow(size, func(int64) error { return f.File.Allocate(size) })
}

// grow runs an operation that extends the file to at least end, if there is space. It gets the present size.
func (f *file) grow(end int64, operation func(size int64) error) error {
	return f.volume.powered(func() error {
		info, err := f.Stat()
		if err != nil {
			return err
		}
		if more := end - info.Size(); more > 0 && more > f.volume.free() {
			return &fs.PathError{Op: "write", Path: f.path, Err: syscall.ENOSPC}
		}
		return operation(info.Size())
	})
}

// Truncate counts as a sync, as it may in a kernel.
func (f *file) Truncate(size int64) error {
	return f.volume.powered(func() error {
		delete(f.volume.unsynced, f.inode)
		return f.File.Truncate(size)
	})
}

func (f *file) Sync() error {
	f.volume.await(Syncs)
	return f.volume.powered(func() error {
		delete(f.volume.unsynced, f.inode)
		return nil
	})
}

// Close counts as a sync if this handle has written.
func (f *file) Close() error {
	f.volume.mu.Lock()
	defer f.volume.mu.Unlock()
	if f.wrote {
		delete(f.volume.unsynced, f.inode)
	}
	return f.File.Close()
}

// BypassCache does nothing: the kernel's cache is the device.
func (f *file) BypassCache(uint32) {}
