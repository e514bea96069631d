package recovery

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"paxos/internal/diskread"
	"paxos/internal/rebuilds"
	"paxos/storage"
	"paxos/vfs"
)

// Folder is the folder of a store. No server can run on it while the lock is held.
type Folder struct {
	dir  string
	lock io.Closer // nil while the folder is missing, because reading must not create it
	// step is called before every change on disk. If it returns an error, the work stops
	// there. Tests use it to simulate crashes.
	step func(what string) error
}

// Take locks a folder. A missing folder is created only when something is put into it. The error
// wraps storage.ErrLocked if a process runs on the folder.
func Take(dir string) (*Folder, error) {
	dir, err := filepath.Abs(dir)
	if err != nil {
		return nil, err
	}
	f := &Folder{dir: dir, step: func(string) error { return nil }}
	if _, err := os.Stat(dir); errors.Is(err, fs.ErrNotExist) {
		return f, nil
	}
	return f, f.take()
}

func (f *Folder) take() (err error) {
	f.lock, err = vfs.OS{}.Lock(f.path(storage.LockName))
	if errors.Is(err, vfs.ErrLocked) {
		return fmt.Errorf("%w: %s: stop the process that uses it first", storage.ErrLocked, f.dir)
	}
	if err != nil {
		return fmt.Errorf("lock %s: %w", f.dir, storage.Denied(err, f.dir))
	}
	return nil
}

// ensure creates and locks the folder if it was missing.
func (f *Folder) ensure() error {
	if f.lock != nil {
		return nil
	}
	if err := (vfs.OS{}).MkdirAll(f.dir); err != nil {
		return err
	}
	if err := f.take(); err != nil {
		return err
	}
	found, err := f.exists(storage.IdentityName)
	if found {
		return fmt.Errorf("%w: %s was missing, but contains a store now; check it, and run the command again", storage.ErrForeign, f.dir)
	}
	return err
}

// Close releases the folder.
func (f *Folder) Close() error {
	if f.lock == nil {
		return nil
	}
	lock := f.lock
	f.lock = nil
	return lock.Close()
}

func (f *Folder) path(names ...string) string {
	return filepath.Join(append([]string{f.dir}, names...)...)
}

// swapPlan is the content of the plan file.
type swapPlan struct {
	Before string `json:"before"` // folder for the previous contents
	Plan   Plan   `json:"plan"`   // what the user consented to, for the run that finishes it
}

// Unfinished reports whether a Swap was interrupted after it had written its plan. Then it must
// be finished before anything else is done.
func (f *Folder) Unfinished() (bool, error) {
	_, err := os.Stat(f.path(storage.RepairName, storage.RepairPlanName))
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil
	}
	return err == nil, err
}

// Swap calls build to make a new store in dir, and replaces the contents of the folder with
// it. The previous contents are kept in the folder before, which is "" if there were none. p
// is the plan that the user consented to.
func (f *Folder) Swap(now time.Time, p *Plan, build func(dir string) error) (before string, err error) {
	if err := f.ensure(); err != nil {
		return "", err
	}
	if unfinished, err := f.Unfinished(); err != nil || unfinished {
		return "", errors.Join(err, fmt.Errorf("%s: interrupted repair; finish it first", f.dir))
	}
	if err := f.change("clear "+storage.RepairName, func() error { return os.RemoveAll(f.path(storage.RepairName)) }); err != nil {
		return "", err
	}
	if err := build(f.path(storage.RepairName, storage.RepairStoreName)); err != nil {
		return "", err
	}
	data, err := json.Marshal(swapPlan{Before: rebuilds.BeforeName(now), Plan: *p})
	if err != nil {
		return "", err
	}
	// This is the commit point: from here on the new store is the valid one.
	if err := f.replace(f.path(storage.RepairName, storage.RepairPlanName), data); err != nil {
		return "", err
	}
	return f.Finish()
}

// rebuild is Swap for a store of the same cluster, which the process counts as a rebuild.
func (f *Folder) rebuild(now time.Time, p *Plan, build func(dir string) error) (before string, err error) {
	return f.Swap(now, p, func(dir string) error {
		if err := build(dir); err != nil {
			return err
		}
		return rebuilds.Record(f.dir, now)
	})
}

