package storage

import (
	"errors"
	"fmt"

	"paxos/internal/folder/diskread"
	"paxos/internal/folder/format"
	"paxos/internal/sys/system"
	"paxos/protocol"
	"paxos/storage/kv"
	"paxos/vfs"
	"paxos/wal"
)

// Reader reads the database of an open store, and the values in the log that it refers to.
// It is safe for concurrent use, and never waits for a transaction of the [Database].
type Reader struct {
	files    *storeFiles
	log      *recordLog
	counters *counters
	firstErr *firstError
	db       kv.DB         // a Saved replaces it after damage, without a lock
	readOnly bool          // opened by Saved: damage does not end the store, so the rest can be read
	onDamage func(*Damage) // is called when a read meets a damaged part; nil: damage ends the store

	// logFrontMu is read-locked while reading the database, whose values may refer to the log, and
	// write-locked while the front of the log is dropped. A caller that needs both locks takes Database.mu first.
	logFrontMu system.DiskRWMutex
	decided    decidedPositions
	segments   openSegments
}

// open opens the database, which must exist.
func (r *Reader) open(open kv.Opener) error {
	db, err := open(r.files.dbPath, false)
	if err == nil {
		r.db = db
	}
	return err
}

// close closes the database, if it was opened, and the segments. No read may be running.
func (r *Reader) close() error {
	defer r.segments.closeAll()
	if r.db == nil {
		return nil
	}
	return r.db.Close()
}

// ChunkInto is like Store.Chunk, but uses the memory of buffer if it is large enough: a chunk in the log
// may need 64 KiB more than its size. All of the buffer's capacity may be overwritten.
func (r *Reader) ChunkInto(buffer []byte, number uint64) (data []byte, err error) {
	err = r.viewPart(Part{PartChunk, number}, fmt.Sprintf("read chunk %d", number), func(tx kv.Tx) (err error) {
		if data, err = r.files.getLong(tx, buffer, format.BucketChunks, format.NumberKey(number)); data != nil || err != nil {
			return err
		}
		st, err := r.files.readStateOnly(tx)
		if err != nil {
			return err
		}
		named, err := r.files.readImages(tx)
		if err == nil && number < st.ChunkCount && number >= named.Kept {
			return r.files.damaged("chunk %d is %w, the head of the list needs %d", number, errMissing, st.ChunkCount)
		}
		return err
	})
	return data, err
}

// Head returns the head of the list in the last checkpoint and the instance up to which it is
// applied, from one transaction. head is nil if the checkpoint has none.
func (r *Reader) Head() (applied protocol.Instance, head []byte, err error) {
	applied, head, _, err = r.HeadAndImages()
	return applied, head, err
}

// HeadAndImages returns the same as Head, and the current images, from one transaction.
func (r *Reader) HeadAndImages() (applied protocol.Instance, head []byte, named Images, err error) {
	err = r.viewPart(Part{Kind: PartCheckpoint}, "read the head of the list", func(tx kv.Tx) error {
		st, found, err := r.files.readState(tx)
		if found != nil {
			head = append([]byte{}, found...)
		}
		applied = st.Applied
		if err == nil {
			named, err = r.files.readImages(tx)
		}
		return err
	})
	return applied, head, named, err
}

// view runs read in one transaction. A failed read ends the store; see viewPart for the exception.
func (r *Reader) view(doing string, read func(kv.Tx) error) error {
	if err := r.firstErr.get(); err != nil {
		return err
	}
	switch err := r.tryView(read); {
	case err == nil:
		return nil
	case r.readOnly:
		return fmt.Errorf("%s: %w", doing, classify(err))
	default:
		return r.firstErr.fail(doing, err)
	}
}

// tryView runs read in one transaction, and leaves its error to the caller. read may be called again.
func (r *Reader) tryView(read func(kv.Tx) error) error {
	return vfs.RetryTooManyFiles(func() error {
		r.logFrontMu.RLock() // no segment of the log is removed meanwhile
		defer r.logFrontMu.RUnlock()
		return r.viewAgain(read)
	})
}

// viewAgain runs read in a transaction, and again if a page could not be read for a moment.
func (r *Reader) viewAgain(read func(kv.Tx) error) (err error) {
	for range diskread.Attempts {
		if err = r.db.View(read); !errors.Is(err, diskread.ErrPassed) {
			break
		}
	}
	return classify(err)
}

// dropLogBefore drops the segments before first. It waits for readers, whose older transactions may refer to them.
func (r *Reader) dropLogBefore(first uint64) error {
	r.logFrontMu.Lock()
	defer r.logFrontMu.Unlock()
	r.decided.from = max(r.decided.from, first)
	r.segments.closeBefore(first)
	return r.log.DropBefore(Position{Segment: first})
}

// Unmap drops the database from the memory of the process. It stays in the kernel's cache.
func (r *Reader) Unmap() {
	if d, ok := r.db.(kv.Unmapper); ok {
		d.Unmap()
	}
}

// Evict drops the store's files from the memory of the process and from the kernel's cache. The
// next read then shows what the disk has, and a long one does not displace other data.
func (r *Reader) Evict() {
	r.Unmap()
	e, ok := r.files.fs.(vfs.Evicter)
	if !ok {
		return
	}
	e.Evict(r.files.dbPath)
	files, _ := wal.Files(r.files.fs, r.files.logDir()) // only advice
	for _, f := range files {
		e.Evict(f.Path)
	}
}

// EvictDatabase drops the database from the kernel's cache, if it has grown by evictBytes since the last
// time. It is for a database that grows quickly: the next chunks then get the same memory, which
// costs far less than finding more. It does nothing if sections were read meanwhile, because their readers need the cache.
func (r *Reader) EvictDatabase() {
	due := r.counters.takeEviction()
	if e, ok := r.files.fs.(vfs.Evicter); ok && due {
		e.Evict(r.files.dbPath)
	}
}
