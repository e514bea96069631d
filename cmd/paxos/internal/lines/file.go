package lines

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"time"

	"github.com/hashicorp/go-hclog"

	"paxos/vfs"
)

// File is an output file that each run continues, so that it keeps the values that the list has trimmed.
//
// A second file has its position. Invariant: the bytes before the saved position are durable. Those after it
// may be incomplete after a crash. They are overwritten with the same values, and not cut off first, because the
// list may no longer have them.
type File struct {
	path  string
	store func() string
	log   hclog.Logger

	at      position
	resumes bool     // at is from an earlier run, or this one has begun
	file    *os.File // nil: it belongs to another user
	written bool     // this run has had a value
	text    []byte
	err     error // the first one; nothing is written after it
}

// position states that the value at an index of a store's list begins at an offset of the file.
type position struct {
	Store  string `json:"store"`
	Index  uint64 `json:"index"`
	Offset int64  `json:"offset"`
}

const positionSuffix = ".position"

// OpenFile returns the File at path. store returns the identity of the learner's store, which may not exist before the
// first value. Until then, nothing that exists is changed: another process may still have the store and the file.
func OpenFile(path string, store func() string, log hclog.Logger) (*File, error) {
	f := &File{path: path, store: store, log: log}
	info, err := os.Stat(path)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return f, f.open()
	case err != nil:
		return nil, err
	case !info.Mode().IsRegular():
		return nil, fmt.Errorf("%s is not a regular file; redirect stdout instead", path)
	}
	saved, err := os.ReadFile(path + positionSuffix)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	f.resumes = json.Unmarshal(saved, &f.at) == nil && f.at.Store == store() && 0 <= f.at.Offset && f.at.Offset <= info.Size()
	if err = f.open(); !f.resumes && errors.Is(err, fs.ErrPermission) {
		return f, nil // a service manager has made it for stdout; it can still be put aside
	}
	return f, err
}

// Next returns the index of the value that the file needs next. A new file has none: it may begin anywhere.
func (f *File) Next() (index uint64, ok bool) { return f.at.Index, f.resumes }

// Write writes the count values of a block, which begin at index first.
func (f *File) Write(first uint64, count int, block []byte) error {
	if f.err == nil {
		f.err = f.write(first, count, block)
	}
	return f.err
}

func (f *File) write(first uint64, count int, block []byte) (err error) {
	f.written = true
	if !f.resumes || first != f.at.Index {
		if err := f.beginAt(first); err != nil {
			return err
		}
	}
	if f.text, err = appendLines(f.text[:0], count, block); err != nil {
		return err
	}
	if _, err := f.file.WriteAt(f.text, f.at.Offset); err != nil {
		return err
	}
	f.at.Index += uint64(count)
	f.at.Offset += int64(len(f.text))
	return nil
}

func (f *File) open() (err error) {
	f.file, err = os.OpenFile(f.path, os.O_WRONLY|os.O_CREATE, 0o666)
	return err
}

// beginAt continues with another value than the next one: in a new file, or after a gap that the user allows.
// If the file has content that this run cannot write again, it is kept under another name.
func (f *File) beginAt(index uint64) error {
	if !f.resumes {
		f.at = position{Store: f.store()}
	}
	info, err := os.Stat(f.path)
	if err != nil {
		return err
	}
	if info.Size() > f.at.Offset || f.file == nil {
		if err := f.putAside(); err != nil {
			return err
		}
	}
	f.resumes = true
	f.at.Index = index
	return f.Sync()
}

// putAside renames the file, and opens a new one.
func (f *File) putAside() error {
	kept := f.path + ".before-" + time.Now().UTC().Format("20060102T150405.000000Z")
	if err := errors.Join(f.close(), os.Rename(f.path, kept)); err != nil {
		return err
	}
	f.log.Warn("the output file cannot be continued, so a new one begins", "file", f.path, "kept_as", kept)
	f.at.Offset = 0
	return f.open()
}

// Sync makes the values durable, and then their position.
func (f *File) Sync() error {
	if f.err != nil || !f.written {
		return f.err
	}
	if f.err = f.file.Sync(); f.err == nil {
		saved, _ := json.Marshal(f.at) // it has only a string and numbers
		f.err = vfs.Replace(vfs.OS{}, f.path+positionSuffix, append(saved, '\n'))
	}
	return f.err
}

// Close syncs and closes the file, and returns the first error.
func (f *File) Close() error { return cmp.Or(f.Sync(), f.close()) }

func (f *File) close() error {
	if f.file == nil {
		return nil
	}
	return f.file.Close()
}
