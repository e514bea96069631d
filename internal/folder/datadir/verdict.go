package datadir

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"

	"paxos/acceptor"
	"paxos/internal/folder/diskread"
	"paxos/protocol"
	"paxos/vfs"
)

// The errors that package storage exports and describes.
var (
	ErrCorrupt  = errors.New("store is damaged")
	ErrForeign  = errors.New("another store")
	ErrDiverged = errors.New("this replica differs from a majority")
	ErrOutdated = fmt.Errorf("%w: it is an older copy, and has lost promises or votes", ErrCorrupt)
)

// State is what the marks in a folder show about its store.
type State uint8

// The states. Of several, the first one counts.
const (
	Unmarked   State = iota
	Repairing        // a repair has committed to a new store, which would discard any vote cast meanwhile (rules 2 and 10)
	HalfMoved        // a rebuild has moved a part of the store
	Diverged         // its state has differed from that of a majority
	Outdated         // it is an older copy
	Displaced        // it has founded a cluster alone, in the place of another cluster's voter, or was about to found one beside a listed peer
	Mismatched       // the others know another store under its id; only a start that rebuilds stores heeds this
	Failed           // it has failed while it ran, but may open again; the same
	Unreadable       // a mark cannot be read
)

// states has the mark of each State. A mark names its store, so it has no effect on a later one.
var states = [Unreadable]struct {
	path   string // in the folder; if it ends with a dash, the store's id follows
	class  error
	advice string // has a verb for the path
}{
	Repairing: {Plan, ErrForeign, ": an interrupted repair has made a new one, which is not in its place yet (%s): run paxos repair on the folder again, to finish it"},
	HalfMoved: {Moving, ErrCorrupt, ": an interrupted rebuild has left a part of it in %s: start the server, or run paxos repair on the folder"},
	Diverged:  {DivergedFile, ErrDiverged, ", as the file %s records: " + Remedy},
	Outdated:  {OutdatedFile, ErrOutdated, ", as the file %s records: " + Remedy},
	Displaced: {DisplacedFile, acceptor.ErrStoreMismatch, ": the store has founded a cluster of its own, or was about to, but another cluster has a member at its address or in its cluster file: " +
		"put the original folder back, or remove that member, add it again, and start with an empty folder and --join (Options.Join); " +
		"if the cluster file was wrong at a first start, correct it and empty the folder; if the other cluster is obsolete, stop its nodes and delete %s"},
	Mismatched: {Rebuilds + "/mismatched-", acceptor.ErrStoreMismatch, ": the other members have stopped this store, as %s records: put the original folder back, or " + Remedy},
	Failed:     {Rebuilds + "/damaged-", ErrCorrupt, ": it has failed while it ran, as %s records: check the disk; --auto-rebuild (Options.AutoRebuild) replaces the store"},
}

// Verdict is the result of Judge.
type Verdict struct {
	State State
	Path  string // of the mark
	Err   error  // the reason with its remedy; nil for Unmarked
}

// Fit reports whether no mark keeps the store from voting.
func (v Verdict) Fit() bool { return v.State == Unmarked || v.State == Mismatched || v.State == Failed }

// Interrupted reports whether the files in the folder may be only a part of a store, or parts of two.
func (v Verdict) Interrupted() bool { return v.State == Repairing || v.State == HalfMoved }

// Judge returns the verdict on the store with an id. If the id is unknown (0), the file that marks any store counts.
func Judge(fsys vfs.FS, dir string, store protocol.StoreID) Verdict {
	for s := Repairing; s < Unreadable; s++ {
		path := s.path(dir, store)
		switch err := s.find(fsys, dir, store); {
		case err == nil:
			return Verdict{s, path, s.Err(dir, store)}
		case IsAbsent(err):
		case s <= HalfMoved: // the files may not be one store
			return Verdict{s, path, err}
		default:
			return Verdict{Unreadable, path, err}
		}
	}
	if _, err := ReadMove(fsys, dir); err != nil {
		return Verdict{Unreadable, filepath.Join(dir, Moved), err}
	}
	return Verdict{}
}

// Err returns the reason and the remedy for a store with the mark of s.
func (s State) Err(dir string, store protocol.StoreID) error {
	return fmt.Errorf("%w"+states[s].advice, states[s].class, s.path(dir, store))
}

func (s State) path(dir string, store protocol.StoreID) string {
	path := filepath.Join(dir, states[s].path)
	if strings.HasSuffix(path, "-") {
		path += store.String()
	}
	return path
}

// find returns nil if a store has the mark of s.
func (s State) find(fsys vfs.FS, dir string, store protocol.StoreID) error {
	path := s.path(dir, store)
	if KindOf(states[s].path) != Mark { // its name is enough
		_, err := fsys.Size(path)
		if err == nil && s == Repairing { // the identity is moved last
			_, err = fsys.Size(filepath.Join(dir, Staged, Identity))
		}
		return err
	}
	text, err := readMark(fsys, path)
	// A damaged mark counts for every store.
	if found := markedStore.FindStringSubmatch(text); found != nil && store != 0 && fmt.Sprintf("%016s", found[1]+found[2]) != store.String() {
		return fs.ErrNotExist
	}
	return err
}

// markedStore finds the id in a mark, which has only that, or the text of the identity.
var markedStore = regexp.MustCompile(`^([0-9a-f]{16})$|\nstore ([0-9a-f]+)\n`)

func readMark(fsys vfs.FS, path string) (string, error) {
	text, err := diskread.ReadFile(fsys, path, vfs.BlockBytes)
	if diskread.IsBadBlock(err) {
		err = fmt.Errorf("%w: %w", ErrCorrupt, err)
	}
	return string(text), err
}

// IsAbsent reports whether err means that there is nothing at a path.
func IsAbsent(err error) bool {
	return errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.ENOTDIR)
}

// Set durably marks a store as Displaced, Mismatched or Failed. An open storage.Store writes the marks that have its identity.
func (s State) Set(dir string, store protocol.StoreID) error {
	if s == Displaced {
		return vfs.Replace(vfs.OS{}, s.path(dir, store), []byte(store.String()))
	}
	return MakeSubfolder(dir, s.path("", store))
}

// Unmark removes the marks that request a rebuild. One that remains only causes another attempt.
func Unmark(dir string, store protocol.StoreID) {
	_ = vfs.OS{}.Remove(Failed.path(dir, store))
	_ = vfs.OS{}.Remove(Mismatched.path(dir, store))
}

// Move is the content of the file Moved: a new address that the cluster does not know yet. The
// operator creates it in the moved store only, not in a copy: peers connect to the new
// address, and a copy would vote there with outdated promises.
type Move struct {
	Store   protocol.StoreID `json:"store"`   // it is valid for this store only
	Address string           `json:"address"` // the new host:port
}

// ReadMove returns the Move in a folder, or zero if there is none.
func ReadMove(fsys vfs.FS, dir string) (m Move, err error) {
	path := filepath.Join(dir, Moved)
	switch text, err := readMark(fsys, path); {
	case IsAbsent(err):
	case err != nil:
		return m, err
	case json.Unmarshal([]byte(text), &m) != nil:
		return Move{}, fmt.Errorf("%w: %s has no address: run 'paxos member move' again", ErrCorrupt, path)
	}
	return m, nil
}
