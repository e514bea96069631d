package lines

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"io/fs"
	"os"
	"slices"
	"sync"
	"syscall"
	"time"

	"github.com/hashicorp/go-hclog"

	"paxos/internal/base/crc"
	"paxos/internal/sys/system"
	"paxos/list"
	"paxos/vfs"
)

// File is an output file that each run continues, so that it keeps the values that the list has trimmed.
// After a rotation, a new file continues it. File is safe for concurrent use.
//
// A second file has its position. Invariants:
//
//   - The bytes before the saved position are durable. Those after it may be incomplete after a crash. Unless a tail
//     proves them, they are overwritten with the same values. They are not cut off first, because the list may no
//     longer have them.
//   - Before a run writes to a file, the saved position names that file and the current boot.
//   - The first values in a file are synced before they count as written. A volume can fail without a reboot, and a file
//     that has lost all its values would look like one that was rotated.
//   - A failed read ends the run. It never counts as a mismatch.
type File struct {
	// AllowGap lets a new store begin beyond the position that an earlier one has left.
	AllowGap bool

	path  string
	store func() (string, error)
	log   hclog.Logger

	mu       sync.Mutex
	at       position
	tail     tail     // from the saved position to at
	tailFile *os.File // nil until the first Write or Flush
	resumes  bool     // at is valid for this file and this store
	file     *os.File // nil: it belongs to another user
	appends  bool     // file is in append mode; nothing is left to overwrite
	quiet    int      // calls of Poll since the last write to file
	rotated  []rotatedFile
	text     []byte
	err      error // the first one; nothing is written after it
}

// position states that the value at an index of a store's list begins at an offset of the file.
type position struct {
	Store  string `json:"store"`
	Index  uint64 `json:"index"`
	Offset int64  `json:"offset"`
	Sum    uint32 `json:"crc32c"` // of the summedBytes before Offset; it reveals a file that was replaced

	// A start needs these only if the file was rotated.
	Inode    uint64 `json:"inode,omitempty"`
	Boot     string `json:"boot,omitempty"`     // in which a run was writing; empty after a clean stop
	Leftover bool   `json:"leftover,omitempty"` // a crash has left bytes after Offset that no tail describes
}

const (
	positionSuffix = ".position"
	summedBytes    = 4 << 10
)

// IfGone is what a start does if the file was removed or emptied, and is not in its folder under another name.
type IfGone int

const (
	// ContinueIfGone assumes a rotation: the file continues with the next value.
	ContinueIfGone IfGone = iota
	// BeginIfGone ignores the saved position: the file is a new one.
	BeginIfGone
)

// ErrNotRegular is returned by OpenFile for a folder, a pipe or a device.
var ErrNotRegular = errors.New("not a regular file")

// Tests replace these to inject faults.
var (
	openFile = os.OpenFile
	readFile = os.ReadFile
	readerOf = func(file *os.File) io.ReaderAt { return file }
	appendTo = (*os.File).Write
)

// OpenFile returns the File at path. store returns the identity of the learner's store, which may not exist before the first
// Write or Flush. Until then, nothing that exists is changed: another process may still have the store and the file.
func OpenFile(path string, ifGone IfGone, store func() (string, error), log hclog.Logger) (*File, error) {
	f := &File{path: path, store: store, log: log, quiet: settlePolls}
	if err := f.load(ifGone); err != nil {
		return nil, errors.Join(err, f.close())
	}
	return f, nil
}

// load opens the file, and finds the position at which it continues, if any.
func (f *File) load(ifGone IfGone) error {
	_, err := os.Stat(f.path)
	missing := errors.Is(err, fs.ErrNotExist)
	if err := f.openOrCreate(); err != nil {
		return err
	}
	text, err := readFile(f.path + positionSuffix)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	var saved position
	if json.Unmarshal(text, &saved) != nil || saved.Offset < 0 {
		return nil
	}
	store, err := f.store()
	if err != nil {
		return err
	}
	record, err := readTails(f.path+tailSuffix, saved)
	if err != nil {
		return err
	}
	info, err := os.Stat(f.path)
	if f.file != nil {
		info, err = f.file.Stat() // the name may lead to another file by now
	}
	if err != nil {
		return err
	}
	gone := missing || info.Size() == 0 && !record.mayBeEmpty()
	if gone && ifGone == BeginIfGone {
		renamed, _, err := record.findRenamed(f.path)
		if renamed == nil {
			return err
		}
		_ = renamed.Close() // it was only read
	}
	switch {
	case info.Size() == 0 && saved.Store == store:
		f.resumes = true
		return f.loadRotated(record)
	case info.Size() == 0:
		f.at = record.least().end() // only to notice a gap
		f.log.Warn("the rotated output files are from an earlier store, so the new one may repeat their values", "file", f.path)
		return nil
	case f.file == nil:
		return nil
	}
	found, ok, err := record.find(f.file)
	if ok {
		f.tail = found
		f.at = found.end()
		f.resumes = saved.Store == store
	}
	return err
}

