package inspect

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"paxos/internal/folder/skippable"
	"paxos/protocol"
	"paxos/storage"
	"paxos/vfs"
	"paxos/wal"
)

func (f *Folder) logDir() string { return f.path(storage.LogName) }

func (f *Folder) logOptions() wal.Options {
	return wal.Options{FS: regularFiles{}, Dir: f.logDir(), LogID: uint64(f.identity.Store)}
}

// reportLog reports an error of the log: damage, or a failed read.
func (f *Folder) reportLog(err error) {
	f.outage.note(err)
	switch c, located := errors.AsType[*wal.CorruptError](err); {
	case f.ctx.Err() != nil: // not an error of the log
	case located && !f.durable(position(c)): // a running process has not made it durable yet
	case located:
		f.report(Finding{File: c.File, Offset: c.Offset, Detail: c.Detail})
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
	name := strings.TrimSuffix(filepath.Base(x.File), filepath.Ext(x.File))
	segment, err := strconv.ParseUint(name, 16, 64)
	if err != nil {
		return wal.Position{}
	}
	return wal.Position{Segment: segment, Offset: x.Offset}
}

// LogEntry is an item in the log: a record, a marker, damage or unused space.
type LogEntry struct {
	wal.Found
	File string
	// Record is the decoded record, nil if it cannot be decoded: Detail has the reason.
	Record protocol.Record
	// Identity is the identity in the first record of the log.
	Identity storage.Identity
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
	return buf[:n]
}

// Log visits everything in the log from a position on, in order, including damage
// and unused space. In the log of a running process, it visits only what is durable.
func (f *Folder) Log(from wal.Position, visit func(*LogEntry) error) error {
	return f.eachEntry(from, func(e *LogEntry) error {
		if !f.durable(e.At) {
			return errEnough
		}
		return visit(e)
	})
}

// logTries is the maximum number of attempts to read the log of a
// running process, which may drop the segment that is being read.
const logTries = 10

// eachEntry visits all entries of the log. It skips segments that a
// running process drops meanwhile; their numbers are never reused.
func (f *Folder) eachEntry(from wal.Position, visit func(*LogEntry) error) (err error) {
	for range logTries {
		last := wal.Position{}
		err = wal.Inspect(f.logOptions(), from, func(x wal.Found) error {
			if err := f.ctx.Err(); err != nil {
				return err
			}
			last = x.At
			e := &LogEntry{Found: x, File: wal.SegmentPath(f.logDir(), x.At.Segment)}
			if x.Kind == wal.KindDamaged && f.dropped(e.File) {
				return nil
			}
			if x.Kind == wal.KindRecord || x.Kind == wal.KindTorn && x.Type != 0 {
				e.decode()
			}
			return visit(e)
		})
		if !f.inUse() || !errors.Is(err, fs.ErrNotExist) {
			return ignoreEnough(err)
		}
		if !last.IsZero() {
			from = wal.Position{Segment: last.Segment + 1}
		}
	}
	return err
}

// dropped reports whether a running process has dropped a segment.
func (f *Folder) dropped(path string) bool {
	if !f.inUse() {
		return false
	}
	_, err := os.Stat(path)
	return errors.Is(err, fs.ErrNotExist)
}

func (e *LogEntry) decode() {
	var err error
	e.Type, e.Payload = skippable.Unwrap(e.Type, e.Payload)
	if e.Type == storage.RecordFormatted {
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
	case storage.RecordFormatted:
		return "identity"
	}
	return fmt.Sprintf("type %d", typ)
}

// followEvery is the interval at which Follow checks for new records.
const followEvery = 100 * time.Millisecond

// Follow visits the records of the log from a position on, including those that are
// written later, until ctx ends; it then returns nil. It visits a batch once its commit
// frame exists: the batch is then complete, but only the node knows whether it is durable.
func (f *Folder) Follow(ctx context.Context, from wal.Position, visit func(*LogEntry) error) error {
	for {
		next, err := f.newBatches(from, visit)
		if ctx.Err() != nil {
			return nil
		}
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		from = next
		select {
		case <-ctx.Done():
			return nil
		case <-time.After(followEvery):
		}
	}
}

// newBatches visits the complete batches from a position on, and returns the end of the last one.
func (f *Folder) newBatches(from wal.Position, visit func(*LogEntry) error) (wal.Position, error) {
	var batch []*LogEntry
	err := f.eachEntry(from, func(e *LogEntry) error {
		switch e.Kind {
		case wal.KindDamaged:
			return errEnough // being written, or damage that Verify reports
		case wal.KindUnused, wal.KindTorn:
			return nil
		}
		e.Payload = bytes.Clone(e.Payload)
		batch = append(batch, e)
		if e.Kind == wal.KindRecord {
			return nil
		}
		for _, e := range batch {
			if err := visit(e); err != nil {
				return err
			}
		}
		batch = batch[:0]
		from = wal.Position{Segment: e.At.Segment, Offset: e.At.Offset + e.Bytes}
		return nil
	})
	return from, err
}
