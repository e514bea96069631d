package recovery

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"paxos/inspect"
	"paxos/internal/folder/datadir"
	"paxos/protocol"
	"paxos/vfs"
	"paxos/wal"
)

// Log describes the log of a stopped store after its last checkpoint, as far as it can be read.
type Log struct {
	// Damage is why storage.Open refuses the log, or why votes may be missing from it. If it is nil, whatever
	// Open cuts according to Report is not known to have been acknowledged.
	Damage *wal.CorruptError
	// Gap, if there is no Damage, is a missing segment before the checkpoint for which Open refuses the log. No vote is lost with it.
	Gap    *wal.CorruptError
	Report wal.Report // what Open replays, up to the damage if there is any
	Before Counts     // records that Open replays
	Behind Counts     // readable records after the damage
}

// usable reports whether a store starts on this log, with all its votes.
func (l Log) usable() bool { return l.Damage == nil && l.Gap == nil }

// Counts are the numbers of records, by kind.
type Counts struct {
	Records     int
	Votes       int
	First, Last protocol.Instance // voted on; 0: none
	Promises    int
}

func (c *Counts) add(rec protocol.Record) {
	c.Records++
	switch rec := rec.(type) {
	case *protocol.Promised:
		c.Promises++
	case *protocol.Voted:
		i := rec.Vote.Instance
		if c.Votes++; c.First == 0 || i < c.First {
			c.First = i
		}
		c.Last = max(c.Last, i)
	}
}

// Log checks the log after the checkpoint as Open does, and continues after damage with all records
// that are readable. visit, if not nil, is called with every record that has a valid checksum; it
// must not retain the record. Errors are I/O errors.
func (s *Stopped) Log(visit func(protocol.Record)) (Log, error) {
	var l Log
	if l.Damage = s.noLog(); l.Damage != nil {
		return l, nil // nothing else can be read
	}
	o := wal.Options{FS: vfs.OS{}, Dir: filepath.Join(s.dir, datadir.Log), LogID: uint64(s.Identity().Store), Durable: s.LastReference, KeepFrom: s.FirstNeeded()}
	var err error
	l.Report, err = wal.Check(o, s.Covers(), nil)
	if err != nil && !errors.As(err, &l.Damage) {
		return l, datadir.Denied(err, s.dir)
	}
	if l.Damage != nil && l.Damage.File < wal.SegmentPath(o.Dir, s.Covers().Segment) { // the names sort like the numbers
		l.Gap, l.Damage = l.Damage, nil
	}
	if l.Damage == nil && errors.Is(wal.CheckUnlinked(o.FS, o.Dir), wal.ErrLinked) {
		end := l.Report.End
		l.Damage = &wal.CorruptError{File: wal.SegmentPath(o.Dir, end.Segment), Offset: end.Offset, Detail: "later records may have been only in the host's journal, which is missing; if it exists, put the store beside it and start the host"}
	}
	if at := s.Covers(); l.Damage == nil && s.Recovering() {
		l.Damage = &wal.CorruptError{File: wal.SegmentPath(o.Dir, at.Segment), Offset: at.Offset, Detail: "a start has skipped damage before this position, and the member has not recovered from it yet"}
	}
	behind := false // the entry is at or after the damage
	err = s.readLog(s.Covers(), func(e *inspect.LogEntry) error {
		if l.Damage == nil && e.Kind == wal.KindDamaged && e.At.Less(l.Report.End) { // only the first pass could read it
			l.Damage = &wal.CorruptError{File: e.File, Offset: e.At.Offset, Detail: e.Detail}
		}
		if d := l.Damage; d != nil && !behind {
			behind = e.Kind == wal.KindDamaged || e.File == filepath.Clean(d.File) && e.At.Offset+e.Bytes > d.Offset
		}
		switch {
		case e.Record == nil:
			return nil
		case behind:
			l.Behind.add(e.Record)
		case e.Kind == wal.KindRecord:
			l.Before.add(e.Record)
		}
		if visit != nil {
			visit(e.Record)
		}
		return nil
	})
	return l, err
}

// readLog visits everything in the log from a position on, including damage.
func (s *Stopped) readLog(from wal.Position, visit func(*inspect.LogEntry) error) error {
	if err := s.folder.Log(from, visit); !errors.Is(err, errEnough) {
		return err
	}
	return nil
}

// errEnough ends the reading of a log or a list.
var errEnough = errors.New("enough")

// noLog returns the damage if the store has no log. Even a new store has one.
func (s *Stopped) noLog() *wal.CorruptError {
	dir := filepath.Join(s.dir, datadir.Log)
	info, err := os.Stat(dir)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return &wal.CorruptError{File: dir, Detail: "the log is missing"}
	case err == nil && !info.IsDir():
		return &wal.CorruptError{File: dir, Detail: "the log is missing: not a folder"}
	}
	return nil
}

// damageBeforeCheckpoint returns the damage before the checkpoint's log position,
// which does not prevent a start.
func (s *Stopped) damageBeforeCheckpoint() (damaged []inspect.LogEntry, err error) {
	if s.noLog() != nil {
		return nil, nil
	}
	err = s.readLog(wal.Position{}, func(e *inspect.LogEntry) error {
		if !e.At.Less(s.Covers()) {
			return errEnough
		}
		header := e.At == wal.Position{Segment: s.Covers().Segment} // every start reads it
		if e.Kind == wal.KindDamaged && !header {
			damaged = append(damaged, *e)
		}
		return nil
	})
	return damaged, err
}
