package input

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"runtime"
	"sync/atomic"
	"syscall"
	"time"
)

// File is the part of an *os.File that this package uses.
type File interface {
	io.ReadSeeker
	io.ReaderAt
	Stat() (fs.FileInfo, error)
	Sync() error
}

// Regular returns the regular file behind a reader, which may be Watched, or nil. Its reads wait for no other process.
func Regular(r io.Reader) File {
	switch r := r.(type) {
	case Watched:
		return Regular(r.Reader)
	case keptOpen:
		return Regular(r.Reader)
	case File:
		if info, err := r.Stat(); err == nil && info.Mode().IsRegular() {
			return r
		}
	}
	return nil
}

// IsRegular reports whether [Regular] finds a file.
func IsRegular(r io.Reader) bool { return Regular(r) != nil }

// Sync makes a regular file durable, although it is open only for reading. It does
// nothing for other readers, and where the volume or the system does not allow it.
func Sync(r io.Reader) error {
	file := Regular(r)
	if file == nil || runtime.GOOS == "windows" { // Windows syncs only for writers
		return nil
	}
	err := file.Sync()
	for _, notAllowed := range []error{errors.ErrUnsupported, fs.ErrPermission, syscall.EINVAL, syscall.EROFS, syscall.EBADF} {
		if errors.Is(err, notAllowed) {
			return nil
		}
	}
	return err
}

const (
	// pollTime is how often a Growing looks for more text.
	pollTime = 50 * time.Millisecond
	// lastBytes is the size of Growing.last. It spans some lines of a log, so that it has their times.
	lastBytes = 1024
)

// Growing reads a regular file that is still being written. It never returns io.EOF.
type Growing struct {
	file  File
	last  []byte // the end of the text that Read has returned
	atEnd error
	waits atomic.Bool // see Wait
}

// NewGrowing returns a reader that begins at the file's offset. If the file ends within a line, Read
// waits for more, until the file is closed. If it ends after a line, Read returns atEnd, until Wait is called.
func NewGrowing(file File, atEnd error) *Growing { return &Growing{file: file, atEnd: atEnd} }

// Wait makes Read wait at every end of the file.
func (g *Growing) Wait() { g.waits.Store(true) }

func (g *Growing) Read(to []byte) (int, error) {
	offset, err := g.file.Seek(0, io.SeekCurrent)
	if err != nil {
		return 0, err
	}
	for ; ; time.Sleep(pollTime) {
		n, err := g.file.Read(to)
		if err != nil && err != io.EOF {
			return 0, err
		}
		// The check follows the read, so it also covers a truncation just before the read.
		if err := g.checkLast(offset); err != nil {
			return 0, err
		}
		if n > 0 || len(to) == 0 {
			g.last = append(g.last, to[max(n-lastBytes, 0):n]...)
			g.last = g.last[max(len(g.last)-lastBytes, 0):]
			return n, nil
		}
		inLine := len(g.last) > 0 && g.last[len(g.last)-1] != '\n'
		if !inLine && !g.waits.Load() {
			return 0, g.atEnd
		}
	}
}

// checkLast returns an error if the text before an offset is not the one that was read.
// The size would not show a file that was truncated and has grown again since the last read.
func (g *Growing) checkLast(offset int64) error {
	found := make([]byte, len(g.last))
	n, err := g.file.ReadAt(found, offset-int64(len(found)))
	if err != nil && err != io.EOF {
		return err
	}
	if !bytes.Equal(found[:n], g.last) {
		return fmt.Errorf("the file has shrunk or was overwritten after %d bytes were read; rotate a log by renaming it, "+
			"not with copytruncate, and continue as in docs/servers/audit-log.md", offset)
	}
	return nil
}
