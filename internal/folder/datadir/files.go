package datadir

import (
	"path/filepath"
	"slices"
	"strings"

	"paxos/internal/folder/diskread"
	"paxos/vfs"
)

// The names in a data folder. docs/internals/storage.md describes the contents.
const (
	Database      = "checkpoint.db"
	Log           = "log"
	Identity      = "identity"
	Founding      = "founding"
	DivergedFile  = "diverged"
	OutdatedFile  = "outdated"
	DisplacedFile = "displaced"
	Moved         = "moved"
	Restored      = "restored"
	Refused       = "refused"
	Features      = "features"
	Sightings     = "sightings"
	Scrub         = "scrub"
	Output        = "output"
	Lock          = "lock"
	Socket        = "inspect.sock"
	Rebuilds      = "rebuilds"
	Repair        = "repair"
	PlanName      = "plan"
	StagedName    = "store"

	Plan   = Repair + "/" + PlanName   // commits to the store in Staged
	Staged = Repair + "/" + StagedName // a new store, until it is in place
	Moving = Rebuilds + "/moving"      // an old store, while it makes way for an empty folder

	// Reserved is the identity of a store that does not exist yet. The rename that completes
	// the store uses the file up, so no second store can get that id.
	Reserved = Identity + UnfinishedSuffix

	BeforePrefix     = "before-" // of the folders with old stores that only an operator deletes
	UnfinishedSuffix = ".new"    // see vfs.Replace
)

// Kind is what a file means to the store in its folder.
type Kind uint8

// The kinds.
const (
	Unknown    Kind = iota
	Essential       // a store does not open without it
	Attached        // it moves with its store, which may lack it
	Mark            // the same, and a new store never has it
	Note            // it has the id of its store, so it can stay when that is replaced
	Fixture         // it belongs to the folder, and an empty one may have it
	Kept            // an old store
	Unfinished      // it was being written. So a folder with only identity.new has no store
)

// files is in the order in which a store is moved. Without the database, what remains
// is refused. So is what has arrived, without the identity.
var files = []struct {
	name string
	kind Kind
}{
	{Database, Essential}, {Log, Essential}, {Founding, Attached}, {Refused, Attached},
	{DivergedFile, Mark}, {OutdatedFile, Mark}, {DisplacedFile, Mark}, {Moved, Mark},
	{Identity, Essential},
	{Restored, Note}, {Features, Note}, {Sightings, Note}, {Scrub, Note}, {Output, Note},
	{Lock, Fixture}, {Socket, Fixture}, {Rebuilds, Fixture}, {Repair, Fixture}, {"lost+found", Fixture},
}

// KindOf returns the kind of a name in a data folder.
func KindOf(name string) Kind {
	for _, f := range files {
		switch name {
		case f.name:
			return f.kind
		case f.name + UnfinishedSuffix:
			return Unfinished
		}
	}
	if strings.HasPrefix(name, BeforePrefix) {
		return Kept
	}
	return Unknown
}

// Parts returns the names of all that moves with a store, in the order of the move.
func Parts() (names []string) {
	for _, f := range files {
		if f.kind == Essential || f.kind == Attached || f.kind == Mark {
			names = append(names, f.name)
		}
	}
	return names
}

// HasStore reports whether a folder has an essential part of a store.
func HasStore(dir string) bool {
	return slices.ContainsFunc(Parts(), func(name string) bool { return KindOf(name) == Essential && mayHave(dir, name) })
}

// HadStore reports whether a folder is known to be that of a member which has had a store.
func HadStore(dir string) bool { return mayHave(dir, Rebuilds) }

// IsReserved reports whether a server with --init-all has waited on a folder, and may still do so.
func IsReserved(dir string) bool {
	found, _ := diskread.Exists(filepath.Join(dir, Reserved))
	return found
}

// mayHave takes a volume that does not answer to have the file, because its absence would permit something.
func mayHave(dir, name string) bool {
	found, err := diskread.Exists(filepath.Join(dir, name))
	return found || err != nil
}

// MakeSubfolder durably creates the folder at a relative path in a data folder, and the data folder if it is missing.
// It creates each level by itself, because MkdirAll leaves the parents that it creates open to other users.
func MakeSubfolder(dir, name string) error {
	for level := range strings.SplitSeq("./"+filepath.ToSlash(name), "/") {
		dir = filepath.Join(dir, level)
		if err := (vfs.OS{}).MkdirAll(dir); err != nil {
			return err
		}
	}
	return nil
}
