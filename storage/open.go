package storage

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"math"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"paxos/internal/folder/datadir"
	"paxos/internal/folder/diskread"
	"paxos/internal/folder/format"
	"paxos/internal/sys/system"
	"paxos/protocol"
	"paxos/storage/kv"
	"paxos/vfs"
	"paxos/wal"
)

// Options configures a store.
type Options struct {
	// Dir is the store's folder. With the default FS, a relative path keeps its meaning if the working directory changes later.
	Dir string
	// Want is the expected identity. Its Store is 0.
	Want Identity
	// Init formats the folder if it does not hold a store yet. It never changes an
	// existing store.
	Init bool
	// Head is the head of the empty list in a new store, or nil for none. It holds the initial
	// membership (rule 13) and is written when the store is formatted, so that later starts do
	// not depend on their configuration. An existing store keeps its head.
	Head []byte
	// Bindings are those of a store that Init formats, which must be one of them; see Reserve.
	Bindings []protocol.StoreBinding
	// FS is the file system. The default is vfs.OS{}. A store in memory needs a vfs.Mem here, and the Open of a kv.Memory as OpenDB.
	FS vfs.FS
	// OpenDB opens the database. The default is kv.OpenBolt.
	OpenDB kv.Opener
	// SegmentBytes is the size of the log's segments; see wal.Options.
	SegmentBytes int64
	// TransactionBytes limits the size of the chunks, and of the pieces of an image, in one
	// transaction. The last one may exceed it. Checkpoint and PutChunks may write four times as much. The default is 1 MiB.
	TransactionBytes int
	// LogBytes is the size of the log beyond which the oldest values are due to move to the
	// database; see Database.FirstExcess. The default is 1 GiB. Files for reuse take up to half as much again.
	LogBytes int64
	// RandomStore generates the ID of a new store. The default uses a generator
	// seeded by the operating system.
	RandomStore func() protocol.StoreID
	// Sync, if not nil, syncs the log's files; see wal.Options.
	Sync func(vfs.File) error
	// Journal, if not nil, shares the log's syncs with other stores; see wal.Options.
	Journal *wal.Journal
	// Pinned is for OpenSaved: OpenDB opens a view that a running process has pinned, so the log is complete without its journal.
	Pinned bool
	// OnEnd, if not nil, is called once with the error that ended the store (rule 9), whichever
	// call met it. The caller must then stop the process. OnEnd must not block or call the store.
	// It is not called for errors that Open returns.
	OnEnd func(reason error)
	// OnDamage, if not nil, is called when a read meets a damaged Part. The read fails, but the store
	// does not end, and the caller repairs the part. OnDamage must not block or call the store.
	OnDamage func(*Damage)
	// Salvage, if not nil, is called with the checkpoint's head if the log after the checkpoint is damaged.
	// If it returns true, the store opens with the intact records. That of a voter is then Restored.Recovering;
	// it is still refused if the promises that it may have lost have no proven bound.
	Salvage func(head []byte) bool
}

func (o Options) withDefaults() (Options, error) {
	o.FS = cmp.Or(o.FS, vfs.FS(vfs.OS{}))
	if _, onDisk := o.FS.(vfs.OS); onDisk {
		o.Dir = system.Anchor(o.Dir)
	}
	o.Want.Version = cmp.Or(o.Want.Version, FormatVersion)
	if o.OpenDB == nil {
		o.OpenDB = kv.OpenBolt
	}
	if o.RandomStore == nil { // the generator is seeded by the operating system
		o.RandomStore = func() protocol.StoreID { return protocol.StoreID(1 + rand.Uint64N(math.MaxUint64)) }
	}
	if o.Dir == "" || !o.Want.Role.Valid() || !o.Want.ID.Valid() {
		return o, fmt.Errorf("open a store in folder %q as %s %s: want a folder, a role and an id", o.Dir, o.Want.Role, o.Want.ID)
	}
	return o, nil
}

