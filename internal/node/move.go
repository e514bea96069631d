package node

import (
	"fmt"
	"time"

	"paxos/internal/base/rank"
	"paxos/internal/base/scratch"
	"paxos/list"
	"paxos/protocol"
	"paxos/storage"
)

// When the log is longer than its limit, its oldest values move to the database. The part of the
// log beyond the limit is the backlog.
//
// The move must not delay new values, so it runs in short steps between checkpoints, and new and
// moved values together stay below highRate. Under a heavier load the backlog grows, but only while
// it is smaller than the free space on the disk. From then on, each checkpoint waits for the move.
//
// Within that rate, the move keeps up with the new values. Shrinking a backlog is not urgent, so
// it goes at lowRate while values arrive, and gives way to all other work on a busy disk.

// highRate is the rate of values, in bytes per second, from which the work in the background would
// take a large part of a core and slow down the cluster.
const highRate = 32 << 20

// atHighRate returns the time in which values of this size arrive at highRate.
func atHighRate(bytes uint64) time.Duration { return time.Duration(bytes) * time.Second / highRate }

// hurries reports whether values of this size, which arrived in the given time, are compressed quickly
// and then dropped from the kernel's cache. The threshold is half of highRate, because on a slow
// machine thorough compression itself can keep the rate below highRate.
func hurries(bytes uint64, in time.Duration) bool { return 2*atHighRate(bytes) > in }

// intake applies that rule to the chunks of a peer's checkpoint.
type intake struct {
	at    protocol.Time // of the last batch
	spare int64         // bytes on the disk beyond the reserve, when a batch was last written
}

// ampleSpace is the spare space, in bytes, without which fetched chunks are always compressed thoroughly. They
// never take more space than at the peer. But the peer may still halve the GiB in its log, and would then fit a smaller volume.
const ampleSpace = 8 << 30

// hurries records the arrival of a batch, and reports whether it is compressed quickly.
func (in *intake) hurries(now protocol.Time, chunks []storage.Chunk) bool {
	var bytes uint64
	for _, c := range chunks {
		bytes += uint64(len(c.Data))
	}
	took := now.Sub(in.at)
	in.at = now
	return in.spare >= ampleSpace && hurries(bytes, took)
}

// pace decides when the next step of the move begins.
type pace struct {
	backlog int64         // in bytes, after the worker's last job
	at      protocol.Time // no step begins earlier
	moving  bool
	began   protocol.Time // of the last step

	owed       uint64        // bytes that the move needs to keep up with the last checkpoint
	restsUntil protocol.Time // while nothing is owed, no step begins earlier

	length  uint64        // of the list
	grownAt protocol.Time // when that last changed
}

const (
	// longestPause limits how delays add up, so that the move continues soon after a heavy load.
	longestPause = 200 * time.Millisecond
	// lowRate is how fast a backlog shrinks while values arrive, in bytes per second.
	lowRate = 4 << 20
)

// delay postpones the next step by d.
func (p *pace) delay(now protocol.Time, d time.Duration) {
	latest := max(p.at, now.Add(max(d, longestPause)))
	p.at = min(max(p.at, now).Add(d), latest)
}

// observe records the length of the list.
func (p *pace) observe(now protocol.Time, length uint64) {
	if length != p.length {
		p.length = length
		p.grownAt = now
	}
}

// checkpointed records that a checkpoint takes new values of this size.
func (p *pace) checkpointed(now protocol.Time, bytes uint64) {
	p.owed = bytes
	p.delay(now, atHighRate(bytes))
}

// gentle reports whether a step would only shrink the backlog, and new values may meet it.
func (p *pace) gentle(now protocol.Time) bool {
	return p.owed == 0 && now.Sub(p.grownAt) < rank.IdleAfter
}

// begin records the start of a step, and returns its limit.
func (p *pace) begin(now protocol.Time) stepLimit {
	p.moving = true
	p.began = now
	if p.gentle(now) {
		return shortStep
	}
	return fullStep
}

