package rebuilds

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math"
	"os"
	"path/filepath"
	"syscall"
	"time"

	"paxos/internal/folder/datadir"
	"paxos/internal/folder/diskread"
	"paxos/internal/sys/system"
	"paxos/storage"
	"paxos/vfs"
)

// Invariant: after a crash at any step, the folder has the old store, the new one, or a verdict that is
// datadir.Verdict.Interrupted. Lock undoes what precedes the commit point, and Finish does what follows it.

// Folder is a locked data folder. Close releases it.
type Folder struct {
	io.Closer
	// Step is called before every change on disk. An error ends the work there, so tests can simulate crashes.
	Step func(what string) error
	dir  string
}

// Lock locks a data folder, which it creates if necessary.
func Lock(dir string) (f *Folder, err error) {
	f = &Folder{dir: dir, Step: func(string) error { return nil }}
	if _, err = os.Stat(dir); err != nil {
		err = vfs.OS{}.MkdirAll(dir)
	}
	if err == nil {
		f.Closer, err = vfs.OS{}.Lock(f.path(datadir.Lock))
	}
	if err != nil {
		return nil, lockError(dir, err)
	}
	if err := f.undo(); err != nil {
		return nil, errors.Join(fmt.Errorf("undo the interrupted rebuild in %s: %w", dir, err), f.Close())
	}
	return f, nil
}

// LockReadOnly locks a data folder that cannot be written. Only Close may be called on the result.
func LockReadOnly(dir string) (*Folder, error) {
	file, err := os.Open(filepath.Join(dir, datadir.Lock))
	if errors.Is(err, fs.ErrNotExist) { // it was deleted, or not copied; see vfs.OS.Lock
		file, err = os.Open(dir)
	}
	if err != nil {
		return nil, lockError(dir, err)
	}
	if err := system.Lock(file); err != nil {
		_ = file.Close() // nothing was written
		return nil, lockError(dir, err)
	}
	return &Folder{dir: dir, Closer: file}, nil
}

func lockError(dir string, err error) error {
	if errors.Is(err, vfs.ErrLocked) || errors.Is(err, syscall.EWOULDBLOCK) {
		return fmt.Errorf("%w: %s: stop the process that uses it first", storage.ErrLocked, dir)
	}
	return fmt.Errorf("lock %s: %w", dir, datadir.Denied(err, dir))
}

// Replacement describes how a store is replaced. It is the content of the file datadir.Plan.
type Replacement struct {
	Aside   string                 `json:"before"` // the subfolder for the old store
	Consent any                    `json:"plan"`   // what the user has agreed to, for the run that finishes it
	Build   func(dir string) error `json:"-"`      // makes the new store; nil: the node makes it when it joins
}

// Replace replaces the store, and returns r.Aside, or "" if there was nothing to put there.
func (f *Folder) Replace(r Replacement) (aside string, err error) {
	if err := checkReplaceable(f.dir); err != nil {
		return "", err
	}
	if err := f.remove(datadir.Repair); err != nil {
		return "", err
	}
	if r.Build == nil {
		// No operator empties a durable machine here. Without an id, its marker counts for every store.
		restored, err := diskread.Exists(f.path(datadir.Restored))
		if restored {
			err = f.write(datadir.Restored, nil)
		}
		if err != nil {
			return "", err
		}
		if err := f.vacate(datadir.Moving, datadir.Parts()); err != nil || os.Remove(f.path(datadir.Moving)) == nil {
			return "", err
		}
		return r.Aside, f.move(datadir.Moving, r.Aside) // the commit point
	}
	if err := datadir.MakeSubfolder(f.dir, datadir.Repair); err != nil {
		return "", err
	}
	err = r.Build(f.path(datadir.Staged))
	if err == nil {
		err = CheckRoom(f.dir, 0, Reserve{}) // for the move of the old store
	}
	if err != nil {
		return "", errors.Join(err, f.remove(datadir.Repair)) // it may have filled the volume
	}
	plan, err := json.Marshal(r)
	if err != nil {
		return "", err
	}
	if err := f.write(datadir.Plan, plan); err != nil { // the commit point
		return "", err
	}
	return f.Finish()
}

