package inspect

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"time"

	"paxos/internal/folder/datadir"
	"paxos/internal/folder/pages"
	"paxos/protocol"
	"paxos/storage"
	"paxos/wal"
)

// A reader takes no lock, so the files can change under it at any time.
//
// Invariant: what was read counts only if the view still held afterwards. That applies to
// results, errors and findings. This file owns the rule, and every reader of a folder goes through it:
//
//   - read runs a piece of work in one view, and repeats it in a new view if that one has ended.
//   - readWithState does the same for work that must fit the State, which it reads again with each view.
//   - summarize repeats work that spans several reads, or several folders.
//
// The State is that of the first view. Later views only provide what never changes:
// the chunks of the same list (checkChunk), and the frames of the same log (Log).

// ErrChanged is returned if a store was replaced while it was read, or if it changes faster
// than it can be read. It implies no damage.
var ErrChanged = errors.New("the store changed while it was read")

const (
	maxViews  = 5                      // for one piece of work
	viewPause = 100 * time.Millisecond // between two attempts to open a view, while a process starts or stops
)

// view is one state of the files in a folder.
type view struct {
	identity storage.Identity
	whole    bool   // identity was read from its file
	found    string // other place where identity was found; "": none
	founding protocol.FoundingID
	verdict  datadir.Verdict

	db        *os.File    // nil: cannot be opened
	reader    io.ReaderAt // of db
	diskBytes int64       // of db
	file      *pages.File
	meta      pages.Meta
	hasMeta   bool
	segments  []uint64  // of the log, ascending
	opening   []Finding // found when the view was opened; State reports them
	chunks    *shared   // of a later view; nil until checkChunk needs it

	host         *pinningProcess // running process that has pinned the view; nil: none
	hasSocket    bool            // a process that is killed before its first record leaves the log as it was, but it leaves its socket
	lockHolderID int             // process that uses the folder but cannot be asked; 0: none known
	unreachable  string          // why the process that uses the folder cannot be asked; "": not in use

	stamps stamps // taken before anything was read
	ended  bool   // the view is known not to hold
}

// close ends the view, and lets a running process reuse its space.
func (v *view) close() error {
	v.ended = true
	if v.host != nil {
		v.host.close()
	}
	if v.db == nil {
		return nil
	}
	db := v.db
	v.db = nil
	return db.Close()
}

// holds reports whether all that was read in the view so far is from one state. suspect
// is set if the reader has met what looks like damage, where a write in progress would look the same.
func (v *view) holds(suspect bool) bool {
	switch {
	case v.ended:
	case v.host != nil:
		v.ended = v.stamps.identityChanged() || !v.host.holds()
	case v.inUse() && !suspect:
		// A busy process appends all the time. That cannot change an intact frame, and it drops segments only after a checkpoint.
		v.ended = v.stamps.checkpointChanged()
	default:
		v.ended = v.stamps.checkpointChanged() || v.stamps.logChanged()
	}
	return !v.ended
}

// inUse reports whether a running process uses the folder.
func (v *view) inUse() bool { return v.host != nil || v.unreachable != "" }

// usedByOther is inUse, except for a tool that has locked the folder itself.
func (v *view) usedByOther() bool { return v.inUse() && v.lockHolderID != os.Getpid() }

// durable reports whether a position in the log is before the end that the running
// process reported as durable. It returns true if no process has pinned the view.
func (v *view) durable(at wal.Position) bool { return v.host == nil || at.Less(v.host.durable) }

// hasSameStore reports whether two views show one store, and not a successor or a copy.
func (v *view) hasSameStore(other *view) bool {
	return v.identity == other.identity && v.stamps.identity == other.stamps.identity
}

// hasSameList reports whether the stores of two views have the same value at each index.
// Without a founding, another store may be that of a new cluster with the same name. A marked one may have diverged.
func (v *view) hasSameList(other *view) bool {
	sameFounding := v.identity.Cluster == other.identity.Cluster && v.founding == other.founding && v.founding != 0
	return v.identity == other.identity || sameFounding && v.verdict.Fit() && other.verdict.Fit()
}

// lastSegment returns the highest number of a segment, or 0.
func (v *view) lastSegment() uint64 {
	if len(v.segments) == 0 {
		return 0
	}
	return v.segments[len(v.segments)-1]
}

// mayBeWritten reports whether a process could be appending to a segment. The last one may only be prepared.
func (v *view) mayBeWritten(segment uint64) bool { return segment+1 >= v.lastSegment() }