func (f *Folder) readPlan() (p swapPlan, err error) {
	data, err := os.ReadFile(f.path(storage.RepairName, storage.RepairPlanName))
	if err != nil {
		return p, fmt.Errorf("read the plan of a repair: %w", err)
	}
	if err := json.Unmarshal(data, &p); err != nil || !strings.HasPrefix(p.Before, rebuilds.BeforePrefix) || filepath.Base(p.Before) != p.Before {
		return p, fmt.Errorf("%s is not a repair plan: %q", f.path(storage.RepairName, storage.RepairPlanName), data)
	}
	return p, nil
}

// Finish moves the new store into place, no matter where it was interrupted.
func (f *Folder) Finish() (before string, err error) {
	p, err := f.readPlan()
	if err != nil {
		return "", err
	}
	if err := f.syncNames(p.Before); err != nil {
		return "", err
	}
	if err := f.install(p.Before); err != nil {
		return "", fmt.Errorf("install the new store: %w; run the repair again to finish it", err)
	}
	if os.Remove(f.path(p.Before)) == nil { // nothing was there
		p.Before = ""
	}
	err = f.change("remove "+storage.RepairName, f.removeWork)
	return p.Before, err
}

// syncNames makes the renames of a Swap durable. The process may have been killed between a rename
// and its sync, and the next steps rely on every rename that is visible.
func (f *Folder) syncNames(before string) error {
	for _, dir := range []string{f.path(), f.path(storage.RepairName), f.path(storage.RepairName, storage.RepairStoreName), f.path(before)} {
		err := f.change("sync "+dir, func() error { return vfs.OS{}.SyncDir(dir) })
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	return nil
}

// keptMessage returns the part of a message that names the folder with the previous contents.
func keptMessage(before string) string {
	if before == "" {
		return ""
	}
	return "; the previous contents are in " + before
}

// removeWork removes the plan after the new store's folder. Files that remain
// without a plan have no meaning.
func (f *Folder) removeWork() error {
	if err := os.RemoveAll(f.path(storage.RepairName, storage.RepairStoreName)); err != nil {
		return err
	}
	if err := os.RemoveAll(f.path(storage.RepairName)); err != nil {
		return err
	}
	return vfs.OS{}.SyncDir(f.dir)
}

// install does every step that is not done yet. The files in the folders show which steps are
// done. The identity is moved last, and replacing it is atomic. Until then storage.Open refuses the
// folder if the plan exists, even with --init (row 19 of the table in docs/internals/storage.md).
func (f *Folder) install(before string) error {
	// The identity is moved last, so without it everything is in place.
	if found, err := f.exists(storage.RepairName, storage.RepairStoreName, storage.IdentityName); !found {
		return err
	}
	if err := f.change("make "+before, func() error { return vfs.OS{}.MkdirAll(f.path(before)) }); err != nil {
		return err
	}
	for _, part := range []string{storage.DatabaseName, storage.LogName, storage.FoundingName} {
		if err := f.installPart(before, part); err != nil {
			return err
		}
	}
	for _, mark := range []string{storage.DivergedName, storage.OutdatedName} { // about the old store
		if err := f.moveAside(before, mark); err != nil {
			return err
		}
	}
	return f.installIdentity(before)
}

// installPart moves the old part away and the new one into its place.
func (f *Folder) installPart(before, part string) error {
	if found, err := f.exists(storage.RepairName, storage.RepairStoreName, part); !found {
		return err
	}
	if err := f.moveAside(before, part); err != nil {
		return err
	}
	return f.rename(f.path(storage.RepairName, storage.RepairStoreName, part), f.path(part))
}

// installIdentity keeps a copy of the old identity, and atomically replaces the
// old identity with the new one.
func (f *Folder) installIdentity(before string) error {
	old, err := diskread.ReadFile(vfs.OS{}, f.path(storage.IdentityName), math.MaxInt64)
	if err == nil {
		err = f.replace(f.path(before, storage.IdentityName), old)
	} else if errors.Is(err, fs.ErrNotExist) || diskread.IsBadBlock(err) {
		err = nil
	}
	if err != nil {
		return err
	}
	return f.rename(f.path(storage.RepairName, storage.RepairStoreName, storage.IdentityName), f.path(storage.IdentityName))
}

// moveAside moves a file or folder of the old store into the folder before, if it exists.
func (f *Folder) moveAside(before, name string) error {
	if found, err := f.exists(name); !found {
		return err
	}
	return f.rename(f.path(name), f.path(before, name))
}

func (f *Folder) exists(names ...string) (bool, error) { return diskread.Exists(f.path(names...)) }

// rename moves a file or folder durably.
func (f *Folder) rename(from, to string) error {
	return f.change("move "+from+" to "+to, func() error { return rebuilds.Rename(from, to) })
}

// replace writes a file atomically and durably.
func (f *Folder) replace(path string, data []byte) error {
	return f.change("write "+path, func() error { return vfs.Replace(vfs.OS{}, path, data) })
}

func (f *Folder) change(what string, do func() error) error {
	if err := f.step(what); err != nil {
		return err
	}
	if err := do(); err != nil {
		return fmt.Errorf("%s: %w", what, err)
	}
	return nil
}

// Holds returns the names in the folder, except those that an empty one may have: the lock, what
// repairs have left, and what the system puts into the root of a disk.
func (f *Folder) Holds() (names []string, err error) {
	found, err := os.ReadDir(f.dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	for _, entry := range found {
		switch name := entry.Name(); {
		case name == storage.LockName, name == storage.RepairName, name == rebuilds.Name, name == storage.SocketName, name == "lost+found", strings.HasPrefix(name, rebuilds.BeforePrefix):
		default:
			names = append(names, name)
		}
	}
	return names, err
}

// planInstall adds to p what Swap does with the folder.
func (f *Folder) planInstall(p *Plan) error {
	names, err := f.Holds()
	if err != nil {
		return fmt.Errorf("read folder %s: %w", f.dir, err)
	}
	// Files that are not part of a store stay where they are, because some
	// cannot be moved, and a swap that has begun must be able to finish.
	others := slices.DeleteFunc(names, func(name string) bool {
		part := strings.TrimSuffix(name, ".new") // unfinished files are ignored
		return name == storage.LogName || part == storage.DatabaseName || part == storage.IdentityName ||
			part == storage.DivergedName || part == storage.OutdatedName || part == storage.OutputName || part == storage.RestoredName ||
			part == storage.ScrubName || part == storage.FeaturesName || part == storage.SightingsName || part == storage.FoundingName
	})
	if len(others) > 0 {
		p.found("other files, which are not changed: %s", strings.Join(others, ", "))
	}
	if rebuilds.HasStore(f.dir) {
		p.step("install it in %s; the existing store is kept there in the subfolder %sTIME", f.dir, rebuilds.BeforePrefix)
	} else {
		p.step("install it in %s", f.dir)
	}
	return nil
}

// ErrEarlier is returned when an earlier repair was finished instead of the requested one.
var ErrEarlier = errors.New("finished an earlier repair and did nothing else; check the store, and run the command again if it is still needed")

// FinishPlan returns the plan for a folder whose repair was interrupted: the earlier
// plan, and what remains to be done. Its Do returns ErrEarlier on success, because
// the user asked for something else.
func FinishPlan(f *Folder) (*Plan, error) {
	plan, err := f.readPlan()
	if err != nil {
		return nil, err
	}
	earlier := plan.Plan
	p := &Plan{Title: "Finish the interrupted repair of " + f.dir, Loud: earlier.Loud, Word: earlier.Word, Lost: earlier.Lost, Then: earlier.Then}
	if earlier.Title != "" {
		p.Title += ": " + earlier.Title
	}
	pending, err := f.exists(storage.RepairName, storage.RepairStoreName, storage.IdentityName)
	if err != nil {
		return nil, err
	}
	if pending {
		p.found("the new store is complete, but not installed")
		p.step("install it; the previous contents are kept in the subfolder %s", plan.Before)
	} else {
		p.found("the new store is installed")
		p.step("remove the temporary files of the repair")
	}
	p.do = f.finishEarlier
	return p, nil
}

func (f *Folder) finishEarlier(_ context.Context, _ *Plan, report func(string, ...any)) error {
	before, err := f.Finish()
	if err != nil {
		return err
	}
	report("installed the new store%s", keptMessage(before))
	return ErrEarlier
}
