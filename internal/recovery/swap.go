package recovery

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"paxos/internal/folder/datadir"
	"paxos/internal/folder/rebuilds"
	"paxos/internal/sys/system"
	"paxos/storage"
	"paxos/vfs"
)

// Folder is the folder of a store. No server can run on it while the lock is held.
type Folder struct {
	dir  string
	lock *rebuilds.Folder // nil while the folder is missing, because reading must not create it

	unwritable error // why TakeSource has opened the lock read-only; nil: it has not
}

// Take locks a folder. A missing folder is created only when something is put into it. The error
// wraps storage.ErrLocked if a process runs on the folder.
func Take(dir string) (*Folder, error) {
	f := &Folder{dir: system.Absolute(dir)}
	if _, err := os.Stat(f.dir); errors.Is(err, fs.ErrNotExist) {
		return f, nil
	}
	var err error
	f.lock, err = rebuilds.Lock(f.dir)
	return f, err
}

// TakeSource is Take for a folder that may only be read, such as one on a read-only volume.
// Its lock is exclusive all the same. A plan that would change such a folder fails.
func TakeSource(dir string) (*Folder, error) {
	f, err := Take(dir)
	if f == nil || !errors.Is(err, syscall.EROFS) && !errors.Is(err, fs.ErrPermission) {
		return f, err
	}
	f.unwritable = fmt.Errorf("a new store cannot be installed in %s; copy the folder to a writable place, and name the copy instead: %w", f.dir, err)
	f.lock, err = rebuilds.LockReadOnly(f.dir)
	return f, err
}

// ensure creates and locks the folder if it was missing.
func (f *Folder) ensure() (err error) {
	if f.lock != nil {
		return f.unwritable
	}
	if f.lock, err = rebuilds.Lock(f.dir); err == nil && datadir.HasStore(f.dir) {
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

// Unfinished reports whether a Swap was interrupted after it had written its plan. Then it must
// be finished before anything else is done.
func (f *Folder) Unfinished() (bool, error) {
	_, err := os.Stat(filepath.Join(f.dir, datadir.Plan))
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil
	}
	return err == nil, err
}

// begin is ensure before a new repair.
func (f *Folder) begin() error {
	unfinished, err := f.Unfinished()
	if unfinished {
		return fmt.Errorf("a repair was interrupted: run paxos repair on %s again", f.dir)
	}
	return errors.Join(err, f.ensure())
}

// Swap calls build to make a new store in dir, and replaces the contents of the folder with
// it. The previous contents are kept in the folder before, which is "" if there were none. p
// is the plan that the user consented to.
func (f *Folder) Swap(now time.Time, p *Plan, build func(dir string) error) (before string, err error) {
	if err := f.begin(); err != nil {
		return "", err
	}
	return f.lock.Replace(rebuilds.Replacement{Aside: rebuilds.BeforeName(now), Consent: p, Build: build})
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

// Finish moves the new store into place, no matter where it was interrupted.
func (f *Folder) Finish() (before string, err error) {
	if err := f.ensure(); err != nil {
		return "", err
	}
	return f.lock.Finish()
}

// keptMessage returns the part of a message that names the folder with the previous contents.
func keptMessage(before string) string {
	if before == "" {
		return ""
	}
	return "; the previous contents are in " + before
}

// Holds returns the names in the folder, except those that an empty one may have: the lock, unfinished files, what
// repairs have left, and what the system puts into the root of a disk.
func (f *Folder) Holds() (names []string, err error) {
	found, err := os.ReadDir(f.dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	for _, entry := range found {
		if kind := datadir.KindOf(entry.Name()); kind != datadir.Fixture && kind != datadir.Kept && kind != datadir.Unfinished {
			names = append(names, entry.Name())
		}
	}
	return names, err
}

// planInstall adds to p what Swap does with the folder, or returns why Swap could not finish.
func (f *Folder) planInstall(p *Plan) error {
	if f.unwritable != nil {
		return f.unwritable
	}
	if err := rebuilds.CheckMovable(f.dir); err != nil {
		return err
	}
	names, err := f.Holds()
	if err != nil {
		return fmt.Errorf("read folder %s: %w", f.dir, err)
	}
	// Files that are not part of a store stay where they are, because some
	// cannot be moved, and a swap that has begun must be able to finish.
	others := slices.DeleteFunc(names, func(name string) bool { return datadir.KindOf(name) != datadir.Unknown })
	if len(others) > 0 {
		p.found("other files, which are not changed: %s", strings.Join(others, ", "))
	}
	if datadir.HasStore(f.dir) {
		p.step("install it in %s; the existing store is kept there in the subfolder %sTIME", f.dir, datadir.BeforePrefix)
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
	var earlier Plan
	plan := rebuilds.Replacement{Consent: &earlier}
	if err := rebuilds.ReadPlan(f.dir, &plan); err != nil {
		return nil, err
	}
	p := &Plan{Title: "Finish the interrupted repair of " + f.dir, Loud: earlier.Loud, Word: earlier.Word, Lost: earlier.Lost, Then: earlier.Then}
	if earlier.Title != "" {
		p.Title += ": " + earlier.Title
	}
	if datadir.Judge(vfs.OS{}, f.dir, 0).State == datadir.Repairing {
		if err := rebuilds.CheckMovable(f.dir); err != nil { // release 0.7 began a repair without this check
			return nil, err
		}
		p.found("the new store is complete, but not installed")
		p.step("install it; the previous contents are kept in the subfolder %s", plan.Aside)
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
