package storage

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path/filepath"
	"slices"

	"paxos/internal/base/crc"
	"paxos/internal/folder/datadir"
	"paxos/internal/folder/diskread"
	"paxos/storage/kv"
	"paxos/vfs"
	"paxos/wal"
)

// Log reads the log data that a store's database refers to.
type Log struct {
	FS  vfs.FS
	Dir string // of the store
}

// SegmentError is returned by Log.Unseal if the bytes in a segment cannot be read. Its text is that of Err.
type SegmentError struct {
	Path string
	Err  error
}

func (e *SegmentError) Error() string { return e.Err.Error() }

func (e *SegmentError) Unwrap() error { return e.Err }

// Unseal checks a value of the database and returns it without its checksum, and with
// references replaced by the log data.
func (l Log) Unseal(b kv.Bucket, key, sealed []byte) ([]byte, error) {
	value, inLog, err := unsealed(b, key, sealed)
	if err != nil || !inLog {
		return value, err
	}
	return l.resolve(nil, b, key, value)
}

// load is Unseal for a value that may be long. It returns a copy, in the memory of buffer if that is large enough.
func (l Log) load(tx kv.Tx, buffer []byte, b kv.Bucket, key, sealed []byte) ([]byte, error) {
	copied, err := kv.AppendPart(tx, buffer[:0], sealed)
	if diskread.IsBadBlock(err) || errors.Is(err, io.EOF) {
		// A fault in the memory map tells the database whether the page has more than this value.
		copied = append(buffer[:0], sealed...)
	} else if err != nil {
		return nil, err
	}
	value, inLog, err := unsealed(b, key, copied)
	switch {
	case err != nil:
		return nil, err
	case !inLog:
		return copied[:len(value)], nil // with its capacity, for the next call
	}
	return l.resolve(copied[:0], b, key, slices.Clone(value))
}

// resolve appends the value that an encoded InLog stands for. b and key are for errors.
func (l Log) resolve(dst []byte, b kv.Bucket, key, encoded []byte) ([]byte, error) {
	v, err := decodeInLog(encoded)
	if err == nil {
		dst, err = l.join(dst, v)
	}
	if err != nil {
		return nil, fmt.Errorf("the value of key %q in bucket %s: %w", key, b, err)
	}
	return dst, nil
}

// join appends the complete value to dst. Damage is an ErrCorrupt; other errors do not imply damage.
func (l Log) join(dst []byte, v InLog) ([]byte, error) { return joinWith(l.read, dst, v) }

// joinWith is Log.join with another function in place of Log.read.
func joinWith(read func(dst []byte, refs []ref) ([]byte, error), dst []byte, v InLog) (_ []byte, err error) {
	size := len(v.Before) + len(v.After)
	for _, r := range v.refs {
		size += r.bytes
	}
	gaps := min(maxGap*(len(v.refs)-1), maxRead) // of one read
	dst = append(slices.Grow(dst, size+gaps), v.Before...)
	for refs := v.refs; len(refs) > 0; {
		n := 1
		for n < len(refs) && refs[n].segment == refs[0].segment {
			n++
		}
		if dst, err = read(dst, refs[:n]); err != nil {
			return nil, err
		}
		refs = refs[n:]
	}
	return append(dst, v.After...), nil
}

// read appends the data that refs, all to one segment, refer to. Its error is a SegmentError.
func (l Log) read(dst []byte, refs []ref) ([]byte, error) {
	segment, err := l.open(refs[0].segment)
	if err == nil {
		defer segment.file.Close()
		dst, err = segment.read(dst, refs)
	}
	if err != nil {
		return nil, &SegmentError{Path: segment.path, Err: err}
	}
	return dst, nil
}

// segmentFile is a segment that is open for reading.
type segmentFile struct {
	fs   vfs.FS
	path string
	file vfs.File
}

// open opens a segment. After an error, the result has no file.
func (l Log) open(segment uint64) (segmentFile, error) {
	path := wal.SegmentPath(filepath.Join(l.Dir, datadir.Log), segment)
	file, err := l.FS.OpenRead(path)
	if errors.Is(err, fs.ErrNotExist) {
		err = fmt.Errorf("%w: %s is missing", ErrCorrupt, path)
	}
	return segmentFile{fs: l.FS, path: path, file: file}, err
}

// read appends the data that refs refer to. It reads neighbors with the gaps
// between them into the spare capacity of dst, and then closes the gaps.
func (s segmentFile) read(dst []byte, refs []ref) ([]byte, error) {
	for len(refs) > 0 {
		n, from := neighbors(refs), refs[0].offset
		span := dst[len(dst):][:refs[n-1].end()-from]
		got, err := diskread.File{FS: s.fs, Path: s.path, Under: s.file}.ReadAt(span, from)
		if err != nil && err != io.EOF {
			return nil, fmt.Errorf("read %s at %d: %w", s.path, from, classify(err))
		}
		for _, r := range refs[:n] {
			data := span[r.offset-from:][:r.bytes]
			if r.end() > from+int64(got) || !r.partial && crc.Of(data) != r.sum {
				return nil, fmt.Errorf("%w: %s: the %d bytes at %d have a wrong checksum", ErrCorrupt, s.path, r.bytes, r.offset)
			}
			dst = append(dst, data...)
		}
		refs = refs[n:]
	}
	return dst, nil
}

// Limits for reading several references at once, in bytes.
const (
	maxGap  = 511      // less than a sector, so that no bad sector is read needlessly
	maxRead = 64 << 10 // with the gaps
)

// neighbors returns how many of the first references are read at once, at least 1.
func neighbors(refs []ref) int {
	for n := 1; n < len(refs); n++ {
		if gap := refs[n].offset - refs[n-1].end(); gap < 0 || gap > maxGap || refs[n].end()-refs[0].offset > maxRead {
			return n
		}
	}
	return len(refs)
}
