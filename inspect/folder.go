package inspect

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"paxos/internal/folder/datadir"
	"paxos/internal/folder/diskread"
	"paxos/internal/folder/pages"
	"paxos/internal/sys/system"
	"paxos/protocol"
	"paxos/storage"
	"paxos/vfs"
)

// Options configure Open.
type Options struct {
	// Report, if not nil, is called for each finding.
	Report func(Finding)
	// Context, if not nil, aborts running methods when it ends. They then
	// return its error, and the results of State and Store are incomplete.
	Context context.Context
	// Progress, if not nil, is called several times a second during long work, with the bytes read so far.
	Progress func(bytes int64)
	// Voters are all voters of a cluster whose lists do not name them, as in examples/minimal. Diff, Summarize,
	// Explain, Find and ReadHistory count votes with them; they affect neither State nor what is read from it.
	Voters []protocol.NodeID
}

// Folder is a node's data folder, opened for inspection. It is not safe for concurrent use.
type Folder struct {
	first   *view // that of the identity and the State
	now     *view // the view that is read; see view.go
	reading bool  // the caller is within read

	ctx    context.Context
	dir    string
	report func(Finding)
	outage *outage
	pace   *pace
	voters []protocol.NodeID // Options.Voters, ascending

	damage []Finding // reported damage without duplicates, at most maxDamage
	state  *State    // result of State
	lost   error     // why state could not be read
	missed missed    // since state was read
}

// Open opens a folder for inspection. It returns storage.ErrNotFormatted if the
// folder has no store, storage.ErrForeign if this program does not support the
// store's format, and an error of class fs.ErrPermission if the user may not read all
// of it. It opens damaged stores, even without their identity: see State and Verify.
func Open(dir string, o Options) (*Folder, error) {
	f := &Folder{dir: dir, ctx: o.Context, outage: new(outage), voters: slices.Sorted(slices.Values(o.Voters))}
	if f.ctx == nil {
		f.ctx = context.Background()
	}
	f.report = func(x Finding) { f.recordFinding(x, o.Report) }
	f.pace = &pace{progress: o.Progress, reported: time.Now(), end: logEnd(dir)}
	v, err := f.openView()
	if err != nil {
		return nil, err
	}
	f.first = v
	f.now = v
	return f, nil
}

// maxDamage is the maximum number of findings that a Folder keeps for summaries.
const maxDamage = 100

// recordFinding records and reports a finding. It ignores damage that was already reported.
func (f *Folder) recordFinding(x Finding, report func(Finding)) {
	if !x.Note && slices.Contains(f.damage, x) || !f.counts(x) {
		return
	}
	if !x.Note && len(f.damage) < maxDamage {
		f.damage = append(f.damage, x)
	}
	if report != nil {
		report(x)
	}
}

// redirect passes findings to report instead of reporting them, until restore is called.
func (f *Folder) redirect(report func(Finding)) (restore func()) {
	before := f.report
	f.report = report
	return func() { f.report = before }
}

// note reports something harmless about the whole folder.
func (f *Folder) note(detail string) {
	f.report(Finding{File: f.dir, Offset: -1, Detail: detail, Note: true})
}

// open fills in the view.
func (f *Folder) open() error {
	f.first.stamps, f.first.segments = takeStamps(f.dir)
	identityErr := f.readIdentity()
	if errors.Is(identityErr, fs.ErrPermission) { // marks that cannot be looked up would count as those of a repair
		return identityErr
	}
	pinErr := f.pin()
	incomplete := identityErr == nil && f.first.stamps.identity == stamp{} // the identity is the last file of a new store
	if f.first.host == nil && f.first.usedByOther() && (incomplete || f.judge().Interrupted()) {
		return fmt.Errorf("%s: %w: %s is making a new one; try again when it has finished", f.dir, ErrChanged, f.user())
	}
	if err := cmp.Or(identityErr, pinErr); err != nil {
		return err
	}
	if f.first.host != nil { // a busy process drops segments while it prepares the pin
		f.first.segments = listSegments(f.dir)
	}
	if err := f.openDatabase(); err != nil {
		return err
	}
	if err := f.checkLogReadable(); err != nil {
		return err
	}
	if !f.first.whole {
		if err := f.findIdentity(); err != nil {
			return err
		}
	}
	f.first.founding = storage.ReadFounding(f.dir, f.first.identity)
	f.first.verdict = f.judge()
	_, err := os.Lstat(f.path(datadir.Socket))
	f.first.hasSocket = err == nil
	return f.outage.err
}