// Open opens the store in o.Dir, or formats it first if o.Init is set, and returns its durable
// state. If the error matches ErrNotFormatted, ErrForeign, ErrLocked, ErrCorrupt, ErrDiverged or
// fs.ErrPermission, Open has discarded no data, but it may have created the lock file or completed
// the log from its journal. docs/internals/storage.md lists all cases.
func Open(o Options) (*Store, Restored, error) {
	o, err := o.withDefaults()
	if err != nil {
		return nil, Restored{}, err
	}
	s := newStore(o, Identity{})
	opened := false
	defer func() {
		if !opened { // also if a function in the options panics
			s.release()
		}
	}()
	restored, err := s.open(o)
	if err != nil {
		return nil, Restored{}, openError(err, o.Dir)
	}
	opened = true
	s.firstErr.onFirst = o.OnEnd // last, because OnEnd is not for the errors that Open returns
	s.rememberFiles()
	return s, restored, nil
}

// newStore returns a store whose files are not open yet.
func newStore(o Options, id Identity) *Store {
	files := newStoreFiles(o.FS, o.Dir, id)
	firstErr := &firstError{dir: o.Dir}
	log, counters := &recordLog{journal: o.Journal}, new(counters)
	reader := &Reader{files: files, log: log, counters: counters, firstErr: firstErr, onDamage: o.OnDamage}
	db := &Database{
		files: files, log: log, reader: reader, counters: counters, firstErr: firstErr,
		transactionBytes: cmp.Or(o.TransactionBytes, defaultTransactionBytes),
		shortHead:        minHeadInLog,
		front:            logFront{logBytes: cmp.Or(o.LogBytes, defaultLogBytes), pins: make(map[*Pin]uint64)},
		images:           imageSet{writing: make(map[uint32]bool), holds: make(map[*Hold]bool)},
	}
	notes := Notes{files: files, firstErr: firstErr}
	return &Store{DB: db, Reader: reader, Notes: notes, files: files, log: log, counters: counters, firstErr: firstErr}
}

// openError adds the folder and the remedy to an error of Open.
func openError(err error, dir string) error {
	if errors.Is(err, syscall.EIO) {
		err = fmt.Errorf("%w; check the disk, and start again (docs/reference/recovery.md, A disk that cannot be read)", err)
	} else if errors.Is(classify(err), ErrCorrupt) && !strings.Contains(err.Error(), "paxos ") { // it names no command yet
		err = fmt.Errorf("%w; %s", err, datadir.Remedy)
	}
	return fmt.Errorf("open store %s: %w", dir, datadir.Denied(wrapDiskFull(classify(err), dir), dir))
}

// open checks the folder and its identity, completes the log from its journal, and restores the state.
func (s *Store) open(o Options) (Restored, error) {
	if err := s.lockFolder(o); err != nil {
		return Restored{}, err
	}
	// Before the journal and the log, whose replays write: a store that must not take part stays as it is (rule 10).
	if err := s.identify(o); err != nil {
		return Restored{}, err
	}
	if err := s.refuseMissingLog(); err != nil {
		return Restored{}, err
	}
	// The log may still lack records that a shared journal could not read when it was opened.
	unread := s.log.journal.Replay(s.files.logDir())
	if !diskread.IsBadBlock(unread) {
		if err := cmp.Or(unread, refuseLinked(o)); err != nil {
			return Restored{}, err
		}
		return s.restore(o)
	}
	restored, err := s.restore(o)
	if errors.Is(err, ErrCorrupt) && !diskread.IsBadBlock(err) { // the database may refer to bytes that only the journal has
		err = fmt.Errorf("%w: %w", err, unread)
	}
	return restored, err
}

// lockFolder locks the folder. It refuses one whose repair is unfinished, and one that has no store and must not get one.
func (s *Store) lockFolder(o Options) error {
	if err := refuseInterrupted(o); err != nil {
		return err // before anything is changed
	}
	// Look for the store before locking, which would create a mistyped folder and a lock file in it.
	if _, err := readIdentityFile(o); errors.Is(err, ErrNotFormatted) && !o.Init {
		return err // nothing was changed
	}
	if err := o.FS.MkdirAll(o.Dir); err != nil {
		return err
	}
	var err error
	if s.lock, err = o.FS.Lock(filepath.Join(o.Dir, datadir.Lock)); err != nil {
		return err
	}
	return refuseInterrupted(o) // a repair may have ended before the lock was taken
}

