package diskread

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"time"

	"paxos/internal/sys/system"
	"paxos/vfs"
)

var (
	// ErrBadBlock matches the error of a read that fails repeatedly, on a volume that answers other reads.
	ErrBadBlock = errors.New("bad block")
	// ErrPassed is returned by File.Faulted if the page can be read again. It matches syscall.EIO.
	ErrPassed = fmt.Errorf("a page could not be read for a moment: %w", syscall.EIO)
)

const (
	// Attempts is how often in a row a read must fail. It is small, because each can take a disk seconds.
	Attempts = 3
	// A read waits for a volume that does not answer, at most for this many pauses.
	maxPauses = 30
	pause     = 100 * time.Millisecond
	// maxProbes is the number of other files that must fail, in a folder that has so many.
	maxProbes = 8
)

// File is an open file whose reads are tried again.
type File struct {
	FS    vfs.FS
	Path  string
	Under io.ReaderAt
}

// SystemFile is a file of the operating system, unlike one of a simulated disk.
type SystemFile interface{ Fd() uintptr }

// ReadAt implements io.ReaderAt. Its errors also match those of the system.
func (f File) ReadAt(p []byte, off int64) (int, error) {
	failures := 0 // since the volume last failed to answer
	for pauses := 0; ; {
		n, err := f.Under.ReadAt(p, off)
		if !errors.Is(err, syscall.EIO) {
			return n, err
		}
		if f.volumeAnswers() {
			if failures++; failures == Attempts {
				return n, fmt.Errorf("%w: %w", ErrBadBlock, err)
			}
			continue
		}
		if pauses++; pauses > maxPauses {
			return n, fmt.Errorf("%w: the volume does not answer", err)
		}
		failures = 0
		if _, ok := f.Under.(SystemFile); ok { // a simulated disk does not change while its caller waits
			time.Sleep(pause)
		}
	}
}

// Faulted returns why a memory map of the file has faulted at an offset: ErrPassed,
// io.EOF if the file is shorter, or another error of ReadAt.
func (f File) Faulted(off int64) error {
	if _, err := f.ReadAt(make([]byte, 1), off); err != nil {
		return err
	}
	return ErrPassed
}

// volumeAnswers reports whether another file of the folder can be read, or there is none to try.
func (f File) volumeAnswers() bool {
	dir := filepath.Dir(f.Path)
	names, err := f.FS.List(dir)
	if err != nil {
		return false
	}
	failed := 0
	for _, name := range names {
		if name == filepath.Base(f.Path) {
			continue
		}
		n, err := probe(f.FS, filepath.Join(dir, name))
		if n > 0 {
			return true
		}
		if IsOutage(err) { // folders, sockets and empty files show nothing
			failed++
		}
		if failed == maxProbes {
			break
		}
	}
	return failed == 0
}

// probe reads the first block of a file from the device. The kernel's cache would answer for a volume that is gone.
func probe(fsys vfs.FS, path string) (int, error) {
	file, err := fsys.OpenRead(path)
	if err != nil {
		return 0, err
	}
	defer file.Close()
	if f, ok := file.(SystemFile); ok {
		system.BypassCache(f.Fd(), vfs.BlockBytes)
	}
	return file.ReadAt(vfs.Aligned(vfs.BlockBytes), 0)
}

// ReadFile reads the first bytes of a file, no more than most.
func ReadFile(fsys vfs.FS, path string, most int64) ([]byte, error) {
	file, err := fsys.OpenRead(path)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	return io.ReadAll(io.NewSectionReader(File{FS: fsys, Path: path, Under: file}, 0, most))
}

// IsBadBlock reports whether err matches ErrBadBlock.
func IsBadBlock(err error) bool { return errors.Is(err, ErrBadBlock) }

// outageErrors are EIO, and what network volumes and detached devices return in its place.
var outageErrors = append([]syscall.Errno{syscall.EIO, syscall.ESTALE, syscall.ENOTCONN, syscall.ETIMEDOUT, syscall.ENODEV}, system.LinkErrors...)

// IsOutage reports whether err shows that a volume has not answered.
func IsOutage(err error) bool {
	matches := func(errno syscall.Errno) bool { return errors.Is(err, errno) }
	return !IsBadBlock(err) && slices.ContainsFunc(outageErrors, matches)
}

// Exists reports whether there is anything at a path. The error is an outage, which must not pass for a missing file.
func Exists(path string) (bool, error) {
	_, err := os.Lstat(path)
	if IsOutage(err) {
		return false, err
	}
	return err == nil, nil
}