// openOrCreate opens the file at the path. It leaves f.file nil if the file belongs to another user.
func (f *File) openOrCreate() error {
	err := f.open(os.O_CREATE)
	if errors.Is(err, fs.ErrPermission) {
		if _, missing := os.Stat(f.path); missing == nil {
			return nil // a service manager has made it for stdout, or logrotate for root; it can still be put aside
		}
	}
	return err
}

// open opens the file at the path, with further flags. The earlier file must be closed, or kept elsewhere.
func (f *File) open(flags int) (err error) {
	f.file = nil
	f.appends = false
	if info, err := os.Stat(f.path); err == nil && !info.Mode().IsRegular() {
		return fmt.Errorf("%s is %w; redirect stdout instead", f.path, ErrNotRegular)
	}
	f.file, err = openFile(f.path, os.O_RDWR|flags, system.FileMode)
	return err
}

// sumOf returns the checksum of n bytes at an offset, and whether the file has them all.
func sumOf(file *os.File, offset, n int64) (sum uint32, whole bool, err error) {
	hash := crc32.New(crc.Table)
	read, err := io.Copy(hash, io.NewSectionReader(readerOf(file), offset, n))
	return hash.Sum32(), read == n, err
}

// sumBefore is sumOf for position.Sum.
func sumBefore(file *os.File, offset int64) (sum uint32, whole bool, err error) {
	n := min(offset, summedBytes)
	return sumOf(file, offset-n, n)
}

// Next returns the index of the value that the file needs next. A new file has none: it may begin anywhere.
// Next must not be called after Write, Flush or Poll.
func (f *File) Next() (index uint64, ok bool) { return f.at.Index, f.resumes }

// Write writes the count values of a block, which begin at index first.
func (f *File) Write(first uint64, count int, block []byte) error {
	return f.unlessFailed(func() error { return f.write(first, count, block) })
}

// unlessFailed runs a step under the lock, unless an earlier one has failed, and returns the first error.
func (f *File) unlessFailed(step func() error) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.err == nil {
		f.err = step()
	}
	return f.err
}

func (f *File) write(first uint64, count int, block []byte) (err error) {
	if f.text, err = appendLines(f.text[:0], count, block); err != nil {
		return err
	}
	if err := f.continueAt(first, f.text); err != nil || count == 0 {
		return err
	}
	// One of these tails fits whenever a kill comes.
	shorter := f.tail
	longer := shorter.with(count, f.text)
	if err := f.recordTails(longer, shorter); err != nil {
		return err
	}
	if f.appends {
		_, err = appendTo(f.file, f.text)
	} else {
		_, err = f.file.WriteAt(f.text, f.at.Offset)
	}
	if err != nil {
		return err
	}
	longer.Written = true
	f.quiet = 0
	f.tail = longer
	f.at = longer.end()
	if f.lacksFirstSync() {
		return f.sync()
	}
	return f.recordTails(longer, shorter) // the next start may not find the file to see which one fits
}

// lacksFirstSync reports whether the file has values, but no durable one.
func (f *File) lacksFirstSync() bool { return f.at.Offset > 0 && f.tail.After.Offset == 0 }

// begin precedes the first change of a run, whose first value has an index.
func (f *File) begin(index uint64) error {
	if !f.resumes {
		if f.at.Store != "" && index > f.at.Index && !f.AllowGap {
			return fmt.Errorf("%s is from an earlier store, and may lack the values at the indexes %d to %d, which were %w; move it and %s away, or use --allow-gap",
				f.path, f.at.Index, index-1, list.ErrTrimmed, f.path+positionSuffix)
		}
		store, err := f.store()
		if err != nil {
			return err
		}
		f.at = position{Store: store}
	}
	f.at.Boot = bootID()
	tailFile, err := openTail(f.path + tailSuffix)
	if err != nil {
		return err
	}
	// The tail holds the lock, because a rotation leaves it in place. A file system without locks does no harm to one learner.
	if errors.Is(system.Lock(tailFile), syscall.EWOULDBLOCK) {
		return errors.Join(fmt.Errorf("another learner writes %s; give each its own file", f.path), tailFile.Close())
	}
	f.tailFile = tailFile
	if f.resumes {
		return nil
	}
	return f.recordTails() // those of a deleted output may follow an equal position
}