// identify reads the identity, or formats the folder, and checks that this store may take part.
func (s *Store) identify(o Options) (err error) {
	// Read again under the lock: another process may have created or replaced the store meanwhile.
	s.files.identity, err = readIdentityFile(o)
	// Only on request: an empty folder may be a wiped store, which has lost its promises (rule 10).
	if firstStart := errors.Is(err, ErrNotFormatted) && o.Init; firstStart {
		s.files.identity, err = formatStore(o, nil)
	}
	if err != nil {
		return err
	}
	if err := s.files.identity.check(o.Want, o.Dir); err != nil {
		return err
	}
	if verdict := datadir.Judge(o.FS, o.Dir, s.files.identity.Store); !verdict.Fit() {
		return verdict.Err
	}
	return nil
}

// refuseMissingLog returns an error if the log has no file. Even that of a new store has one, and wal.Open would create the folder.
func (s *Store) refuseMissingLog() error {
	files, err := wal.Files(s.files.fs, s.files.logDir())
	if err == nil && len(files) == 0 || datadir.IsAbsent(err) {
		return fmt.Errorf("%w: the log is missing, %s has no segment: if it has a volume of its own, mount that", ErrCorrupt, s.files.logDir())
	}
	return err
}

// restore reads the checkpoint and replays the log on top of it.
func (s *Store) restore(o Options) (Restored, error) {
	r, err := s.DB.open(o.OpenDB)
	if err != nil {
		return Restored{}, err
	}
	// After a kill, the checkpoint may be visible but not durable, and opening the log drops what it covers (rule 7).
	if err := syncDatabase(s.Reader.db); err != nil {
		return Restored{}, err
	}
	s.bound.open(s.Notes.load(boundName))    // opening the log syncs its folder, which makes a visible note durable
	if err := s.firstErr.get(); err != nil { // the volume did not answer that read
		return Restored{}, err
	}
	var report wal.Report
	log := s.replayOptions(o, r)
	s.log.Log, report, err = wal.Open(log, r.covers, r.Record)
	maySalvage := errors.Is(err, wal.ErrCorrupt) && o.Salvage != nil && o.Salvage(r.Head)
	if maySalvage {
		return s.salvage(log, r, err)
	}
	if err != nil {
		return Restored{}, err
	}
	// The process that formatted the store may have been killed before it synced the folder.
	if err := o.FS.SyncDir(o.Dir); err != nil {
		return Restored{}, err
	}
	restored := r.Done(report)
	s.log.raiseLearned(restored.Applied + protocol.Instance(len(restored.Learned)))
	// The log is whole, so the highest promise is known, and a missing bound can be written again (rule 14).
	if err := s.bound.keep(s.files, restored.Promised); err != nil {
		return Restored{}, err
	}
	return restored, s.indexVotes(r, restored.Votes)
}

// replayOptions returns the options that open the log for the checkpoint in the database.
func (s *Store) replayOptions(o Options, r *Replay) wal.Options {
	log := logOptions(o, s.files.identity)
	log.Sync = o.Sync
	log.KeepFrom = s.DB.firstNeeded()    // the database may refer to values before the start of the replay
	log.Durable = s.Reader.lastReference // a batch that the database refers to was durable, so it cannot be torn
	log.Journal = o.Journal
	log.OnGap = r.gap
	return log
}

// indexVotes records the restored pins, and the positions of the restored votes. Votes of a format 1
// store are only in the database and are written to the log again, because the next checkpoint holds no votes.
// That checkpoint moves the store to format 2. Both steps may be interrupted anywhere.
func (s *Store) indexVotes(r *Replay, restored []protocol.Vote) error {
	s.log.pins.open(r.bindings)
	again := s.log.votes.open(r, restored, s.log.End())
	if len(again) == 0 {
		return nil
	}
	return s.commitAll(again)
}

