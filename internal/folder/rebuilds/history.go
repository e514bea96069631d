package rebuilds

import (
	"fmt"
	"os"
	"path/filepath"
	"time"

	"paxos/internal/folder/datadir"
	"paxos/protocol"
	"paxos/vfs"
)

const timeLayout = "20060102T150405.000Z"

// BeforeName returns the name for a store that is replaced at a time, and kept.
func BeforeName(now time.Time) string { return datadir.BeforePrefix + now.UTC().Format(timeLayout) }

func recordName(at time.Time) string {
	return filepath.Join(datadir.Rebuilds, at.UTC().Format(timeLayout))
}

// Record durably counts a rebuild in a data folder.
func Record(dir string, now time.Time) error {
	return datadir.MakeSubfolder(dir, recordName(now))
}

// Expect records that a data folder is that of a member which has had a store. Records and marks imply it.
func Expect(dir string) error { return datadir.MakeSubfolder(dir, datadir.Rebuilds) }

// Times returns the times of the rebuilds in a data folder, in ascending order.
func Times(dir string) (times []time.Time) {
	names, _ := vfs.OS{}.List(filepath.Join(dir, datadir.Rebuilds)) // mostly there is no such folder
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
	return fmt.Errorf("it was rebuilt %d times within a day: replace the disk, or move %s away to allow more", recent, filepath.Join(dir, datadir.Rebuilds))
}

// SpareName returns the subfolder for an old store that may be deleted once a cluster has shown a whole copy.
// After a restore or a new founding, the folder serves another cluster, which has other names.
func SpareName(at time.Time, cluster protocol.ClusterID, founding protocol.FoundingID) string {
	return filepath.Join(recordName(at), fmt.Sprintf("%s-%s", cluster, founding))
}

// Spares returns the folders of all such stores.
func Spares(dir string) (spares []string) {
	for _, at := range Times(dir) {
		record := filepath.Join(dir, recordName(at))
		names, _ := vfs.OS{}.List(record) // what cannot be listed cannot be deleted
		for _, name := range names {
			if path := filepath.Join(record, name); datadir.HasStore(path) {
				spares = append(spares, path)
			}
		}
	}
	return spares
}

// HasSpares reports whether there are Spares.
func HasSpares(dir string) bool { return len(Spares(dir)) > 0 }

// Keep leaves one of the Spares of a data folder to the operator.
func Keep(dir, spare string) error {
	return rename(spare, filepath.Join(dir, datadir.BeforePrefix+filepath.Base(filepath.Dir(spare))))
}

// Delete deletes one of the Spares. Its folder stays.
func Delete(spare string) error {
	// A database that has failed in this process stays mapped, which would keep its disk space.
	database := filepath.Join(spare, datadir.Database)
	if info, err := os.Lstat(database); err == nil && info.Mode().IsRegular() {
		_ = os.Truncate(database, 0) // otherwise the space returns when the process ends
	}
	for _, part := range datadir.Parts() {
		if err := os.RemoveAll(filepath.Join(spare, part)); err != nil {
			return err
		}
	}
	return nil
}
