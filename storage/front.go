package storage

import (
	"fmt"
	"sync/atomic"

	"paxos/internal/folder/format"
	"paxos/storage/kv"
	"paxos/wal"
)

// logFront knows what keeps the oldest segments of the log, apart from the votes and the replay:
// the values of the database that refer to them, and the pins. It also knows how long the log may be.
//
// Database.mu guards references, headSegment and pins. They share the lock of the transactions, so that
// no segment is dropped between a transaction, or the view of a pin, and the record of what that needs.
type logFront struct {
	references  references      // of the chunks
	headSegment uint64          // first segment that the head refers to; 0: none
	pins        map[*Pin]uint64 // first segment that each pin needs

	logBytes int64         // Options.LogBytes; does not change
	limit    atomic.Int64  // set by LimitLog, without a lock; 0: none
	deleted  atomic.Uint64 // the last segment that CheckFolder has found deleted, set without a lock; 0: none
}

// open reads which chunks, and whether the head, refer to the log. readState has checked the head.
func (f *logFront) open(tx kv.Tx, files *storeFiles) error {
	head := []byte(format.KeyHead)
	if value, inLog, _ := unsealed(format.BucketMeta, head, tx.Get(format.BucketMeta, head)); inLog {
		v, err := decodeInLog(value)
		if err != nil {
			return files.damaged("%v", err)
		}
		f.setHead(&v)
	}
	return files.eachReference(tx, func(_, segment uint64) error {
		f.references.add(segment, 1)
		return nil
	})
}

// setHead records the references of the head in the database, or nil if it has none.
func (f *logFront) setHead(head *InLog) {
	f.headSegment = 0
	if head != nil {
		f.headSegment = head.first()
	}
}

// firstNeeded returns the first segment that the database needs, for its references or for a replay from covers.
func (f *logFront) firstNeeded(covers Position) uint64 {
	first := covers.Segment
	if f.headSegment > 0 {
		first = min(first, f.headSegment)
	}
	return f.references.firstSegment(first)
}

// minLimitSegments is the lowest limit that LimitLog sets. With the usual segments, the log then
// holds the longest incomplete chunk, which every checkpoint would otherwise copy.
const minLimitSegments = 8

// maxBytes returns Options.LogBytes, as lowered by LimitLog.
func (f *logFront) maxBytes(log *wal.Log) int64 {
	if limit := f.limit.Load(); limit > 0 {
		return min(f.logBytes, max(limit, minLimitSegments*log.SegmentBytes()))
	}
	return f.logBytes
}

// firstAllowed returns the first segment of a log of the maximum size that has no gap.
func (f *logFront) firstAllowed(log *wal.Log) uint64 {
	end := log.End().Segment
	most := uint64(max(f.maxBytes(log)/log.SegmentBytes(), 1))
	return max(max(end, most)-most+1, f.deleted.Load()+1)
}

// forgetLostPins forgets the pins that have ended. A pin ends without a call of the store.
func (f *logFront) forgetLostPins() {
	for pin := range f.pins {
		select {
		case <-pin.Lost():
			delete(f.pins, pin)
		default:
		}
	}
}

// releaseOlderPins releases the pins that keep space: those from before the last
// transaction. updateSteps is the present value of that counter.
func (f *logFront) releaseOlderPins(updateSteps uint64) {
	for pin := range f.pins {
		if pin.updateSteps != updateSteps {
			pin.Release()
		}
	}
}

// firstPinned returns the first segment that a pin needs, at most first. It releases pins that make the log too long.
func (f *logFront) firstPinned(first uint64, log *wal.Log) uint64 {
	limit := f.firstAllowed(log)
	for pin, needed := range f.pins {
		if needed < min(first, limit) { // a pin costs nothing while the store needs the same segments
			pin.Release()
		}
	}
	f.forgetLostPins()
	for _, needed := range f.pins {
		first = min(first, needed)
	}
	return first
}

// dropFront drops the log before the last durable checkpoint (rule 7), except segments that the database
// refers to or may refer to next. after names the work that has released them. The caller holds mu.
func (d *Database) dropFront(after string) error {
	needed := d.log.votes.firstSegment(d.firstNeeded())
	first := d.front.firstPinned(needed, d.log.Log)
	if err := d.reader.dropLogBefore(first); err != nil {
		return d.firstErr.fail(fmt.Sprintf("after a %s, drop the log before segment %d", after, first), err)
	}
	if err := d.log.Prepare(); err != nil { // here, so that a vote need not wait for a new file
		return d.firstErr.fail(fmt.Sprintf("after a %s, prepare the log's next segment", after), err)
	}
	return nil
}
