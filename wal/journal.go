package wal

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"runtime"
	"sync"

	"paxos/vfs"
)

// Journal lets many logs share their fdatasyncs; see Options.Journal. It keeps durable copies of their
// batches until their own segments are synced. docs/internals/wal.md lists the invariants that are cited here.
// All methods are safe for concurrent use, except Trim and Close, which one goroutine calls.
type Journal struct {
	dir  string
	log  *Log         // its first error is that of the journal
	kept *keptJournal // if not nil, there is no log
	lock io.Closer
	due  chan struct{}

	mu            sync.Mutex // never held during a file operation
	synced        sync.Cond  // a round has ended
	next, current *Batch     // the one that is filled, and the one that is committed
	begun, done   uint64     // rounds: commits of the journal
	links         uint64     // number of the last one
	copied        []*Log     // those with copies since the last Trim began
}

const (
	// The names in a journal's folder.
	journalLogName   = "copies"
	journalStartName = "start"
	kindLinked       = ".linked" // after the number of a link: the file has the path of its log

	typeCopy = 1 // a copyHeader, and the frames of a batch

	// maxCopyBytes is the size of the largest batch that is copied. Writing
	// a larger one twice costs more than an fdatasync of its own.
	maxCopyBytes = 64 << 10
	// maxJournalSegments bounds a journal whose Trim is slow (rule 8). The logs then sync for themselves.
	maxJournalSegments = 4
)

// copyHeader is where a batch belongs.
type copyHeader struct {
	Link uint64
	At   Position
}

// journalStart is the content of the file start.
type journalStart struct {
	Journal uint64
	From    Position
}

// OpenJournal does what ReplayJournal does, and begins an empty journal in o.Dir.
// o.LogID must be a new random number each time.
//
// If copies cannot be read, the earlier journal is kept instead, and takes no new ones: each log syncs for
// itself. Open refuses the logs that need it as damaged, until Replay succeeds or Release is called.
func OpenJournal(o Options) (*Journal, error) {
	o, err := o.withDefaults()
	if err != nil {
		return nil, err
	}
	j := &Journal{dir: o.Dir, due: make(chan struct{}, 1), next: new(Batch), current: new(Batch)}
	j.synced.L = &j.mu
	if j.lock, j.kept, err = lockAndReplay(o.FS, j.dir); err != nil {
		return nil, err
	}
	if j.kept != nil {
		return j, nil
	}
	o.Dir = filepath.Join(j.dir, journalLogName)
	if j.log, _, err = Open(o, Position{}, nil); err != nil {
		return nil, errors.Join(err, j.lock.Close())
	}
	j.log.ofJournal = true
	// Replay begins after a batch, so that a journal without its segments is not taken for an empty one.
	var first Batch
	first.Add(typeCopy)
	if _, err = j.log.Commit(&first); err == nil {
		err = j.Trim()
	}
	if err != nil {
		_ = j.Close() // returns the same error
		return nil, err
	}
	return j, nil
}

// add adds a copy of the batch that l has just written. It returns the round
// that will make it durable, or 0 if the log must sync for itself.
func (j *Journal) add(l *Log, frames [][]byte, size int) (round uint64) {
	j.mu.Lock()
	defer j.mu.Unlock()
	if size > maxCopyBytes || int64(j.next.Bytes()+size) > j.log.MaxBatchBytes()/2 || j.log.Stats().Segments >= maxJournalSegments {
		return 0
	}
	header := encodeFixed(copyHeader{l.link.number, Position{l.active.id, l.off}})
	j.next.Add(typeCopy, append([][]byte{header}, frames...)...)
	if !l.link.listed {
		l.link.listed, j.copied = true, append(j.copied, l)
	}
	return j.begun + 1
}

// await returns nil when a round is durable. The first caller that finds the disk idle commits for all.
func (j *Journal) await(round uint64) error {
	runtime.Gosched() // logs that are ready to run join this round
	j.mu.Lock()
	defer j.mu.Unlock()
	for j.done < round {
		if j.begun > j.done {
			j.synced.Wait()
			continue
		}
		j.begun++
		j.next, j.current = j.current, j.next
		j.mu.Unlock()
		j.commit(j.current)
		j.mu.Lock()
		j.done++
		j.synced.Broadcast()
	}
	return j.log.usable()
}

// commit makes a round durable, or ends the journal.
func (j *Journal) commit(b *Batch) {
	before := j.log.End()
	end, err := j.log.Commit(b)
	b.Reset()
	if err != nil {
		j.fail(err)
	} else if end.Segment != before.Segment {
		j.wantTrim()
	}
}

// fail ends the journal, which keeps its copies from then on (invariant 1). Trim reports it.
func (j *Journal) fail(err error) error {
	defer j.wantTrim()
	return j.log.fail(err)
}

func (j *Journal) wantTrim() {
	select {
	case j.due <- struct{}{}:
	default:
	}
}

// Due returns a channel that receives a value when Trim must be called.
func (j *Journal) Due() <-chan struct{} { return j.due }

// Trim syncs the logs that have copies in the journal, and then drops these. Commits
// continue meanwhile. It returns the journal's first error, which is permanent.
func (j *Journal) Trim() error {
	if j.kept != nil {
		return nil
	}
	end := j.log.End() // first: the logs of all copies before it are listed
	j.mu.Lock()
	logs := j.copied
	j.copied = nil
	for _, l := range logs {
		l.link.listed = false
	}
	j.mu.Unlock()
	for _, l := range logs {
		l.commitMu.Lock()
		_ = l.syncCopied() // an error has ended the journal
		l.commitMu.Unlock()
	}
	if err := j.log.usable(); err != nil {
		return err
	}
	if err := writeChecked(j.log.fs, filepath.Join(j.dir, journalStartName), encodeFixed(journalStart{j.log.logID, end})); err != nil {
		return j.fail(fmt.Errorf("wal: trim the journal: %w", err))
	}
	return cmp.Or(j.log.DropBefore(end), j.log.Prepare())
}

// SyncEnd is Log.SyncEnd for the journal. It covers the small batches of all its logs.
func (j *Journal) SyncEnd() error {
	if j.kept != nil {
		return nil
	}
	return j.log.SyncEnd()
}

// Close closes the journal, and returns its first error. Logs that are
// still open fail, and can be opened again only after a replay.
func (j *Journal) Close() error {
	if j.kept != nil {
		return j.lock.Close()
	}
	return cmp.Or(j.log.Close(), j.lock.Close())
}

// copiedFile is a segment whose last batch becomes durable in a round of the journal.
type copiedFile struct {
	vfs.File
	journal *Journal
	round   uint64
}

func (f copiedFile) Sync() error { return f.journal.await(f.round) }
