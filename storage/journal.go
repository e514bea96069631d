package storage

import (
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"

	"paxos/vfs"
	"paxos/wal"
)

// JournalName is the folder of the journal that the stores beside it share; see Options.Journal.
const JournalName = "_journal"

// OpenJournal replays the journal of the stores in dir, none of which may be open, and begins a new one.
func OpenJournal(dir string) (*wal.Journal, error) {
	logs, err := logsIn(dir)
	if err != nil {
		return nil, err
	}
	j, err := wal.OpenJournal(wal.Options{Dir: filepath.Join(dir, JournalName), LogID: 1 + rand.Uint64N(math.MaxUint64)}, logs)
	return j, wrapDiskFull(classify(err), dir)
}

// ReplayJournal makes the stores in dir independent of their journal, if they have one.
func ReplayJournal(dir string) error {
	logs, err := logsIn(dir)
	if err == nil {
		err = wal.ReplayJournal(vfs.OS{}, filepath.Join(dir, JournalName), logs)
	}
	return wrapDiskFull(classify(err), dir)
}

// logsIn returns where the stores in dir have their logs.
func logsIn(dir string) (logs []string, err error) {
	entries, err := os.ReadDir(dir)
	if errors.Is(err, os.ErrNotExist) {
		return nil, nil
	}
	for _, e := range entries {
		if e.Name() != "lost+found" { // only root may look into it
			logs = append(logs, filepath.Join(dir, e.Name(), LogName))
		}
	}
	return logs, err
}

// refuseLinked returns an error if the store may lack votes that only a journal has.
func refuseLinked(o Options) error {
	err := wal.CheckUnlinked(o.FS, filepath.Join(o.Dir, LogName))
	if errors.Is(err, wal.ErrLinked) {
		return fmt.Errorf("%w: start its host once, with the folder %s beside the store; if that is lost, remove the member and add it again", err, JournalName)
	}
	return err
}