// checkIdentity returns an error unless the database has the identity of this store.
func (f *storeFiles) checkIdentity(tx kv.Tx) error {
	data, err := f.get(tx, format.BucketMeta, []byte(format.KeyIdentity))
	if err != nil {
		return err
	}
	switch id, err := DecodeIdentity(data); {
	case data == nil:
		return f.damaged("the identity is missing")
	case err != nil:
		return f.damaged("identity: %v", err)
	case id != f.identity:
		return f.damaged("it belongs to another store, %s: put the right one back", id)
	}
	return nil
}

// readIdentityFile reads the identity file. A folder without it is not a store.
func readIdentityFile(o Options) (Identity, error) {
	path := filepath.Join(o.Dir, datadir.Identity)
	data, err := readFile(o.FS, path, format.MaxIdentityBytes)
	if errors.Is(err, fs.ErrNotExist) {
		return Identity{}, notFormattedError(o)
	}
	if errors.Is(err, syscall.ENOTDIR) {
		return Identity{}, notFolderError(o)
	}
	if err != nil {
		return Identity{}, err
	}
	id, err := DecodeIdentity(data)
	if err != nil {
		return Identity{}, fmt.Errorf("%w: %s: %w", ErrCorrupt, path, err)
	}
	return id, nil
}

// notFolderError returns the error for a store path that is a file.
func notFolderError(o Options) error {
	return fmt.Errorf("%w in %s: it is a file, not a folder", ErrNotFormatted, o.Dir)
}

// notFormattedError returns an error with the remedy. If the folder holds parts of a store, the store
// is damaged or its first start was interrupted. Init formats only the latter.
func notFormattedError(o Options) error {
	found := fmt.Sprintf("the folder has no file %q", datadir.Identity)
	names, err := o.FS.List(o.Dir)
	if err != nil || len(names) == 0 {
		found = "the folder is empty or missing"
	}
	for _, part := range []string{datadir.Database, datadir.Log} {
		if slices.Contains(names, part) {
			return fmt.Errorf("%w in %s: there is a %q, but the file %q is missing: if there ever was a store it is damaged; %s; %s",
				ErrNotFormatted, o.Dir, part, datadir.Identity, datadir.NoIdentityRemedy, datadir.UnfinishedRemedy)
		}
	}
	if slices.Contains(names, datadir.Repair) { // Init would put an empty list in the place of the restored one
		return fmt.Errorf("%w in %s: 'paxos restore' or 'paxos repair' has not finished: if it was interrupted, run that command again", ErrNotFormatted, o.Dir)
	}
	return fmt.Errorf("%w in %s: %s: %s", ErrNotFormatted, o.Dir, found, datadir.NoStoreRemedy)
}

// spareBytes is the size of the log's files that are kept for reuse. By
// default, one image of a state machine releases up to this much of the log.
const spareBytes = 64 << 20

// spareFiles returns how many files a log of the given size keeps for reuse.
func spareFiles(logBytes, segmentBytes int64) int {
	return max(int(min(spareBytes, logBytes/2)/segmentBytes), wal.DefaultKeepRecycled)
}

func logOptions(o Options, id Identity) wal.Options {
	log := wal.Options{FS: o.FS, Dir: filepath.Join(o.Dir, datadir.Log), LogID: uint64(id.Store), SegmentBytes: o.SegmentBytes}
	if o.SegmentBytes >= 4<<20 { // smaller ones are for stores that must stay small
		log.KeepRecycled = spareFiles(cmp.Or(o.LogBytes, defaultLogBytes), o.SegmentBytes)
	}
	return log
}

// refuseInterrupted returns an error if the replacement of a store must be finished first, even in an empty folder.
func refuseInterrupted(o Options) error {
	if verdict := datadir.Judge(o.FS, o.Dir, 0); verdict.Interrupted() {
		return verdict.Err
	}
	if _, err := o.FS.Size(filepath.Join(o.Dir, datadir.Identity)); errors.Is(err, syscall.ENOTDIR) {
		return notFolderError(o)
	}
	return nil
}
