package inspect

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"paxos/internal/folder/datadir"
	"paxos/internal/folder/format"
	"paxos/protocol"
	"paxos/storage"
	"paxos/vfs"
	"paxos/wal"
)

func (f *Folder) logDir() string { return f.path(datadir.Log) }

func (f *Folder) logOptions() wal.Options {
	return wal.Options{FS: regularFiles{}, Dir: f.logDir(), LogID: uint64(f.first.identity.Store)}
}

// reportLog reports an error of the log: damage, or a failed read.
func (f *Folder) reportLog(err error) {
	f.outage.note(err)
	switch c, located := errors.AsType[*wal.CorruptError](err); {
	case f.ctx.Err() != nil: // not an error of the log
	case located && !f.first.durable(position(c)): // a running process has not made it durable yet
	case located:
		f.report(logFinding(c.File, c.Offset, c.Detail))
	case errors.Is(err, fs.ErrNotExist):
		f.report(Finding{File: f.logDir(), Offset: -1, Detail: "the log is missing"})
	default:
		f.report(Finding{File: f.logDir(), Offset: -1, Detail: err.Error()})
	}
}

// checkLogReadable returns an error if the user may not read the
// log. Other problems are reported when the log is read.
func (f *Folder) checkLogReadable() error {
	files, err := wal.Files(vfs.OS{}, f.logDir())
	for _, file := range files {
		var segment *os.File
		if segment, err = openRegular(file.Path); err == nil {
			err = segment.Close()
		}
		if errors.Is(err, fs.ErrPermission) {
			break
		}
	}
	if errors.Is(err, fs.ErrPermission) {
		return err
	}
	return nil
}

// position returns the position of damage in the log.
func position(x *wal.CorruptError) wal.Position {
	if segment := segmentOf(x.File); segment != 0 {
		return wal.Position{Segment: segment, Offset: x.Offset}
	}
	return wal.Position{}
}

// segmentOf returns the number of the segment at a path, or 0 for another file.
func segmentOf(path string) uint64 {
	segment, err := strconv.ParseUint(strings.TrimSuffix(filepath.Base(path), filepath.Ext(path)), 16, 64)
	if err != nil {
		return 0
	}
	return segment
}

// LogEntry is an item in the log: a record, a marker, damage or unused space.
type LogEntry struct {
	wal.Found
	File string
	// Record is the decoded record, nil if it cannot be decoded: Detail has the reason.
	Record protocol.Record
	// Identity is the identity in the first record of the log.
	Identity storage.Identity

	stamps *stamps // of its store
}

// Raw returns the bytes of the entry in the file, damaged
// or not: at most 2 MiB, and only those that can be read.
func (e *LogEntry) Raw() []byte {
	file, err := openRegular(e.File)
	if err != nil {
		return nil
	}
	defer file.Close()
	buf := make([]byte, min(e.Bytes, 2<<20))
	n, _ := file.ReadAt(buf, e.At.Offset)
	if e.stamps != nil && e.stamps.identityChanged() { // the file may be that of another store
		return nil
	}
	return buf[:n]
}

// end returns the position after the entry.
func (e *LogEntry) end() wal.Position {
	return wal.Position{Segment: e.At.Segment, Offset: e.At.Offset + e.Bytes}
}

// complete reports whether the entry is part of a complete batch. Its checksum
// covers the log's id and its position, so no change of the files can produce it.
func (e *LogEntry) complete() bool {
	return e.Kind == wal.KindRecord || e.Kind == wal.KindCommit || e.Kind == wal.KindClose
}

