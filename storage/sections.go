package storage

import (
	"bytes"
	"errors"
	"fmt"
	"slices"

	"paxos/internal/base/scratch"
	"paxos/internal/core/section"
	"paxos/internal/folder/format"
	"paxos/list"
	"paxos/protocol"
	"paxos/storage/kv"
)

// A chunk may have an index of its sections (package internal/core/section), which is written and deleted in
// the chunk's transaction. An earlier release that has used the store leaves indexes that no longer fit.
//
// Sections are compressed separately, which misses repetitions that are far apart. That costs JSON events of
// 90 bytes no space, and prose 14 %. Values of 9 kB that are nearly equal shrink to 7 % instead of 1 %.
// A chunk that was compressed as a whole cannot get an index, and is always read whole.

// SetIndexing determines whether the store makes indexes for its chunks. After Open it makes none.
func (d *Database) SetIndexing(on bool) { d.indexing.Store(on) }

// NewChunk returns a Chunk whose data is the encoding of the block raw, which
// it does not retain. A store can then index the chunk without decompressing it.
func NewChunk(number uint64, data, raw []byte) Chunk {
	c := Chunk{Number: number, Data: data}
	if info, err := list.PeekChunk(data); err == nil && info.Compressed {
		c.known = section.IndexKnown(data[section.Start:], raw)
	}
	return c
}

// index returns the index of the chunk, or nil if it cannot be read in sections.
func (c *Chunk) index() section.Index {
	if c.known != nil {
		return c.known
	}
	if c.InLog != nil {
		return section.IndexRaw(c.InLog.entries)
	}
	switch info, err := list.PeekChunk(c.Data); {
	case err != nil:
		return nil
	case info.Compressed:
		return section.IndexFrame(c.Data[section.Start:], info.Sum)
	default:
		return section.IndexRaw([]protocol.Extract{{Block: c.Data[section.Start:][:info.RawBytes]}})
	}
}

// writeIndex replaces the index of a chunk that is being written.
func (d *Database) writeIndex(tx kv.Tx, c Chunk) error {
	key := format.NumberKey(c.Number)
	if d.indexing.Load() {
		if index := c.index(); index != nil {
			return put(tx, format.BucketSections, key, index)
		}
	}
	if tx.Get(format.BucketSections, key) == nil {
		return nil
	}
	return tx.Delete(format.BucketSections, key)
}

// deleteIndexes deletes the indexes up to the key last. These include any whose chunks an earlier release has deleted.
func deleteIndexes(tx kv.Tx, last []byte) error {
	var keys [][]byte
	_ = tx.Keys(format.BucketSections, nil, func(key []byte) error {
		if bytes.Compare(key, last) > 0 {
			return errEnough
		}
		keys = append(keys, bytes.Clone(key))
		return nil
	})
	return deleteAll(tx, format.BucketSections, keys)
}

var sectionBuffers scratch.Pool[section.Buffer]

// The arguments of ReadSections.
type (
	// SectionPlace names an entry of the list by its chunk.
	SectionPlace = section.Place
	// Section is a run of entries in a chunk.
	Section = section.Section
)

// ReadSections is section.Source.Sections. It reports no error, and never ends the store.
// The disk is read before the first call of use. The caller limits how many reads run at a time.
func (r *Reader) ReadSections(at SectionPlace, use func(Section) bool) bool {
	found := r.readSections(at, use)
	if found {
		r.counters.sectionsRead.Add(1)
	}
	return found
}

func (r *Reader) readSections(at section.Place, use func(section.Section) bool) bool {
	if r.firstErr.get() != nil {
		return false
	}
	var place section.Location
	buffer := sectionBuffers.Get()
	defer sectionBuffers.Put(buffer)
	err := r.tryView(func(tx kv.Tx) (err error) {
		place, err = r.loadSections(tx, at, buffer)
		return err
	})
	return err == nil && place.Open(buffer, use)
}

// errNoSection is returned when a chunk has no index, or one that does not fit.
var errNoSection = errors.New("no such section")

