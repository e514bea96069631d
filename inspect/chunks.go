package inspect

import (
	"bytes"
	"errors"
	"fmt"

	"paxos/internal/folder/format"
	"paxos/list"
	"paxos/protocol"
)

// Chunk is a chunk of the list as it is stored.
type Chunk struct {
	Number     uint64 `json:"number"`
	First      uint64 `json:"first"` // index of its first entry
	Bytes      int    `json:"bytes"` // as stored
	RawBytes   int    `json:"raw_bytes"`
	Sum        string `json:"crc32c"` // of its content; equal on all nodes
	Compressed bool   `json:"compressed"`
	Ahead      bool   `json:"ahead,omitempty"` // not yet needed by the head of the checkpoint

	info list.ChunkInfo
	data []byte
}

// raw appends the chunk's entries to dst, encoded as in protocol.Run.
func (c *Chunk) raw(dst []byte) ([]byte, error) { return list.DecodeChunk(dst, c.data) }

// batchBytes is the size at which a batch of chunks ends. Each batch costs a search and a check of the view.
const batchBytes = 1 << 20

// Chunks visits the chunks from number from on, in order, without decoding their content. If the store changes
// meanwhile, it continues up to the last chunk that State needs. The error matches list.ErrTrimmed if the
// node has dropped the next chunk, and ErrChanged if the store does not have the same list any more.
func (f *Folder) Chunks(from uint64, visit func(*Chunk) error) error {
	if f.State(); f.lost != nil {
		return f.lost
	}
	// Batches grow with what was visited, because many callers need only one chunk.
	for visited := 0; ; {
		var batch []*Chunk
		var more bool
		err := f.read(func() (err error) {
			batch, more, err = f.readChunks(from, min(visited, batchBytes))
			return err
		})
		if errors.Is(err, ErrChanged) && from >= f.state.Saved.ChunkCount {
			return nil // any further chunks were ahead
		}
		if err != nil {
			f.missChunks(from, err)
			return err
		}
		for _, c := range batch {
			if err := visit(c); err != nil {
				return ignoreEnough(err)
			}
			from = c.Number + 1
			visited += c.Bytes
		}
		if !more {
			return nil
		}
	}
}

// readChunks returns the chunks from a number on, until they have more than size bytes.
func (f *Folder) readChunks(from uint64, size int) (batch []*Chunk, more bool, err error) {
	count := f.state.Saved.ChunkCount
	later := f.now != f.first
	if later {
		if from = max(from, f.state.Images.Kept); from >= count {
			return nil, false, nil
		}
		if err := f.checkChunk(from); err != nil {
			return nil, false, err
		}
	}
	err = f.values(format.BucketChunks, format.NumberKey(from), func(v stored) error {
		n, err := format.DecodeNumberKey(v.key)
		var info list.ChunkInfo
		if err == nil {
			info, err = list.PeekChunk(v.value)
		}
		if err != nil {
			f.reportDatabase(v.at, "chunk %x: %v", v.key, err)
			return nil
		}
		if later && n >= count {
			return errEnough
		}
		c := &Chunk{
			Number: n, First: n * protocol.ChunkEntries, Bytes: len(v.value), RawBytes: info.RawBytes,
			Sum: fmt.Sprintf("%08x", info.Sum), Compressed: info.Compressed, Ahead: n >= count, info: info, data: v.value,
		}
		batch = append(batch, c)
		size -= c.Bytes
		// If the later view ends before the first one, the next batch reports that.
		if more = size < 0 || later && n+1 >= f.now.chunks.end; more {
			return errEnough
		}
		c.data = bytes.Clone(c.data) // the next value overwrites it
		return nil
	})
	return batch, more, err
}

// shared is the range of chunks in a later view that are as they were in the first one.
type shared struct {
	first, end uint64
	firstValue uint64 // that the later view retains
}

// checkChunk returns an error unless the current view has a chunk of the State. The caller is within a read.
func (f *Folder) checkChunk(number uint64) error {
	if f.now == f.first {
		return nil
	}
	if !f.now.hasSameList(f.first) {
		return f.replacedError()
	}
	if f.now.chunks == nil {
		f.now.chunks = f.sharedChunks()
	}
	switch has := f.now.chunks; {
	case number < has.first:
		return &trimmedError{dir: f.dir, first: number, end: min(has.first, f.state.Saved.ChunkCount), firstValue: has.firstValue}
	case number >= has.end: // a rebuilt store may be behind
		return f.replacedError()
	}
	return nil
}

// sharedChunks reads the checkpoint of the current view.
func (f *Folder) sharedChunks() *shared {
	var s State
	later, _, err := list.RestoreAny(f.in(f.now, f.report).readMeta(&s))
	if err != nil {
		return &shared{}
	}
	has := &shared{first: s.Images.Kept, end: s.Saved.ChunkCount, firstValue: later.Front().First}
	// A store that was made from a backup has erased the trimmed values in its first chunks.
	if !f.now.hasSameStore(f.first) && f.state.List != nil && has.firstValue > f.state.List.Front().First {
		has.first = max(has.first, later.View().ChunkOfValue(has.firstValue)+1)
	}
	return has
}

// trimmedError is returned for chunks that the node has dropped since the first view. It matches list.ErrTrimmed.
type trimmedError struct {
	dir        string
	first, end uint64 // chunks
	firstValue uint64 // 0: an image has replaced the chunks
}

func (e *trimmedError) Unwrap() error { return list.ErrTrimmed }

func (e *trimmedError) Error() string {
	text := fmt.Sprintf("%s: entries %d to %d were %v before they were read", e.dir, e.first*protocol.ChunkEntries, e.end*protocol.ChunkEntries-1, list.ErrTrimmed)
	if e.firstValue > 0 {
		text += fmt.Sprintf("; the first retained index is %d", e.firstValue)
	}
	return text
}

// missChunks records that an error has kept the chunks from a number on from being read.
func (f *Folder) missChunks(first uint64, err error) {
	end := f.state.Saved.ChunkCount
	if gap, ok := errors.AsType[*trimmedError](err); ok {
		end = gap.end
	}
	if first >= end || f.outage.err != nil {
		return
	}
	if f.missed.end > 0 {
		first = min(first, f.missed.first)
	}
	f.missed.first = first
	f.missed.end = max(f.missed.end, end)
}
