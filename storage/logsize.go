package storage

import (
	"errors"
	"fmt"

	"paxos/internal/folder/format"
	"paxos/storage/kv"
)

// defaultLogBytes is the default of Options.LogBytes.
const defaultLogBytes = 1 << 30

// LimitLog lowers the size of the log beyond which values are due to move to the database, to no
// less than eight segments. It never raises the size above Options.LogBytes, and 0 returns to that.
// The limit is not durable.
func (d *Database) LimitLog(bytes int64) { d.front.limit.Store(bytes) }

// LogLimit returns Options.LogBytes, as lowered by LimitLog.
func (d *Database) LogLimit() int64 { return d.front.maxBytes(d.log.Log) }

// Backlog returns by how many bytes the chunks that refer to the log make it exceed Options.LogBytes.
func (d *Database) Backlog() int64 {
	d.mu.Lock()
	defer d.mu.Unlock()
	limit := d.front.firstAllowed(d.log.Log)
	return int64(limit-d.front.references.firstSegment(limit)) * d.log.SegmentBytes()
}

// FirstExcess returns the numbers of the oldest chunks that refer to the log, in ascending order
// and no more than most, if they make the log exceed Options.LogBytes. The caller moves them with
// MoveChunks. If the database cannot be read, the store ends and there are none.
func (d *Database) FirstExcess(most int) (numbers []uint64) {
	d.mu.Lock()
	defer d.mu.Unlock()
	limit := d.front.firstAllowed(d.log.Log)
	want := d.front.references.countBefore(limit, most)
	if want == 0 {
		return nil
	}
	err := d.reader.view("read which chunks refer to the log", func(tx kv.Tx) error {
		numbers = nil
		err := d.files.eachReference(tx, func(chunk, segment uint64) error {
			if len(numbers) == want {
				return errEnough
			}
			if segment < limit {
				numbers = append(numbers, chunk)
			}
			return nil
		})
		if errors.Is(err, errEnough) {
			return nil
		}
		return err
	})
	if err != nil {
		return nil
	}
	return numbers
}

// FreeSpares removes most of the log's files that are kept for reuse, for a disk that is nearly
// full. It also makes the next ReleaseSpace leave no slack. An error is permanent (rule 9).
func (d *Database) FreeSpares() error {
	d.diskLow.Store(true)
	return d.freeSpares()
}

func (d *Database) freeSpares() error {
	if err := d.log.FreeSpares(); err != nil {
		return d.firstErr.fail("remove the log's spare files", err)
	}
	return nil
}

// MoveChunks replaces chunks that refer to the log with copies of the same content.
// An error is permanent (rule 9).
func (d *Database) MoveChunks(chunks []Chunk) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	err := d.update(fmt.Sprintf("move %d chunks out of the log", len(chunks)), func(tx kv.Tx) error {
		for _, c := range chunks {
			referred, err := d.front.references.drop(tx, d.files, format.NumberKey(c.Number))
			if err == nil && referred { // otherwise dropped in the meantime, because an image covers it
				err = d.writeChunk(tx, c)
			}
			if err != nil {
				return err
			}
		}
		return nil
	})
	if err != nil {
		return err
	}
	d.counters.add(Stats{SavedBytes: chunkBytes(chunks)})
	return d.dropFront("move")
}

// slackBytes is how much disk space the free pages of the database may keep, so that a store that
// drops as much as it writes reuses them. With a small log it is a quarter of Options.LogBytes.
const slackBytes = 32 << 20

// ReleaseSpace takes one short step to return the disk space of dropped chunks and images to the
// file system, and reports whether it should be called again at once. It is cheap if there is
// little to return. Space that a Pin needs is returned by a call after the Pin's release.
// After FreeSpares, it releases such a Pin itself.
// It belongs to the goroutine that calls Checkpoint. An error is permanent (rule 9).
func (d *Database) ReleaseSpace() (more bool, err error) {
	if more, err := d.dropSome(); more || err != nil { // trimmed chunks that checkpoints have left
		return more, err
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	if err := d.firstErr.get(); err != nil {
		return false, err
	}
	if d.diskLow.Load() { // a trim must free space; the reader continues in a new view, or gets an error
		d.front.releaseOlderPins(d.counters.updateSteps.Load())
	}
	// Dropped chunks may have referred to the log, and an idle store has no next checkpoint.
	if err := d.dropFront("deletion"); err != nil {
		return false, err
	}
	if d.log.Stats().Spares > spareFiles(d.front.maxBytes(d.log.Log), d.log.SegmentBytes()) {
		if err := d.freeSpares(); err != nil {
			return false, err
		}
	}
	db, ok := d.reader.db.(kv.Releaser)
	if !ok {
		return false, nil
	}
	slack := min(slackBytes, d.front.logBytes/4)
	if d.diskLow.Load() { // appends are refused until the file system has the space
		slack = 0
	}
	if more, err = db.Release(slack); err != nil {
		return false, d.firstErr.fail("release disk space", err)
	}
	if !more {
		d.diskLow.Store(false)
	}
	return more, nil
}
