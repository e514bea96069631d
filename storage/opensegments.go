package storage

import (
	"sync"

	"paxos/internal/folder/diskread"
	"paxos/internal/sys/system"
)

// keptFiles is a semaphore that limits the open segments of all stores in the process.
var keptFiles = newKeptFiles()

func newKeptFiles() chan struct{} {
	limit, _ := system.MaxFiles() // 0 if it is not known
	return make(chan struct{}, system.OptionalFiles(limit))
}

// openSegments reads sections from the log, and keeps their segments open: to open one costs as much as to read a section.
//
// Invariant: no dropped segment is open. It would keep its disk space, and on Windows its name. Reads hold
// Reader.logFrontMu for reading, and the drop calls closeBefore while it holds that lock for writing.
type openSegments struct {
	mu    sync.Mutex             // is never held while waiting for the disk
	files map[uint64]segmentFile // by their numbers
}

// appendPart appends some bytes of the value that an encoded InLog stands for, as far
// as they are in the log. It does not check them.
func (o *openSegments) appendPart(log Log, dst, encoded []byte, offset, bytes int) ([]byte, error) {
	var whole, part InLog
	passed := 0
	err := whole.decode(encoded, func(r ref) {
		start := len(whole.Before) + passed
		passed += r.bytes
		if from, to := max(offset, start), min(offset+bytes, start+r.bytes); from < to {
			part.refs = append(part.refs, ref{segment: r.segment, offset: r.offset + int64(from-start), bytes: to - from, partial: true})
		}
	})
	if err != nil || len(part.refs) == 0 {
		return nil, errNoSection
	}
	return joinWith(func(dst []byte, refs []ref) ([]byte, error) { return o.read(log, dst, refs) }, dst, part)
}

// read is like Log.read, but its error is not a SegmentError.
func (o *openSegments) read(log Log, dst []byte, refs []ref) (_ []byte, err error) {
	number := refs[0].segment
	o.mu.Lock()
	segment, isKept := o.files[number]
	o.mu.Unlock()
	if !isKept {
		return o.openAndRead(log, dst, refs)
	}
	if dst, err = segment.read(dst, refs); err != nil {
		// The descriptor may be the cause, as after an outage of a network volume.
		// Concurrent reads of it fail, too, and their callers then read whole chunks.
		o.closeIf(func(n uint64) bool { return n == number })
	}
	return dst, err
}

// openAndRead is read for a segment that is not open.
func (o *openSegments) openAndRead(log Log, dst []byte, refs []ref) ([]byte, error) {
	segment, err := log.open(refs[0].segment)
	if err != nil {
		return nil, err
	}
	f, isReal := segment.file.(diskread.SystemFile)
	if isReal {
		// The kernel would read megabytes ahead for each reader of sections, and a checkpoint's reads would wait behind them.
		system.DisableReadAhead(f.Fd())
	}
	dst, err = segment.read(dst, refs)
	// A simulated file is not kept, because its run must not depend on other runs in the process.
	if kept := err == nil && isReal && o.keep(refs[0].segment, segment); !kept {
		_ = segment.file.Close() // nothing was written
	}
	return dst, err
}

// keep adds a segment, unless there are too many or a concurrent read has added it. It reports whether it did.
func (o *openSegments) keep(number uint64, segment segmentFile) bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	if _, isKept := o.files[number]; isKept {
		return false
	}
	select {
	case keptFiles <- struct{}{}:
	default:
		return false
	}
	if o.files == nil {
		o.files = map[uint64]segmentFile{}
	}
	o.files[number] = segment
	return true
}

// closeBefore closes the segments with lower numbers than first.
func (o *openSegments) closeBefore(first uint64) {
	o.closeIf(func(n uint64) bool { return n < first })
}

// closeAll closes all segments. No read may be running.
func (o *openSegments) closeAll() {
	o.closeIf(func(uint64) bool { return true })
}

func (o *openSegments) closeIf(closes func(number uint64) bool) {
	var closing []segmentFile
	o.mu.Lock()
	for number, segment := range o.files {
		if closes(number) {
			closing = append(closing, segment)
			delete(o.files, number)
		}
	}
	o.mu.Unlock()
	for _, segment := range closing {
		_ = segment.file.Close() // nothing was written
		<-keptFiles
	}
}
