package lines

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"time"

	"github.com/hashicorp/go-hclog"

	"paxos/internal/base/crc"
	"paxos/list"
	"paxos/vfs"
)

// File is an output file that each run continues, so that it keeps the values that the list has trimmed.
//
// A second file has its position. Invariant: the bytes before the saved position are durable. Those after it
// may be incomplete after a crash. Unless a tail proves them, they are overwritten with the same values. They are
// not cut off first, because the list may no longer have them.
type File struct {
	// AllowGap lets a new store begin beyond the position that an earlier one has left.
	AllowGap bool

	path  string
	store func() string
	log   hclog.Logger

	at       position
	tail     tail     // from the saved position to at
	tailFile *os.File // nil until the first Write or Flush
	resumes  bool     // at is valid for this file and this store
	file     *os.File // nil: it belongs to another user
	text     []byte
	err      error // the first one; nothing is written after it
}

// position states that the value at an index of a store's list begins at an offset of the file.
type position struct {
	Store  string `json:"store"`
	Index  uint64 `json:"index"`
	Offset int64  `json:"offset"`
	Sum    uint32 `json:"crc32c"` // of the summedBytes before Offset; it reveals a file that was replaced
}

const (
	positionSuffix = ".position"
	summedBytes    = 4 << 10
)

// OpenFile returns the File at path. store returns the identity of the learner's store, which may not exist before the first
// Write or Flush. Until then, nothing that exists is changed: another process may still have the store and the file.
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
	if err := f.open(); errors.Is(err, fs.ErrPermission) {
		return f, nil // a service manager has made it for stdout; it can still be put aside
	} else if err != nil {
		return nil, err
	}
	var at position
	if json.Unmarshal(saved, &at) != nil || at.Offset < 0 {
		return f, nil
	}
	if sum, err := f.sumBefore(at.Offset); err == nil && sum == at.Sum {
		f.at = at
		f.tail = tail{After: at}
		f.recoverTail()
		f.resumes = at.Store == store()
	}
	return f, nil
}

func (f *File) open() (err error) {
	f.file, err = os.OpenFile(f.path, os.O_RDWR|os.O_CREATE, 0o666)
	return err
}

func (f *File) sumBefore(offset int64) (uint32, error) {
	last := make([]byte, min(offset, summedBytes))
	_, err := f.file.ReadAt(last, offset-int64(len(last)))
	return crc.Of(last), err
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
	if f.text, err = appendLines(f.text[:0], count, block); err != nil {
		return err
	}
	if err := f.continueAt(first, f.text); err != nil {
		return err
	}
	if err := f.extendTail(count, f.text); err != nil {
		return err
	}
	if _, err := f.file.WriteAt(f.text, f.at.Offset); err != nil {
		return err
	}
	f.at.Index += uint64(count)
	f.at.Offset += int64(len(f.text))
	return nil
}

// continueAt prepares the file for a text that begins with the value at an index. That is not
// the next one after a gap that the user allows. Content that the text would destroy is put aside.
func (f *File) continueAt(index uint64, text []byte) error {
	follows := f.resumes && index == f.at.Index
	if !f.resumes {
		if f.at.Store != "" && index > f.at.Index && !f.AllowGap {
			return fmt.Errorf("%s is from an earlier store, and may lack the values at the indexes %d to %d, which were %w; move it away, or use --allow-gap",
				f.path, f.at.Index, index-1, list.ErrTrimmed)
		}
		f.at = position{Store: f.store()}
		f.resumes = true
	}
	f.at.Index = index
	if f.file == nil {
		return f.putAside()
	}
	info, err := f.file.Stat()
	if err != nil {
		return err
	}
	switch beyond := info.Size() - f.at.Offset; {
	case beyond > 0 && (!follows || !f.has(text[:min(int64(len(text)), beyond)])):
		return f.putAside()
	case beyond < 0: // it was emptied, for example by a log rotation
		f.at.Offset = info.Size()
	case follows:
		return nil
	}
	return f.sync()
}

// has reports whether the file has a text at the position, apart from zeros, which a power failure leaves.
func (f *File) has(text []byte) bool {
	found := make([]byte, len(text))
	_, err := f.file.ReadAt(found, f.at.Offset)
	return err == nil && slices.EqualFunc(found, text, func(old, b byte) bool { return old == b || old == 0 })
}

// putAside renames the file, and opens a new one.
func (f *File) putAside() error {
	if err := f.syncValues(); err != nil {
		return err
	}
	kept := f.path + ".before-" + time.Now().UTC().Format("20060102T150405.000000Z")
	if err := errors.Join(f.close(), os.Rename(f.path, kept)); err != nil {
		return err
	}
	f.log.Warn("the output file cannot be continued, so a new one begins", "file", f.path, "kept_as", kept)
	f.at.Offset = 0
	if err := f.open(); err != nil {
		return err
	}
	return f.sync()
}

// Flush makes the values durable, and records that the value at index next follows them.
func (f *File) Flush(next uint64) error {
	if f.Write(next, 0, nil) == nil {
		f.err = f.sync()
	}
	return f.err
}

// sync makes the values durable, and then their position.
func (f *File) sync() (err error) {
	if f.at == f.tail.After {
		return nil
	}
	if err := f.syncValues(); err != nil {
		return err
	}
	if f.at.Sum, err = f.sumBefore(f.at.Offset); err != nil {
		return err
	}
	f.tail = tail{After: f.at}
	text, _ := json.Marshal(f.at) // it has only a string and numbers
	return vfs.Replace(vfs.OS{}, f.path+positionSuffix, append(text, '\n'))
}

func (f *File) syncValues() error {
	if f.file == nil {
		return nil
	}
	err := f.file.Sync()
	if err != nil {
		_ = os.Remove(f.path + tailSuffix) // the page cache may keep bytes that the disk never gets
	}
	return err
}

// Close syncs and closes the file, and returns the first error.
func (f *File) Close() error {
	if f.tailFile == nil {
		return cmp.Or(f.err, f.close()) // the recovered tail may be that of a running process
	}
	if f.err == nil {
		f.err = f.sync()
	}
	return cmp.Or(f.err, f.tailFile.Close(), f.close())
}

func (f *File) close() error {
	if f.file == nil {
		return nil
	}
	return f.file.Close()
}
