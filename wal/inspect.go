package wal

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"

	"paxos/internal/folder/diskread"
	"paxos/vfs"
)

// Kind is the kind of an item found by Inspect.
type Kind uint8

// Kinds of items in a log.
const (
	KindRecord  Kind = iota + 1 // a record with a valid checksum
	KindCommit                  // the marker that ends a batch
	KindClose                   // the marker of a clean close
	KindDamaged                 // invalid or missing data, followed by valid frames
	KindUnused                  // the rest of a segment, without batches
	KindTorn                    // a valid record in an incomplete batch at the end of the log
)

func (k Kind) String() string {
	names := []string{"record", "commit", "close", "damaged", "unused", "torn"}
	if k < KindRecord || int(k) > len(names) {
		return fmt.Sprintf("kind(%d)", uint8(k))
	}
	return names[k-1]
}

// Found is an item found by Inspect.
type Found struct {
	At      Position
	Kind    Kind
	Type    uint8  // of a record
	Bytes   int64  // size in the file
	Payload []byte // of a record; valid only during the call
	Batch   uint64 // number of the batch that a commit or close marker ends
	Records uint32 // number of records in that batch
	Detail  string // the fault in a damaged item, or why the rest of a segment is unused
	Gap     bool   // the damage is that the segment before this one is missing
}

// Inspect calls visit for every item of the log in o.Dir, starting at from, in order. If visit
// returns an error, Inspect stops and returns it. Inspect changes nothing, takes no lock, and
// continues after damage. Only FS, Dir and LogID of Options are used; a LogID of 0 accepts any
// log. If another process is writing to the log, the last batch may appear damaged.
//
// Inspect also reads segments with a damaged header or a wrong file size. The checksum of each
// frame shows whether it belongs to this log, segment and offset. To validate a log by the
// rules of docs/internals/wal.md, use Check.
func Inspect(o Options, from Position, visit func(Found) error) error {
	o.FS = cmp.Or(o.FS, vfs.FS(vfs.OS{}))
	in := inspection{options: o, from: from, visit: visit}
	return in.run()
}

func (in *inspection) run() error {
	f, err := readFolder(in.options.FS, in.options.Dir)
	if err != nil {
		return err
	}
	in.segments = f[kindSegment]
	for i, e := range in.segments {
		if e.id < in.from.Segment {
			continue
		}
		if i > 0 && in.segments[i-1].id+1 != e.id && e.id != in.from.Segment {
			if err := in.show(Found{At: Position{e.id, 0}, Kind: KindDamaged, Detail: "the segment before this one is missing", Gap: true}); err != nil {
				return err
			}
			in.next = 0
		}
		if err := in.segment(e); err != nil {
			return err
		}
	}
	return nil
}

type inspection struct {
	options  Options
	segments []entry
	from     Position
	visit    func(Found) error
	reader   reader
	next     uint64   // number of the next batch; 0 if unknown
	lastEnd  Found    // the end of an earlier segment, where batch next was expected
	foreign  uint64   // log ID in the segment's header if it is that of another log, else 0
	end      Position // of the last complete batch
	unread   error    // the damage of the first bad block; nil: there was none
}

// show calls visit unless f ends at or before the start position.
func (in *inspection) show(f Found) error {
	if end := (Position{f.At.Segment, f.At.Offset + f.Bytes}); f.At.Less(in.from) && !in.from.Less(end) {
		return nil
	}
	return in.visit(f)
}

// damaged shows damage, unless detail is "".
func (in *inspection) damaged(at Position, bytes int64, detail string) error {
	if detail == "" {
		return nil
	}
	return in.show(Found{At: at, Kind: KindDamaged, Bytes: bytes, Detail: detail})
}

func (in *inspection) segment(e entry) error {
	path := filePath(in.options.Dir, e.id, kindSegment)
	s, err := openSegment(in.options.FS, path, e.id, in.options.LogID, in.options.FS.OpenRead)
	if c := (*CorruptError)(nil); errors.As(err, &c) {
		return in.salvage(path, e, c.Detail)
	}
	// An error of the system shows no damage: a running process drops segments, and a volume may drop out.
	if err != nil && !errors.As(err, new(*fs.PathError)) {
		in.next = 0
		return in.damaged(Position{e.id, 0}, e.size, err.Error())
	}
	if err != nil {
		return err
	}
	return in.walk(s)
}

// salvage shows the frames of a segment whose header or size is wrong. The file name gives the
// segment's number, and the checksum of each frame shows whether it belongs there.
func (in *inspection) salvage(path string, e entry, detail string) error {
	if err := in.damaged(Position{e.id, 0}, min(e.size, headerBytes), detail); err != nil {
		return err
	}
	file, err := in.options.FS.OpenRead(path)
	if err != nil {
		return fmt.Errorf("wal: open %s: %w", path, err)
	}
	s := existingSegment(in.options.FS, path, file)
	logID, err := in.guessLogID(s.source)
	if err != nil {
		_ = file.Close() // nothing was written
		return err
	}
	before := in.next
	if id := readLogID(in.options, e); id != logID {
		in.foreign = id
		defer func() { in.foreign = 0 }()
	}
	s.header = header{id: e.id, logID: logID, size: e.size}
	err = in.walk(s)
	if in.next == before {
		in.next = 0 // no batch found: this damage also explains the batches missing after it
	}
	return err
}