// continueAt prepares the file for a text that begins with the value at an index. That is not
// the next one after a gap that the user allows. Content that the text would destroy is put aside.
func (f *File) continueAt(index uint64, text []byte) error {
	follows := f.resumes && index == f.at.Index
	if f.tailFile == nil {
		if err := f.begin(index); err != nil {
			return err
		}
	}
	f.resumes = true
	f.at.Index = index
	if err := f.chooseFile(follows, text); err != nil {
		return err
	}
	if !f.at.Leftover && !f.appends {
		// A write at an offset would leave a hole of zeros if it came just after a truncation.
		if err := system.SetAppend(f.file); err != nil {
			return err
		}
		f.appends = true
	}
	if f.at == f.tail.end() && !f.lacksFirstSync() {
		return nil
	}
	return f.sync()
}

// chooseFile makes f.file the file that gets a text, and f.at its place. follows is false if
// the text is not the one that an earlier run would have written there.
func (f *File) chooseFile(follows bool, text []byte) error {
	if f.file == nil {
		return f.putAside()
	}
	info, moved, err := f.stat()
	if err != nil {
		return err
	}
	f.at.Inode = system.Inode(info)
	f.at.Leftover = false
	beyond := info.Size() - f.at.Offset
	if beyond > 0 && follows && !f.appends && !system.Deleted(info) {
		// Even a rotated file is completed first, or two files would have these values.
		if f.at.Leftover, err = f.has(text[:min(int64(len(text)), beyond)]); err != nil || f.at.Leftover {
			return err
		}
	}
	switch {
	case moved:
		if beyond > 0 {
			f.warnOfRepeats()
		}
		return f.reopen()
	case beyond > 0:
		return f.putAside()
	case beyond < 0:
		f.log.Warn("the output file was truncated; a copy of it may lack its last values", "file", f.path, "before_index", f.at.Index,
			"remedy", "rotate it by renaming, without copytruncate")
		f.at.Offset = info.Size()
	}
	return nil
}

// has reports whether the file has a text at the position, apart from zeros, which a power failure leaves.
func (f *File) has(text []byte) (bool, error) {
	found, err := io.ReadAll(io.NewSectionReader(readerOf(f.file), f.at.Offset, int64(len(text))))
	return slices.EqualFunc(found, text, func(old, b byte) bool { return old == b || old == 0 }), err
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
	if err := f.open(os.O_CREATE | os.O_EXCL); err != nil {
		return err
	}
	return f.beginFile()
}

// beginFile moves the position to the start of a file that was just opened.
func (f *File) beginFile() error {
	f.at.Offset = 0
	f.quiet = settlePolls
	return f.chooseFile(false, nil)
}

// Flush makes the values durable, and records that the value at index next follows them.
func (f *File) Flush(next uint64) error {
	return f.unlessFailed(func() error {
		if err := f.continueAt(next, nil); err != nil {
			return err
		}
		return f.sync()
	})
}

// sync makes the values durable, and then their position.
func (f *File) sync() (err error) {
	if f.at == f.tail.After {
		return nil
	}
	if err := f.syncValues(); err != nil {
		return err
	}
	// If the file was truncated just now, the next write or start notices that.
	if f.at.Sum, _, err = sumBefore(f.file, f.at.Offset); err != nil {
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
	f.mu.Lock()
	defer f.mu.Unlock()
	err := f.err
	f.err = os.ErrClosed
	if f.tailFile == nil {
		return cmp.Or(err, f.close()) // the recovered tail may be that of a running process
	}
	if err == nil {
		f.at.Boot = ""
		err = f.continueAt(f.at.Index, nil) // reports a last rotation, and saves the changed position
	}
	return cmp.Or(err, f.watchRotated(settlePolls), f.tailFile.Close(), f.close())
}

func (f *File) close() error {
	if f.file == nil {
		return nil
	}
	return f.file.Close()
}