// Log visits everything in the log from a position on, in order, including damage
// and unused space. In the log of a running process, it visits only what is durable.
// It reports a note for segments that the process drops meanwhile, and returns ErrChanged if the store is replaced.
func (f *Folder) Log(from wal.Position, visit func(*LogEntry) error) error {
	for views := 0; views < maxViews; views++ {
		v, err := f.current()
		if err == nil && !v.hasSameStore(f.first) {
			err = f.replacedError()
		}
		if err != nil {
			f.missed.log = true
			return err
		}
		done := false
		err = f.eachEntry(from, func(e *LogEntry) error {
			// A process that has pinned no view may write faster than this reads.
			added := f.first.host == nil && e.At.Segment > f.first.lastSegment()
			if done = added || !f.first.durable(e.At) || !v.durable(e.At); done {
				return errEnough
			}
			if !e.complete() && !v.holds(e.Kind == wal.KindDamaged && v.mayBeWritten(e.At.Segment)) {
				return errEnough
			}
			if from = e.end(); e.Bytes > 0 {
				views = 0
			}
			err := visit(e)
			done = err != nil
			return err
		})
		if done || v.holds(false) {
			return err
		}
	}
	f.missed.log = true
	return f.keepsChangingError()
}

// logTries is the maximum number of attempts in a row to read
// the log of a running process, which may drop the segment that is being read.
const logTries = 10

// eachEntry visits all entries of the log. It skips segments that a
// running process drops meanwhile; their numbers are never reused.
func (f *Folder) eachEntry(from wal.Position, visit func(*LogEntry) error) (err error) {
	var ended error // by visit
	for tries := 0; tries < logTries; tries++ {
		resumes := true
		err = wal.Inspect(f.logOptions(), from, func(x wal.Found) error {
			e := &LogEntry{Found: x, File: wal.SegmentPath(f.logDir(), x.At.Segment), stamps: &f.first.stamps}
			if !e.complete() && isMissing(e.File) { // the file has been reused
				return fs.ErrNotExist
			}
			if resumes {
				f.noteDropped(from, e.At)
				resumes = false
			}
			if from = e.end(); e.Bytes > 0 {
				tries = 0
			}
			if x.Kind == wal.KindRecord || x.Kind == wal.KindTorn && x.Type != 0 {
				e.decode()
			}
			f.giveWay() // without a pause: the log does not wait for its readers
			if ended = f.advance(e.Bytes); ended == nil {
				ended = visit(e)
			}
			return ended
		})
		if ended != nil || !errors.Is(err, fs.ErrNotExist) {
			break
		}
	}
	return ignoreEnough(err)
}

// noteDropped reports a gap if reading was to continue at one position, and
// continues at another because the segment has been dropped since the first view.
func (f *Folder) noteDropped(from, at wal.Position) {
	if from.IsZero() && len(f.first.segments) > 0 && !f.reading { // a view keeps the segments that its own State needs
		from.Segment = f.first.segments[0]
	}
	existed := from.Segment > f.first.lastSegment() || slices.Contains(f.first.segments, from.Segment)
	if existed && at.Segment > from.Segment && isMissing(wal.SegmentPath(f.logDir(), from.Segment)) {
		f.missed.log = true
		f.note(fmt.Sprintf("the node has dropped its log from %s to %s before it was read", from, at))
	}
}

func isMissing(path string) bool {
	_, err := os.Stat(path)
	return errors.Is(err, fs.ErrNotExist)
}

func (e *LogEntry) decode() {
	var err error
	e.Type, e.Payload = format.UnwrapSkippable(e.Type, e.Payload)
	if e.Type == format.RecordFormatted {
		e.Identity, err = storage.DecodeIdentity(e.Payload)
	} else {
		e.Record, err = protocol.DecodeRecord(protocol.RecordType(e.Type), e.Payload)
	}
	if err != nil {
		e.Detail = err.Error()
	}
}

// TypeName returns the name of a record type.
func TypeName(typ uint8) string {
	switch typ {
	case uint8(protocol.RecordPromised):
		return "promise"
	case uint8(protocol.RecordVoted), uint8(protocol.RecordVotedPart), uint8(protocol.RecordVotedFragment):
		return "vote"
	case uint8(protocol.RecordRound):
		return "round"
	case uint8(protocol.RecordStoreBound):
		return "pin"
	case uint8(protocol.RecordLearned), uint8(protocol.RecordLearnedVotes):
		return "decided"
	case format.RecordFormatted:
		return "identity"
	}
	return fmt.Sprintf("type %d", typ)
}
