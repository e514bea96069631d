package torture

import (
	"bytes"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"

	"paxos/internal/folder/datadir"
	"paxos/wal"
)

// blockBytes is the unit in which a disk loses or misplaces data.
const blockBytes = 4096

// block is a block of a file in a store.
type block struct {
	file   string // relative to the store
	offset int64
	data   []byte // shorter than blockBytes at the end of the file
	used   int    // bytes of data before the end of the log or file
}

// The areas of a store.
const (
	areaLog = iota
	areaLastBlock
	areaDatabase
	areaSmallFiles
)

// areaMix is the share of the damage that each area gets, in percent. By size, the log
// would get nearly all of it. Its last block has the votes that no checkpoint covers.
var areaMix = []int{areaLog: 35, areaLastBlock: 20, areaDatabase: 35, areaSmallFiles: 10}

// usedBlocks returns the blocks of each area that contain data. No process may write to the store.
func usedBlocks(store string) ([][]block, error) {
	// A segment continues with zeros, or with old frames if its file is reused.
	ends := make(map[uint64]int64)
	var segments []uint64
	err := wal.Inspect(wal.Options{Dir: filepath.Join(store, datadir.Log)}, wal.Position{}, func(f wal.Found) error {
		if f.Kind == wal.KindCommit || f.Kind == wal.KindClose {
			ends[f.At.Segment] = f.At.Offset + f.Bytes
			segments = slices.Compact(append(segments, f.At.Segment))
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	if len(segments) == 0 {
		return nil, fmt.Errorf("the log of %s has no batch", store)
	}
	areas := make([][]block, len(areaMix))
	add := func(area int, file string, end int64) error {
		data, err := os.ReadFile(filepath.Join(store, file))
		for at := int64(0); at < min(end, int64(len(data))); at += blockBytes {
			b := block{file: file, offset: at, data: data[at:min(at+blockBytes, int64(len(data)))]}
			if b.used = int(min(end-at, int64(len(b.data)))); bytes.Count(b.data, []byte{0}) < len(b.data) {
				areas[area] = append(areas[area], b)
			}
		}
		return err
	}
	for _, segment := range segments {
		err = errors.Join(err, add(areaLog, wal.SegmentPath(datadir.Log, segment), ends[segment]))
	}
	err = errors.Join(err, add(areaDatabase, datadir.Database, math.MaxInt64))
	for _, folder := range []string{".", datadir.Log} {
		entries, dirErr := os.ReadDir(filepath.Join(store, folder))
		err = errors.Join(err, dirErr)
		for _, e := range entries {
			// The database, segments and unfinished files have an extension.
			if e.Type().IsRegular() && filepath.Ext(e.Name()) == "" {
				err = errors.Join(err, add(areaSmallFiles, filepath.Join(folder, e.Name()), math.MaxInt64))
			}
		}
	}
	if err != nil {
		return nil, err
	}
	areas[areaLastBlock] = areas[areaLog][len(areas[areaLog])-1:]
	return areas, nil
}

// The ways in which a block is damaged.
const (
	garble = iota
	zero
	misplace
	flip
	truncate // only for the log
)

// damageBlock changes a random place in a store, and describes the change. No process may
// write to the store meanwhile. If a process has it open, no file is truncated: a crash
// can do that, but a disk cannot.
func damageBlock(store string, open bool, r *rand.Rand) (what string, err error) {
	areas, err := usedBlocks(store)
	if err != nil {
		return "", fmt.Errorf("find the used blocks: %w", err)
	}
	pick := func(area int) block { return areas[area][r.IntN(len(areas[area]))] }
	area, ways := drawShare(r, areaMix), truncate
	if !open && (area == areaLog || area == areaLastBlock) {
		ways++
	}
	b := pick(area)
	place := fmt.Sprintf("the block at %d of %s", b.offset, b.file)
	if area == areaLastBlock {
		place += " (the last one)"
	}
	f, err := os.OpenFile(filepath.Join(store, b.file), os.O_WRONLY, 0)
	if err != nil {
		return "", err
	}
	defer func() { err = errors.Join(err, f.Sync(), f.Close()) }()
	data := b.data
	for bytes.Equal(data, b.data) { // a misplaced block can be the block itself
		data = make([]byte, len(b.data))
		switch at := r.IntN(b.used); r.IntN(ways) {
		case garble:
			for i := range data {
				data[i] = byte(r.Uint32())
			}
			what = "garbled " + place
		case zero:
			what = "zeroed " + place
		case misplace:
			from := pick(drawShare(r, areaMix))
			copy(data, from.data)
			what = fmt.Sprintf("copied the block at %d of %s over %s", from.offset, from.file, place)
		case flip:
			copy(data, b.data)
			data[at] ^= 1 << r.IntN(8)
			what = fmt.Sprintf("flipped a bit in byte %d of %s", at, place)
		case truncate:
			return fmt.Sprintf("truncated the file at byte %d of %s", at, place), f.Truncate(b.offset + int64(at))
		}
	}
	_, err = f.WriteAt(data, b.offset)
	return what, err
}
