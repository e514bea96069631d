package storage

import (
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"path/filepath"

	"paxos/internal/folder/datadir"
	"paxos/vfs"
	"paxos/wal"
)

// JournalName is the folder of the journal that the stores beside it share; see Options.Journal.
const JournalName = "_journal"

// OpenJournal replays the journal of the stores in dir, none of which may be open, and begins a new one.
func OpenJournal(dir string) (*wal.Journal, error) {
	j, err := wal.OpenJournal(wal.Options{Dir: filepath.Join(dir, JournalName), LogID: 1 + rand.Uint64N(math.MaxUint64)})
	return j, JournalError(err, dir)
}

// ReplayJournal makes the stores in dir independent of their journal, if they have one.
func ReplayJournal(dir string) error {
	return JournalError(wal.ReplayJournal(vfs.OS{}, filepath.Join(dir, JournalName)), dir)
}

// CheckJournal returns what the replay of the journal of the stores in dir will find; see wal.CheckJournal.
func CheckJournal(dir string) (wal.Report, error) {
	return wal.CheckJournal(vfs.OS{}, filepath.Join(dir, JournalName))
}

// JournalError returns an error of the journal of the stores in dir as one of this package, or nil.
func JournalError(err error, dir string) error {
	if err = wrapDiskFull(classify(err), dir); errors.Is(err, ErrCorrupt) {
		return fmt.Errorf("%w; see docs/reference/recovery.md, A host's journal", err)
	}
	return err
}

// refuseLinked returns an error if the store may lack votes that only a journal has.
func refuseLinked(o Options) error {
	err := wal.CheckUnlinked(o.FS, filepath.Join(o.Dir, datadir.Log))
	if errors.Is(err, wal.ErrLinked) {
		return fmt.Errorf("%w: start and stop its host, with the folder %s beside the store; see docs/reference/recovery.md, A host's journal", err, JournalName)
	}
	return err
}

// refuseUnreplayed is refuseLinked for tools, which may salvage a store whose journal is gone.
func refuseUnreplayed(o Options) error {
	if o.Pinned || !wal.AwaitsReplay(o.FS, filepath.Join(o.Dir, datadir.Log), filepath.Join(o.Dir, "..", JournalName)) {
		return nil
	}
	return refuseLinked(o)
}