// ReadPlan reads the Replacement that a folder has committed to into r.
func ReadPlan(dir string, r *Replacement) error {
	path := filepath.Join(dir, datadir.Plan)
	data, err := os.ReadFile(path)
	if err != nil {
		return fmt.Errorf("read the plan of a repair: %w", err)
	}
	if json.Unmarshal(data, r) != nil || datadir.KindOf(r.Aside) != datadir.Kept || filepath.Base(r.Aside) != r.Aside {
		return fmt.Errorf("%s is not a repair plan: %q", path, data)
	}
	return nil
}

// Finish is the part of Replace after the plan is written, no matter where it was interrupted.
func (f *Folder) Finish() (aside string, err error) {
	var r Replacement
	if err := ReadPlan(f.dir, &r); err != nil {
		return "", err
	}
	// The process may have been killed between a rename and its sync, and the next steps rely on every rename that is visible.
	for _, name := range []string{"", datadir.Repair, datadir.Staged, r.Aside} {
		if err := f.change("sync", name, vfs.OS{}.SyncDir); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return "", err
		}
	}
	if err := f.install(r.Aside); err != nil {
		return "", fmt.Errorf("install the new store: %w; run the repair again to finish it", err)
	}
	if os.Remove(f.path(r.Aside)) == nil { // nothing was there
		r.Aside = ""
	}
	return r.Aside, f.remove(datadir.Repair)
}

// install does every step that is not done yet. The parts that are still staged show which these are.
func (f *Folder) install(aside string) error {
	staged, err := f.partsIn(datadir.Staged)
	if err != nil || !staged[datadir.Identity] {
		return err
	}
	var old []string
	for _, part := range datadir.Parts() {
		mayBeNew := !staged[datadir.Database] && !staged[part] && datadir.KindOf(part) != datadir.Mark
		if !mayBeNew && part != datadir.Identity {
			old = append(old, part)
		}
	}
	if err := f.vacate(aside, old); err != nil {
		return err
	}
	// The identity is copied and then overwritten, so that the folder always shows whose it is.
	identity, err := diskread.ReadFile(vfs.OS{}, f.path(datadir.Identity), math.MaxInt64)
	if err == nil {
		err = f.write(filepath.Join(aside, datadir.Identity), identity)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) && !diskread.IsBadBlock(err) {
		return err
	}
	return f.moveParts(datadir.Staged, "", datadir.Parts(), f.move)
}

// vacate moves parts of the old store to a subfolder.
func (f *Folder) vacate(to string, parts []string) error {
	if err := f.remove(datadir.Reserved); err != nil { // the next store must not take this id
		return err
	}
	if err := f.makeFolder(to); err != nil {
		return err
	}
	return f.moveParts("", to, parts, f.moveOld)
}

// undo puts a half-moved store back.
func (f *Folder) undo() error {
	if found, err := diskread.Exists(f.path(datadir.Moving)); !found {
		return err
	}
	moved, movedErr := f.partsIn(datadir.Moving)
	inPlace, placeErr := f.partsIn("")
	if err := cmp.Or(movedErr, placeErr); err != nil {
		return err
	}
	// An interrupted moveEntries leaves a log in both places. The database leaves before
	// the log, so it must return after it: otherwise a crash here would look like two stores.
	if moved[datadir.Log] && inPlace[datadir.Log] && !inPlace[datadir.Database] {
		if err := f.moveEntries(filepath.Join(datadir.Moving, datadir.Log), datadir.Log); err != nil {
			return err
		}
		return f.undo()
	}
	for part := range moved {
		if moved[part] && inPlace[part] { // an operator has put another store there
			return f.move(datadir.Moving, BeforeName(time.Now()))
		}
	}
	if err := f.moveParts(datadir.Moving, "", datadir.Parts(), f.move); err != nil {
		return err
	}
	return os.Remove(f.path(datadir.Moving))
}

