package lines

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"paxos/internal/sys/system"
)

const (
	// PollEvery is the interval between two calls of [File.Poll].
	PollEvery = 250 * time.Millisecond
	// settlePolls is how long a compressor may take from reading the end of a file to deleting it.
	settlePolls = int(5 * time.Second / PollEvery)
	// createWait is how long the program that has renamed the file may take to create the next one.
	createWait  = 500 * time.Millisecond
	createPause = 5 * time.Millisecond
)

// rotatedFile is an earlier file that is kept open to notice whether it is deleted too soon after its last write.
type rotatedFile struct {
	file  *os.File
	end   uint64 // the index after its last value
	quiet int    // as File.quiet
}

// Poll follows a rotation while no values arrive, and warns of one that may have lost values.
func (f *File) Poll() error {
	return f.unlessFailed(func() error {
		if f.tailFile == nil {
			return nil // see OpenFile
		}
		if err := f.continueAt(f.at.Index, nil); err != nil {
			return err
		}
		f.quiet = min(f.quiet+1, settlePolls)
		return f.watchRotated(1)
	})
}

// stat describes the open file, and reports whether the path no longer leads to it.
func (f *File) stat() (info fs.FileInfo, moved bool, err error) {
	named, err := os.Stat(f.path)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, false, err
	}
	info, err = f.file.Stat()
	return info, !os.SameFile(info, named), err
}

// reopen leaves a rotated file for the one at the path.
func (f *File) reopen() error {
	if err := f.syncValues(); err != nil { // the next position counts these values as durable
		return err
	}
	if f.quiet < settlePolls {
		f.rotated = append(f.rotated, rotatedFile{file: f.file, end: f.at.Index, quiet: f.quiet})
	} else if err := f.close(); err != nil {
		return err
	}
	// If this process were the first to create the file, logrotate would move it away, and a script might empty it.
	err := f.open(0)
	for end := time.Now().Add(createWait); err != nil && time.Now().Before(end); err = f.open(0) {
		time.Sleep(createPause)
	}
	if err != nil {
		err = f.openOrCreate()
	}
	if err != nil {
		return err
	}
	f.log.Info("the output file was rotated", "file", f.path, "first", f.at.Index)
	return f.beginFile()
}

// watchRotated warns of the rotated files that were deleted, and closes those that have settled after further polls.
// No writer can prevent that loss: the rename and the compressor's last read may both fall between its check and its write.
func (f *File) watchRotated(polls int) (failed error) {
	var watched []rotatedFile
	for _, r := range f.rotated {
		r.quiet += polls
		if info, err := r.file.Stat(); err != nil || system.Deleted(info) { // NFS reports a deleted file with an error
			f.log.Warn("the output file was deleted right after a write; a copy of it may lack its last values", "file", f.path, "before_index", r.end,
				"remedy", "rename it first and compress it later, as with delaycompress")
		} else if r.quiet < settlePolls {
			watched = append(watched, r)
			continue
		}
		failed = errors.Join(failed, r.file.Close())
	}
	f.rotated = watched
	return failed
}

// loadRotated finds the position if the file at the path is empty. If in doubt, it repeats values and skips none.
func (f *File) loadRotated(r record) error {
	f.tail = r.least()
	f.at = f.tail.end()
	if r.empty() {
		return nil // the earlier run's file was empty, too
	}
	if ok, err := f.resumeRenamed(r); ok || err != nil {
		return err
	}
	if f.at.Offset > 0 {
		f.log.Warn("the output file was removed or emptied, so it continues without the earlier values", "file", f.path, "first", f.at.Index,
			"remedy", "none after a rotation; to get all values again, stop the learner and delete "+f.path+positionSuffix)
	}
	f.at.Offset = 0
	if !r.exact() {
		f.warnOfRepeats()
	}
	return nil
}

// resumeRenamed continues the earlier run's file, if it is still in the folder, as if the rotation came after this start.
func (f *File) resumeRenamed(r record) (bool, error) {
	file, found, err := r.findRenamed(f.path)
	if file == nil {
		return false, err
	}
	err = f.close()
	f.file = file
	f.tail = found
	f.at = found.end()
	return true, err
}

// findRenamed opens the run's file if it is beside path under another name, and returns its tail. Otherwise the file is nil.
func (r record) findRenamed(path string) (*os.File, tail, error) {
	file, err := r.openRenamed(path)
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, fs.ErrPermission) {
		return nil, tail{}, nil
	} else if err != nil {
		return nil, tail{}, err
	}
	found, ok, err := r.find(file)
	// The checksum of saved values identifies the file, even if a failed volume has lost its tail.
	if !ok || r.saved.Offset == 0 && found.Values < r.least().Values { // another file has got the inode
		return nil, tail{}, errors.Join(err, file.Close())
	}
	return file, found, nil
}

// openRenamed opens the file beside path that has the run's inode, a name that begins like that of path,
// and a size that the run can have left.
func (r record) openRenamed(path string) (*os.File, error) {
	dir := filepath.Dir(path)
	name := filepath.Base(path)
	entries, err := os.ReadDir(dir)
	if err != nil {
		return nil, err
	}
	stem := strings.TrimSuffix(name, filepath.Ext(name))
	own := []string{name, name + positionSuffix, name + tailSuffix}
	for _, entry := range entries {
		if !entry.Type().IsRegular() || !strings.HasPrefix(entry.Name(), stem) || slices.Contains(own, entry.Name()) {
			continue
		}
		info, err := entry.Info()
		if errors.Is(err, fs.ErrNotExist) {
			continue
		} else if err != nil {
			return nil, err
		}
		fits := info.Size() == 0 && r.mayBeEmpty() || info.Size() > 0 && !r.empty()
		if system.Inode(info) == r.saved.Inode && fits {
			return os.OpenFile(filepath.Join(dir, entry.Name()), os.O_RDWR, 0)
		}
	}
	return nil, fs.ErrNotExist
}

func (f *File) warnOfRepeats() {
	f.log.Warn("the output file may repeat the last values of the rotated one", "file", f.path, "first", f.at.Index,
		"remedy", "compare the two files; keep the latest rotated file uncompressed and in the same folder")
}
