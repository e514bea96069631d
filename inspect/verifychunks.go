package inspect

import (
	"cmp"
	"errors"
	"fmt"
	"sync"

	"paxos/internal/base/ahead"
	"paxos/internal/folder/format"
	"paxos/internal/folder/pages"
	"paxos/list"
	"paxos/protocol"
	"paxos/storage"
)

// largeBytes is the maximum size of chunks that are decoded concurrently. Larger
// ones, with values of 2 KiB and more, are decoded one at a time to limit memory.
const largeBytes = 2 << 20

// chunks checks all chunks of the list. They are read sequentially and decoded concurrently.
func (v *verifier) chunks(w *pages.Walk, tree pages.Tree, s *State) error {
	d := newChunkDecoder(v.storeLog())
	nextJob := func() *chunkJob { // reports the job's last result, in this goroutine
		job := <-d.idle
		if job.err != nil {
			v.outage.note(job.err)
			v.reportValue(&job.element, "chunk %d: %w", job.number, job.err)
		}
		return job
	}
	due, last := uint64(0), s.at.state // number of the next chunk, and offset of the last one
	reportMissing := func(until uint64) {
		// Chunks below Kept may be missing, because they are trimmed or an image covers them.
		if first := max(due, s.Images.Kept); first < until {
			v.reportDatabase(last, "chunks %d to %d are missing here, the head of the list needs %d", first, until-1, s.Saved.ChunkCount)
		}
	}
	err := w.Values(tree, nil, func(e *pages.Element) error {
		n, err := format.DecodeNumberKey(e.Key)
		if err != nil {
			v.reportValue(e, "bucket chunks: %v", err)
			return v.ctx.Err()
		}
		last = e.At
		reportMissing(min(n, s.Saved.ChunkCount))
		due = n + 1
		v.sum.Chunks++
		v.sum.Entries += protocol.ChunkEntries
		job := nextJob()
		checked := job.bytes
		d.start(job, e, n)
		return cmp.Or(v.ctx.Err(), v.advanceSlowly(int64(checked)))
	})
	for range cap(d.idle) {
		nextJob()
	}
	reportMissing(s.Saved.ChunkCount)
	return err
}

// chunkDecoder checks chunks with several goroutines.
type chunkDecoder struct {
	log  storage.Log
	idle chan *chunkJob // jobs that have ended; its capacity is the number of all jobs

	sealed []byte // a large chunk as it is stored; only start uses it

	large sync.Mutex // held while a large chunk is decoded
	raw   []byte     // content of that chunk
}

// newChunkDecoder returns a decoder with a job for each worker, one that waits for a worker, and one that is being read.
func newChunkDecoder(log storage.Log) *chunkDecoder {
	d := &chunkDecoder{log: log, idle: make(chan *chunkJob, ahead.Workers()+2)}
	for range cap(d.idle) {
		d.idle <- new(chunkJob)
	}
	return d
}

// chunkJob is the check of a chunk. Its buffers are reused for further chunks.
type chunkJob struct {
	element     pages.Element
	number      uint64
	sealed, raw []byte
	bytes       int   // of the chunk, including its part in the log
	err         error // the result
}

// start reads a chunk and checks it, in another goroutine unless it is large. The job becomes idle afterwards.
func (d *chunkDecoder) start(job *chunkJob, e *pages.Element, number uint64) {
	job.element, job.number = *e, number
	switch {
	case e.Bucket:
		job.err = errors.New("it is a bucket, not a value")
	case e.Bytes > list.MaxRawChunk+1024:
		job.err = fmt.Errorf("too large: %d bytes", e.Bytes)
	case e.Bytes > largeBytes:
		// They share one buffer. Each decompressor keeps its last input alive, so new buffers would add up.
		if d.sealed, job.err = e.Value(d.sealed); job.err == nil {
			job.err = d.check(job, d.sealed)
		}
	default:
		if job.sealed, job.err = e.Value(job.sealed); job.err == nil {
			go func() {
				job.err = d.check(job, job.sealed)
				d.idle <- job
			}()
			return
		}
	}
	d.idle <- job
}

// check decodes a chunk into the job's buffer or, if it is large, into the shared one.
func (d *chunkDecoder) check(job *chunkJob, sealed []byte) error {
	data, err := d.log.Unseal(format.BucketChunks, format.NumberKey(job.number), sealed)
	if err != nil {
		return err
	}
	job.bytes = len(data)
	info, err := list.PeekChunk(data)
	if err != nil {
		return err
	}
	raw := &job.raw
	if info.RawBytes > largeBytes {
		d.large.Lock()
		defer d.large.Unlock()
		raw = &d.raw
	}
	*raw, err = list.DecodeChunk((*raw)[:0], data)
	return err
}

// pieceCount counts the pieces of images and computes their checksums, in any order.
type pieceCount struct{ found map[uint32]storage.Image }

// add adds a piece and its key.
func (c *pieceCount) add(key, value []byte) error {
	n, err := format.DecodeNumberKey(key)
	if err != nil || format.IsDigestsKey(key) {
		return err
	}
	if c.found == nil {
		c.found = map[uint32]storage.Image{}
	}
	i := c.found[uint32(n>>32)]
	i.Add(storage.Piece{Number: uint32(n), Data: value})
	c.found[uint32(n>>32)] = i
	return nil
}

// check returns an error if the pieces are not exactly those of the named images.
func (c *pieceCount) check(named storage.Images) error {
	for _, i := range []storage.Image{named.Newest, named.Before} {
		if found := c.found[i.Generation]; i.Generation != 0 && (found.Pieces != i.Pieces || found.Sum != i.Sum) {
			return fmt.Errorf("image %d of the first %d entries has %d pieces instead of %d, or others", i.Generation, i.Index, found.Pieces, i.Pieces)
		}
	}
	return nil
}