// openView opens a view of the folder. It waits briefly for a process that starts, stops or replaces the store.
func (f *Folder) openView() (*view, error) {
	for try := 1; ; try++ {
		v := new(view)
		err := f.in(v, func(Finding) {}).open()
		if err == nil {
			return v, nil
		}
		unsettled := v.usedByOther() || v.stamps.checkpointChanged()
		_ = v.close() // nothing was written
		if !unsettled || try == maxViews || f.ctx.Err() != nil {
			return nil, datadir.Denied(err, f.dir)
		}
		time.Sleep(viewPause)
	}
}

// in returns the folder as it is in one view. Its caller checks whether that view holds.
func (f *Folder) in(v *view, report func(Finding)) *Folder {
	return &Folder{first: v, now: v, ctx: f.ctx, dir: f.dir, report: report, outage: f.outage, pace: f.pace}
}

// current returns the view in which to read. It opens a new one if the last one has ended, except within a read.
func (f *Folder) current() (*view, error) {
	if !f.now.ended {
		return f.now, nil
	}
	if f.reading {
		return nil, ErrChanged
	}
	_ = f.now.close() // first, because a process accepts only a few connections
	v, err := f.openView()
	switch {
	case errors.Is(err, storage.ErrNotFormatted):
		return nil, f.replacedError()
	case err != nil:
		return nil, err
	}
	f.now = v
	return v, nil
}

// read calls do until one view has held throughout the call, and returns its error. do must
// pass nothing on but findings, and must discard the results of its earlier calls.
func (f *Folder) read(do func() error) error {
	if f.reading {
		return do() // the outer read checks the view
	}
	for range maxViews {
		v, err := f.current()
		if err != nil {
			return err
		}
		f.reading = true
		err = do()
		f.reading = false
		if v.holds(false) {
			return err
		}
	}
	return f.keepsChangingError()
}

// counts reports whether a finding describes the store. A finding outside a read is about data that a read has returned.
func (f *Folder) counts(x Finding) bool {
	aborted := f.ctx.Err() != nil || f.outage.err != nil // such reads look damaged
	suspect := x.kind == kindLog && f.now.mayBeWritten(segmentOf(x.File))
	return !aborted && (!f.reading || f.now.holds(suspect))
}

// readWithState is read for work that needs the State of the same view. If it finds no view that holds, the State is empty.
func (f *Folder) readWithState(do func(*State) error) error {
	err := f.read(func() error {
		if f.state == nil || f.first != f.now {
			f.first = f.now
			f.missed = missed{}
			f.state = f.readState()
		}
		return do(f.state)
	})
	f.lost = nil
	if f.now.ended {
		f.lost = err
		f.state = new(State)
	}
	return err
}

// missed is what a folder's node has dropped or replaced before it was read.
type missed struct {
	first, end uint64 // these chunks, or some of them; none if end is 0
	log        bool   // a part of the log
}

// summarize returns the result of do. If do fails because a store has changed, it starts again with new States.
func summarize[T any](folders []*Folder, do func() (T, error)) (result T, err error) {
	for range maxViews {
		result, err = do()
		for _, f := range folders {
			err = cmp.Or(f.ctx.Err(), f.Err(), err)
		}
		if !errors.Is(err, ErrChanged) {
			break
		}
		for _, f := range folders {
			f.now.ended = true
			f.state = nil
		}
	}
	return result, err
}

// summarizeAll is summarize for a result that counts only if do has missed nothing.
func summarizeAll[T any](folders []*Folder, do func() (T, error)) (T, error) {
	return summarize(folders, func() (T, error) {
		result, err := do()
		if i := slices.IndexFunc(folders, func(f *Folder) bool { return f.missed != missed{} }); i >= 0 {
			err = folders[i].keepsChangingError()
		}
		return result, err
	})
}

func (f *Folder) keepsChangingError() error {
	return fmt.Errorf("%s: %w, and keeps changing; try again with less load, or stop its node", f.dir, ErrChanged)
}

func (f *Folder) replacedError() error {
	return fmt.Errorf("%s: %w: it was replaced or removed; run the command again", f.dir, ErrChanged)
}

// Err returns an error if no view has held for as long as it takes to read the State, which is then empty.
// It also returns one if the volume has not answered, so that findings may be missing.
func (f *Folder) Err() error { return cmp.Or(f.lost, f.outage.err) }
