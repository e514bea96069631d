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

	"paxos/internal/folder/diskread"
	"paxos/storage"
	"paxos/storage/kv/pages"
	"paxos/vfs"
)

// Options configure Open.
type Options struct {
	// Report, if not nil, is called for each finding.
	Report func(Finding)
	// Context, if not nil, aborts running methods when it ends. They then
	// return its error, and the results of State and Store are incomplete.
	Context context.Context
}

// Folder is a node's data folder, opened for inspection. It is not safe for concurrent use.
type Folder struct {
	ctx      context.Context
	dir      string
	report   func(Finding)
	identity storage.Identity
	whole    bool   // identity was read from its file
	found    string // other place where identity was found; "": none

	db      *os.File // nil: cannot be opened
	outage  *outage
	file    *pages.File
	meta    pages.Meta
	hasMeta bool
	opening []Finding // found by Open; State reports them
	damage  []Finding // reported damage without duplicates, at most maxDamage
	state   *State    // result of State

	host         *pinningProcess // running process that has pinned a view; nil: none
	lockHolderID int             // process that uses the folder but cannot be asked; 0: none known
	lost         error           // why a lost view could not be replaced; nil: the view is intact
	unreachable  string          // why the process that uses the folder cannot be asked; "": not in use
}

// Open opens a folder for inspection. It returns storage.ErrNotFormatted if the
// folder has no store, storage.ErrForeign if this program does not support the
// store's format, and an error of class fs.ErrPermission if the user may not read all
// of it. It opens damaged stores, even without their identity: see State and Verify.
func Open(dir string, o Options) (*Folder, error) {
	f := &Folder{dir: dir, ctx: o.Context, outage: new(outage)}
	if f.ctx == nil {
		f.ctx = context.Background()
	}
	f.report = func(x Finding) { f.recordFinding(x, o.Report) }
	if err := cmp.Or(f.open(), f.Err()); err != nil {
		return nil, errors.Join(storage.Denied(err, dir), f.Close())
	}
	return f, nil
}

// maxDamage is the maximum number of findings that a Folder keeps for summaries.
const maxDamage = 100

// recordFinding records and reports a finding. It ignores damage that was already reported.
func (f *Folder) recordFinding(x Finding, report func(Finding)) {
	if !x.Note && slices.Contains(f.damage, x) || f.ctx.Err() != nil || f.outage.err != nil { // aborted reads look damaged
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

func (f *Folder) open() error {
	if err := f.readIdentity(); err != nil {
		return err
	}
	if err := f.pin(); err != nil {
		return err
	}
	if err := f.openDatabase(); err != nil {
		return err
	}
	if err := f.checkLogReadable(); err != nil || f.whole {
		return err
	}
	return f.findIdentity()
}

// Close closes the folder and releases the view of a running process.
func (f *Folder) Close() error {
	if f.host != nil {
		f.host.close()
	}
	if f.db == nil {
		return nil
	}
	return f.db.Close()
}

// Dir returns the path of the folder.
func (f *Folder) Dir() string { return f.dir }

// Damage returns the damage found so far, at most 100
// findings. It does not include the findings of Verify.
func (f *Folder) Damage() []Finding { return f.damage }

// Identity returns the identity of the store. ok is false if it cannot be read.
func (f *Folder) Identity() (id storage.Identity, ok bool) {
	return f.identity, f.whole || f.found != ""
}

func (f *Folder) path(name string) string { return filepath.Join(f.dir, name) }

// damaged records damage found by Open.
func (f *Folder) damaged(file string, offset int64, format string, args ...any) {
	f.opening = append(f.opening, Finding{File: file, Offset: offset, Detail: fmt.Sprintf(format, args...)})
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
	path := f.path(storage.DatabaseName)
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
	reader := watchedFile{File: diskread.File{FS: vfs.OS{}, Path: path, Under: db}, outage: f.outage}
	f.db = db
	f.file = pages.New(path, &throttledReader{ReaderAt: reader, running: f.Running, since: time.Now()}, info.Size())
	if f.host != nil {
		f.meta, f.hasMeta = f.host.meta, true
		return nil
	}
	meta, problems, err := f.file.Newest()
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
	f.meta, f.hasMeta = meta, err == nil
	return nil
}

// Finding describes damage or, if Note is set, something harmless that is worth knowing.
type Finding struct {
	File   string `json:"file"`
	Offset int64  `json:"offset"` // in bytes from the start of File; -1: the entire file
	Detail string `json:"detail"`
	Note   bool   `json:"note,omitempty"`
}

func (f Finding) String() string {
	if f.Offset < 0 {
		return fmt.Sprintf("%s: %s", f.File, f.Detail)
	}
	return fmt.Sprintf("%s at offset %d: %s", f.File, f.Offset, f.Detail)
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
