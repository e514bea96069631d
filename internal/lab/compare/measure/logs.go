package measure

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"runtime"
	"slices"
	"time"

	"paxos/vfs"
)

// Log is a write-ahead log.
type Log struct {
	Name string
	What string
	Ours bool
	Bare bool // it shows what the disk allows, and is not a peer
	// create creates a log in a folder that does not exist yet.
	create func(dir string) (writer, error)
	// replay opens that log as after a restart, passes each record to visit, and closes it.
	replay func(dir string, visit func(record []byte)) error
}

// writer is an open log.
type writer struct {
	commit func(first uint64, records [][]byte) error // syncs them; records are numbered from 1
	close  func() error
}

// LogTimes are the results of Measure.
type LogTimes struct {
	Commit time.Duration // all commits, without creating and closing the log
	Cold   time.Duration // a replay from the disk
	Warm   time.Duration // a replay from the page cache
}

// Measure commits the records to a new log in dir, with one sync for each batch of
// perSync, and replays them twice. It fails unless each replay returns exactly these records.
func (s Log) Measure(ctx context.Context, dir string, records [][]byte, perSync int) (t LogTimes, err error) {
	w, err := s.create(dir)
	if err != nil {
		return t, err
	}
	t.Commit, err = timed(func() error { return w.commitAll(ctx, records, perSync) })
	if err := errors.Join(err, w.close()); err != nil {
		return t, err
	}
	// Otherwise only the logs that write through the page cache would be replayed from it.
	if err := evict(dir); err != nil {
		return t, err
	}
	replay := func() error { return s.replayAll(dir, records) }
	if t.Cold, err = timed(replay); err != nil {
		return t, err
	}
	t.Warm, err = timed(replay)
	return t, err
}

func timed(work func() error) (time.Duration, error) {
	runtime.GC() // the garbage of one system must not cost another one time
	start := time.Now()
	err := work()
	return time.Since(start), err
}

func (w writer) commitAll(ctx context.Context, records [][]byte, perSync int) error {
	first := uint64(1)
	for batch := range slices.Chunk(records, perSync) {
		if err := errors.Join(w.commit(first, batch), ctx.Err()); err != nil {
			return err
		}
		first += uint64(len(batch))
	}
	return nil
}

func (s Log) replayAll(dir string, want [][]byte) error {
	var all, right int
	err := s.replay(dir, func(record []byte) {
		if all < len(want) && bytes.Equal(record, want[all]) {
			right++
		}
		all++
	})
	if err == nil && (all != len(want) || right != all) {
		return fmt.Errorf("committed %d records, but replayed %d, of which %d were right", len(want), all, right)
	}
	return err
}

// evict drops the files in dir from the page cache.
func evict(dir string) error {
	return filepath.WalkDir(dir, func(path string, _ fs.DirEntry, err error) error {
		vfs.OS{}.Evict(path)
		return err
	})
}