// Close closes the folder and releases the view of a running process.
func (f *Folder) Close() error { return f.now.close() }

// Dir returns the path of the folder.
func (f *Folder) Dir() string { return f.dir }

// Damage returns the damage found so far, at most 100
// findings. It does not include the findings of Verify.
func (f *Folder) Damage() []Finding { return f.damage }

// Identity returns the identity of the store. ok is false if it cannot be read.
func (f *Folder) Identity() (id storage.Identity, ok bool) {
	return f.first.identity, f.first.whole || f.first.found != ""
}

func (f *Folder) path(name string) string { return filepath.Join(f.dir, name) }

// damaged records damage found by Open.
func (f *Folder) damaged(file string, offset int64, format string, args ...any) {
	f.first.opening = append(f.first.opening, Finding{File: file, Offset: offset, Detail: fmt.Sprintf(format, args...)})
}

func readSmall(path string, limit int64) ([]byte, error) {
	info, err := regular(path)
	if err != nil {
		return nil, err
	}
	if info.Size() > limit {
		return nil, fmt.Errorf("%d bytes, expected at most %d", info.Size(), limit)
	}
	return diskread.ReadFile(vfs.OS{}, path, limit)
}

// openDatabase opens the database file and selects its newest meta page.
func (f *Folder) openDatabase() error {
	path := f.path(datadir.Database)
	db, err := openRegular(path)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		f.damaged(path, -1, "the database is missing")
		return nil
	case errors.Is(err, errIrregular):
		f.damaged(path, -1, "%v", err)
		return nil
	case err != nil:
		return err
	}
	info, err := db.Stat()
	if err != nil {
		return errors.Join(err, db.Close())
	}
	f.first.reader = watchedFile{File: diskread.File{FS: vfs.OS{}, Path: path, Under: db}, outage: f.outage}
	f.first.db = db
	f.first.diskBytes = system.DiskBytes(info)
	f.first.file = pages.New(path, f.first.reader, info.Size())
	if f.first.host != nil {
		f.first.meta, f.first.hasMeta = f.first.host.meta, true
		return nil
	}
	meta, problems, err := f.first.file.Newest()
	if len(problems) > 1 { // both meta pages: one damage has hit the start of the file
		problems[0].Detail += "; " + problems[1].Detail
		problems = problems[:1]
	}
	for _, p := range problems {
		if err == nil { // the other one is intact
			p.Detail += " (a crash during a checkpoint can also cause this)"
		}
		f.damaged(path, p.Offset, "%s", p.Detail)
	}
	f.first.meta, f.first.hasMeta = meta, err == nil
	return nil
}

// errIrregular is returned for a path that is not a regular file. Such a path
// is not opened, because opening a named pipe blocks until it has a writer.
var errIrregular = errors.New("not a regular file")

// regular returns information about the file at path, or an error if it is not a regular file.
func regular(path string) (fs.FileInfo, error) {
	info, err := os.Stat(path)
	if err == nil && !info.Mode().IsRegular() {
		err = fmt.Errorf("it is %w: %s", errIrregular, info.Mode())
	}
	return info, err
}

func openRegular(path string) (*os.File, error) {
	if _, err := regular(path); err != nil {
		return nil, err
	}
	return os.Open(path)
}

// regularFiles is the file system of the machine, restricted to regular files.
type regularFiles struct{ vfs.OS }

// OpenRead implements vfs.FS.
func (f regularFiles) OpenRead(path string) (vfs.File, error) {
	if _, err := regular(path); err != nil {
		return nil, err
	}
	return f.OS.OpenRead(path)
}