// loadSections copies the stored bytes of sections to a buffer. It checks the index, but not these bytes.
func (r *Reader) loadSections(tx kv.Tx, at section.Place, buffer *section.Buffer) (section.Location, error) {
	key := format.NumberKey(at.Chunk)
	index, err := r.files.get(tx, format.BucketSections, key)
	place, ok := section.Index(index).Find(at)
	if err != nil || !ok {
		return place, errNoSection
	}
	return place, buffer.Load(func(dst []byte) ([]byte, error) {
		sealed := tx.Get(format.BucketChunks, key)
		// References into the log are shorter than their data (minMeanRef). That saves the lookup in format.BucketInLog.
		if len(sealed) >= place.End {
			return kv.AppendPart(tx, dst, sealed[place.Offset:][:place.Bytes])
		}
		value, inLog, err := unsealed(format.BucketChunks, key, sealed)
		if err != nil || !inLog {
			return nil, errNoSection
		}
		return r.segments.appendPart(r.files.logReader(), dst, value, place.Offset, place.Bytes)
	})
}

// EnsureIndexes makes the indexes that some stored chunks lack, in one transaction, if the
// store makes indexes. Errors are those of Chunk, or permanent (rule 9).
func (d *Database) EnsureIndexes(numbers []uint64) error {
	if !d.indexing.Load() {
		return nil
	}
	type madeIndex struct {
		number uint64
		index  section.Index
	}
	var made []madeIndex
	for _, number := range numbers {
		if !d.needsIndex(number) {
			continue
		}
		data, err := d.reader.ChunkInto(nil, number)
		if err != nil {
			return err
		}
		if index := (&Chunk{Data: data}).index(); index != nil {
			made = append(made, madeIndex{number, index})
		}
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	// A chunk may have been dropped or moved since it was read.
	if made = slices.DeleteFunc(made, func(m madeIndex) bool { return !d.needsIndex(m.number) }); len(made) == 0 {
		return nil
	}
	return d.update(fmt.Sprintf("write the indexes of %d chunks", len(made)), func(tx kv.Tx) error {
		for _, m := range made {
			if err := put(tx, format.BucketSections, format.NumberKey(m.number), m.index); err != nil {
				return err
			}
		}
		return nil
	})
}

// needsIndex reports whether a chunk has no index that fits, and one can be written.
func (d *Database) needsIndex(number uint64) bool {
	if number < d.Images().Kept || d.reader.readSections(section.Place{Chunk: number}, func(section.Section) bool { return false }) {
		return false
	}
	// A write that meets a damaged page ends the store. This read checks the same pages.
	err := d.reader.tryView(func(tx kv.Tx) error {
		return tx.Keys(format.BucketSections, format.NumberKey(number), func([]byte) error { return errEnough })
	})
	return err == nil || errors.Is(err, errEnough)
}

// checkIndexes deletes damaged indexes, and reports that like other repairs. EnsureIndexes makes them again.
func (d *Database) checkIndexes() error {
	const doing = "check the indexes of the chunks"
	var damaged [][]byte
	var damage error
	// Indexes do not refer to the log. With tryView, each drop of its front would wait for this long read.
	err := d.reader.viewAgain(func(tx kv.Tx) error {
		var previous []byte
		return tx.Each(format.BucketSections, nil, func(key, sealed []byte) error {
			if _, err := format.DecodeNumberKey(key); err != nil || bytes.Compare(previous, key) >= 0 {
				return fmt.Errorf("%w: %s: bucket %s has key %x after %x", kv.ErrCorrupt, d.files.dbPath, format.BucketSections, key, previous)
			}
			previous = key
			if _, err := d.files.unseal(format.BucketSections, key, sealed); err != nil {
				damaged = append(damaged, bytes.Clone(key))
				damage = err
			}
			return nil
		})
	})
	if err != nil || damage == nil {
		return d.reader.partError(Part{Kind: PartCheckpoint}, doing, err)
	}
	err = d.write("delete damaged indexes", func(tx kv.Tx) error { return deleteAll(tx, format.BucketSections, damaged) })
	if err != nil || d.reader.onDamage == nil {
		return err
	}
	return d.reader.partError(Part{Kind: PartCheckpoint}, doing, damage)
}