// guessLogID returns the log ID for a segment without a valid header: the requested one, that of
// another segment, or the one in the damaged header.
func (in *inspection) guessLogID(file io.ReaderAt) (uint64, error) {
	if in.options.LogID != 0 {
		return in.options.LogID, nil
	}
	for _, e := range in.segments {
		if id := readLogID(in.options, e); id != 0 {
			return id, nil
		}
	}
	buf := make([]byte, headerBytes) // remains zero beyond the end of the file
	if _, err := file.ReadAt(buf, 0); err != nil && err != io.EOF && !diskread.IsBadBlock(err) {
		return 0, err
	}
	return order.Uint64(buf[24:]), nil
}

// walk shows the frames of a segment and closes the file.
func (in *inspection) walk(s *segment) (err error) {
	in.reader.reset(s)
	for off := int64(headerBytes); off < s.size && err == nil; {
		off, err = in.batch(off)
	}
	in.unread = cmp.Or(in.unread, s.checkReadable(0, s.size))
	return cmp.Or(err, s.file.Close())
}

// batch shows the batch at off, or the damage there, and returns the offset after it.
func (in *inspection) batch(off int64) (int64, error) {
	b, st, err := in.reader.batch(off, 0)
	switch {
	case err != nil:
		return 0, err
	case st != nil:
		return in.incompleteBatch(off, st)
	case b.seq < in.next:
		return b.end, in.frames(off, b.end, KindTorn, "") // a remnant of a batch that was cut
	case b.seq == salvagedSeq(in.reader.id) && in.reader.follows(in.end): // nothing is missing in the gap
	case b.seq > in.next && in.next != 0:
		at, detail := Position{in.reader.id, off}, fmt.Sprintf("batch %d is missing before batch %d", in.next, b.seq)
		if in.lastEnd.Batch == in.next {
			at, detail = in.lastEnd.At, fmt.Sprintf("%s: %s", detail, in.lastEnd.Detail)
		}
		if err := in.damaged(at, 0, detail); err != nil {
			return 0, err
		}
	}
	in.next = b.seq + 1
	in.end = Position{in.reader.id, b.end}
	return b.end, in.frames(off, b.end, KindRecord, "")
}

// incompleteBatch shows the data at off, where there is no complete batch. It is damage if a later batch
// follows in this segment, otherwise the end of the log.
func (in *inspection) incompleteBatch(off int64, st *batchEnd) (int64, error) {
	later := func(m marker) bool { return m.seq > in.next || in.next == 0 }
	at, m, found, err := in.reader.findMarker(st.off, later)
	if err != nil {
		return 0, err
	}
	if !found {
		if err := in.frames(off, st.off, KindTorn, ""); err != nil {
			return 0, err
		}
		rest := Found{At: Position{in.reader.id, st.off}, Kind: KindUnused, Bytes: in.reader.size - st.off, Detail: st.fault}
		if st.damage != nil {
			rest.Kind = KindDamaged
		}
		if in.foreign != 0 { // these may be batches of another log, so the rest is not unused
			rest.Kind, rest.Detail = KindDamaged, fmt.Sprintf("what stands here is of log %016x", in.foreign)
		}
		if st.nonzero {
			in.lastEnd = Found{At: rest.At, Detail: rest.Detail, Batch: in.next}
		}
		return in.reader.size, in.show(rest)
	}
	if err := in.frames(off, st.off, KindRecord, ""); err != nil {
		return 0, err
	}
	in.next = m.seq + 1
	return at + markerBytes, in.frames(st.off, at+markerBytes, KindRecord, st.fault)
}

// frames shows the valid frames in [off, end), with records as the given kind, and the damage
// between them. fault is what is wrong at off, or "".
func (in *inspection) frames(off, end int64, kind Kind, fault string) error {
	begin := off // of the damage that fault describes
	for off < end {
		f, err := in.reader.frame(off)
		if err != nil {
			return err
		}
		if !f.valid() {
			fault = cmp.Or(fault, f.fault)
			off += frameAlignment
			continue
		}
		if err := in.damaged(Position{in.reader.id, begin}, off-begin, fault); err != nil {
			return err
		}
		if err := in.frame(f, kind); err != nil {
			return err
		}
		off += f.bytes
		fault, begin = "", off
	}
	return in.damaged(Position{in.reader.id, begin}, end-begin, fault)
}

// frame shows one valid frame; a record has the given kind.
func (in *inspection) frame(f frame, kind Kind) error {
	found := Found{At: Position{in.reader.id, f.off}, Kind: kind, Type: f.typ, Bytes: f.bytes, Payload: f.payload}
	if f.typ > MaxType {
		m := decodeMarker(f.payload)
		found.Kind, found.Type, found.Payload = KindCommit, 0, nil
		found.Batch, found.Records = m.seq, m.records
		if f.typ == typeClose {
			found.Kind = KindClose
		}
	}
	return in.show(found)
}
