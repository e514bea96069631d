package rebuilds

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"paxos/internal/diskread"
	"paxos/storage"
	"paxos/vfs"
)

const (
	// Name is the name of the subfolder in a data folder.
	Name = "rebuilds"
	// BeforePrefix begins the names of the subfolders with old stores that only an operator deletes.
	BeforePrefix = "before-"

	timeLayout = "20060102T150405.000Z"
)

// BeforeName returns the name for a store that is replaced at a time, and kept.
func BeforeName(now time.Time) string { return BeforePrefix + now.UTC().Format(timeLayout) }

func recordPath(dir string, at time.Time) string {
	return filepath.Join(dir, Name, at.UTC().Format(timeLayout))
}

// Record durably counts a rebuild in a data folder.
func Record(dir string, now time.Time) error { return vfs.OS{}.MkdirAll(recordPath(dir, now)) }

// Expect records that a data folder is that of a member which has had a store. Records and marks imply it.
func Expect(dir string) error { return vfs.OS{}.MkdirAll(filepath.Join(dir, Name)) }

// Expected reports whether that is recorded, so that only a rebuild may create a store in the folder.
func Expected(dir string) bool { return mayExist(filepath.Join(dir, Name)) }

// Times returns the times of the rebuilds in a data folder, in ascending order.
func Times(dir string) (times []time.Time) {
	names, _ := vfs.OS{}.List(filepath.Join(dir, Name)) // mostly there is no such folder
	for _, name := range names {
		if at, err := time.Parse(timeLayout, name); err == nil {
			times = append(times, at)
		}
	}
	return times
}

// DailyLimit is the number of rebuilds within a day after which a disk counts as dying.
const DailyLimit = 5

// CheckLimit returns an error if a data folder has reached the DailyLimit.
func CheckLimit(dir string, now time.Time) error {
	recent := 0
	for _, at := range Times(dir) {
		if now.Sub(at).Abs() < 24*time.Hour { // the clock may have been set back
			recent++
		}
	}
	if recent < DailyLimit {
		return nil
	}
	return fmt.Errorf("it was rebuilt %d times within a day: replace the disk, or move %s away to allow more", recent, filepath.Join(dir, Name))
}

// Mark is a failure that only a running store shows. It tells the next start to rebuild that store.
type Mark string

// The marks.
const (
	Damaged    Mark = "damaged"
	Mismatched Mark = "mismatched" // the other members know another store under its number
)

// path returns "" if the identity cannot be read. Such a store is refused without a mark.
func (m Mark) path(dir string) string {
	identity, err := storage.ReadIdentity(dir)
	if err != nil {
		return ""
	}
	return filepath.Join(dir, Name, fmt.Sprintf("%s-%s", m, identity.Store))
}

// Set marks the store in a data folder.
func (m Mark) Set(dir string) error {
	if path := m.path(dir); path != "" {
		return vfs.OS{}.MkdirAll(path)
	}
	return Expect(dir)
}

// IsSet reports whether the store in a data folder has the mark.
func (m Mark) IsSet(dir string) bool { return exists(m.path(dir)) }

// Unmark removes the marks of the store in a data folder. One that remains only causes another attempt.
func Unmark(dir string) {
	_ = os.Remove(Damaged.path(dir))
	_ = os.Remove(Mismatched.path(dir))
}

// exists reports whether a path is known to exist.
func exists(path string) bool {
	found, _ := diskread.Exists(path)
	return found
}

// mayExist is exists for a path whose absence would permit something.
func mayExist(path string) bool {
	found, err := diskread.Exists(path)
	return found || err != nil
}

// CheckWritable returns an error if a data folder does not take a new file.
func CheckWritable(dir string) error {
	probe := filepath.Join(dir, Name, "probe")
	return cmp.Or(Expect(dir), vfs.Replace(vfs.OS{}, probe, make([]byte, vfs.BlockBytes)), os.Remove(probe))
}