// moved records the end of a step. rest is what other work on a busy disk needs after it.
func (p *pace) moved(now protocol.Time, bytes uint64, rest time.Duration) {
	p.moving = false
	if bytes == 0 {
		p.delay(now, longestPause)
	}
	p.delay(now, atHighRate(bytes))
	if p.gentle(now) {
		rest = max(rest, time.Duration(bytes)*time.Second/lowRate)
	}
	p.restsUntil = now.Add(rest)
	p.owed -= min(p.owed, bytes)
}

// next returns when the next step may begin.
func (p *pace) next() protocol.Time {
	if p.owed > 0 {
		return p.at
	}
	return max(p.at, p.restsUntil)
}

// nextMove returns when the next step is due, or 0 if there is none or the worker is busy.
func (b *background) nextMove() protocol.Time {
	if b.pace.backlog == 0 || b.pace.moving || b.checkpointing || b.worker.waits() {
		return 0
	}
	return max(b.pace.next(), 1)
}

// limitBacklog shortens a backlog that exceeds the spare space on the disk. Moving a long
// one at once would block the event loop, so it gains only one step on the last checkpoint.
func (w *worker) limitBacklog() error {
	backlog := w.store.DB.Backlog()
	if backlog > 0 {
		for most := max(w.backlog-stepBytes, w.spare()); backlog > most; backlog = w.store.DB.Backlog() {
			if bytes, err := w.moveOldest(fullStep); bytes == 0 || err != nil {
				return err
			}
		}
	}
	w.backlog = backlog
	return nil
}

// longBacklog is the backlog, in bytes, from which chunks are compressed quickly.
const longBacklog = 64 << 20

// moveStep is a step of the move. It does nothing while another process reads the
// store: the segments could only be dropped by ending that process's view.
func (w *worker) moveStep(limit stepLimit) (bytes uint64, err error) {
	if w.store.DB.Pinned() {
		return 0, nil
	}
	if w.hurried = w.store.DB.Backlog() > longBacklog; w.hurried {
		w.store.Reader.EvictDatabase()
	}
	bytes, err = w.moveOldest(limit)
	w.backlog = min(w.backlog, w.store.DB.Backlog())
	return bytes, err
}

// Limits of one step.
const (
	stepBytes   = 4 << 20 // of values; the last chunk may exceed it
	stepWritten = 1 << 20 // the same when they are compressed
	stepChunks  = 256
)

// stepLimit is the size at which a step ends, in bytes.
type stepLimit struct {
	values  uint64
	written int
}

var (
	fullStep = stepLimit{values: stepBytes, written: stepWritten}
	// A vote that meets a step waits for the step's sync, which takes longer the more was written.
	shortStep = stepLimit{values: stepBytes / 4, written: stepWritten / 4}
)

// moveOldest compresses the oldest chunks of the backlog and moves them
// to the database in one transaction. It returns their uncompressed size.
//
// The copies are written before the log is freed. So it moves nothing if they would take the space for a trim.
func (w *worker) moveOldest(limit stepLimit) (bytes uint64, err error) {
	if w.optional() < w.unmoved { // or the same chunks would be compressed again and again
		return 0, nil
	}
	read := scratch.Borrow()
	defer read.Return()
	decoded := scratch.Borrow()
	defer decoded.Return()
	var chunks []storage.Chunk
	w.resetBuffer()
	for _, number := range w.store.DB.FirstExcess(stepChunks) {
		data, err := w.store.Reader.ChunkInto(read.Bytes, number)
		if storage.IsDamage(err) { // its segment stays until the repair writes the chunk to the database
			continue
		}
		if err != nil {
			return 0, err
		}
		if data == nil { // an image has replaced it meanwhile
			continue
		}
		raw, err := list.DecodeChunk(decoded.Bytes[:0], data)
		if err != nil {
			return 0, fmt.Errorf("move chunk %d out of the log: %w", number, err)
		}
		read.Bytes = data
		decoded.Bytes = raw
		chunks = append(chunks, w.encoded(number, raw))
		if bytes += uint64(len(raw)); bytes >= limit.values || len(w.buffer) >= limit.written {
			break
		}
	}
	if len(chunks) == 0 {
		return 0, nil
	}
	if size := int64(len(w.buffer)); w.optional() < size {
		w.unmoved = size
		return 0, nil
	}
	w.unmoved = 0
	return bytes, w.store.DB.MoveChunks(chunks)
}