func (f *Folder) partsIn(subfolder string) (found map[string]bool, err error) {
	found = map[string]bool{}
	for _, part := range datadir.Parts() {
		if found[part], err = diskread.Exists(filepath.Join(f.dir, subfolder, part)); err != nil {
			return nil, err
		}
	}
	return found, nil
}

// moveParts moves those of the parts that exist from one subfolder to another.
func (f *Folder) moveParts(from, to string, parts []string, move func(from, to string) error) error {
	found, err := f.partsIn(from)
	for _, part := range parts {
		if err == nil && found[part] {
			err = move(filepath.Join(from, part), filepath.Join(to, part))
		}
	}
	return err
}

// moveOld is move for the old store. An overlay file system renames the files of its lower layers, but not their folders.
// The new store must not move this way, because install would take a half of its log for the old one.
func (f *Folder) moveOld(from, to string) error {
	err := f.move(from, to)
	if !errors.Is(err, syscall.EXDEV) && !errors.Is(err, fs.ErrExist) { // the target exists after an interrupted moveEntries
		return err
	}
	if info, statErr := os.Lstat(f.path(from)); statErr != nil || !info.IsDir() {
		return err
	}
	return f.moveEntries(from, to)
}

// moveEntries moves a folder entry by entry. It continues an earlier call in either direction, and overwrites no file.
func (f *Folder) moveEntries(from, to string) error {
	names, err := vfs.OS{}.List(f.path(from))
	if err != nil {
		return err
	}
	if err := f.makeFolder(to); err != nil {
		return err
	}
	for _, name := range names {
		source, target := filepath.Join(from, name), filepath.Join(to, name)
		if info, err := os.Lstat(f.path(target)); err == nil && !info.IsDir() {
			return fmt.Errorf("%s and %s both exist: move the folder of one of them away", f.path(source), f.path(target))
		}
		if err := f.moveOld(source, target); err != nil {
			return err
		}
	}
	// An earlier call may have been killed between its last rename and the sync.
	if err := f.change("sync", to, vfs.OS{}.SyncDir); err != nil {
		return err
	}
	return f.change("remove", from, func(path string) error { return cmp.Or(os.Remove(path), vfs.OS{}.SyncDir(filepath.Dir(path))) })
}

func (f *Folder) move(from, to string) error {
	return f.change("move "+from+" to", to, func(path string) error { return rename(f.path(from), path) })
}

// rename moves a file or folder durably, also to another folder.
func rename(from, to string) error {
	if err := os.Rename(from, to); err != nil {
		return err
	}
	return errors.Join(vfs.OS{}.SyncDir(filepath.Dir(to)), vfs.OS{}.SyncDir(filepath.Dir(from)))
}

func (f *Folder) makeFolder(name string) error {
	return f.change("make", name, func(string) error { return datadir.MakeSubfolder(f.dir, name) })
}

func (f *Folder) write(name string, data []byte) error {
	return f.change("write", name, func(path string) error { return vfs.Replace(vfs.OS{}, path, data) })
}

func (f *Folder) remove(name string) error {
	return f.change("remove", name, func(path string) error { return cmp.Or(os.RemoveAll(path), vfs.OS{}.SyncDir(f.dir)) })
}

func (f *Folder) change(verb, name string, do func(path string) error) error {
	what := verb + " " + f.path(name)
	if err := f.Step(what); err != nil {
		return err
	}
	if err := do(f.path(name)); err != nil {
		return fmt.Errorf("%s: %w", what, err)
	}
	return nil
}

func (f *Folder) path(name string) string { return filepath.Join(f.dir, name) }
