package backup

import (
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"hash"
	"io"
	"slices"
	"time"

	"github.com/klauspost/compress/zstd"

	"paxos/internal/base/ahead"
	"paxos/internal/base/crc"
	"paxos/internal/base/scratch"
	"paxos/list"
	"paxos/protocol"
	"paxos/storage"
)

// Source is the list of one moment.
// If it has a method GiveWay(), the goroutines that compress chunks call that often, and concurrently.
type Source interface {
	// Founding returns the founding that the list belongs to, or 0 if it is unknown.
	Founding() protocol.FoundingID
	// Head returns the head of the list, with the entries after the last chunk.
	Head() []byte
	// Chunk returns chunk n in the encoding of list.EncodeChunk. The bytes must
	// stay valid until the next call.
	Chunk(n uint64) ([]byte, error)
}

// Imaged is a Source whose list may have an image of a program's state instead of its front. Chunk
// is not called for chunks that the image covers.
type Imaged interface {
	Source
	// Image describes the image; its Index is 0 if there is none.
	Image() storage.Image
	// Piece returns a piece of the image, which must stay valid until the next call.
	Piece(n uint32) (storage.Piece, error)
}

// Of returns the list of a View as a Source, with the head of the same moment. Chunks that
// the View no longer has come from older.
func Of(founding protocol.FoundingID, head []byte, view list.View, older list.ChunkSource) Source {
	return &viewSource{founding: founding, head: head, view: view, older: older}
}

type viewSource struct {
	founding protocol.FoundingID
	head     []byte
	view     list.View
	older    list.ChunkSource
	buffer   []byte // for chunks that are encoded here
}

func (v *viewSource) Founding() protocol.FoundingID { return v.founding }

func (v *viewSource) Head() []byte { return v.head }

func (v *viewSource) Chunk(n uint64) (data []byte, err error) {
	if n >= v.view.InMemory()/protocol.ChunkEntries {
		v.buffer, err = v.view.EncodedChunk(v.buffer[:0], n)
		return v.buffer, err
	}
	return v.older.Chunk(n)
}

// Write writes a backup of the list of a role, without its trimmed values. Memory use does not grow with the list. done, if not
// nil, is called after each chunk with the number of chunks written and their total.
func Write(out io.Writer, role protocol.Role, cluster protocol.ClusterID, made time.Time, s Source, done func(chunks, of uint64)) (Header, error) {
	state, err := list.RestoreState(s.Head(), list.Options{SessionsOnly: true})
	if err != nil {
		return Header{}, fmt.Errorf("back up a list: %w", err)
	}
	h := Header{
		Role: role, Cluster: cluster, Applied: state.Applied(), Length: state.Length(), Chunks: state.Length() / protocol.ChunkEntries,
		Front: state.Front(), Made: time.UnixMilli(made.UnixMilli()),
	}
	h.Founding = s.Founding()
	pause := pauseOf(s)
	imaged, _ := s.(Imaged)
	if imaged != nil {
		h.Image = imaged.Image()
		h.Image.Generation = 0
	}
	if s, err = withoutTrimmed(s, h.Front); err != nil {
		return h, fmt.Errorf("back up a list: %w", err)
	}
	header := h.encode(listVersion)
	if h.Image.Index > 0 {
		header = h.encode(imageVersion)
	}
	w := &writer{out: out, whole: sha256.New(), sum: binary.LittleEndian.Uint32(header[headerBytes-sumBytes:])}
	w.write(header)
	w.frame(kindHead, 0, append(encodeFounding(h.Founding), compress(s.Head())...))
	if h.Image.Index > 0 {
		if err := w.image(h.Image, imaged); err != nil {
			return h, err
		}
	}
	chunks := packedChunks(s, h, pause)
	for n := h.First(); n < h.Chunks && w.err == nil; n++ {
		chunk, err := chunks.Next()
		if err != nil {
			return h, fmt.Errorf("back up chunk %d of %d: %w", n, h.Chunks, err)
		}
		w.frame(kindChunk, n, chunk.Bytes)
		chunk.Return()
		if done != nil {
			done(n+1-h.Front.Floor, h.Chunks-h.Front.Floor)
		}
	}
	w.frame(kindEnd, h.Chunks, w.whole.Sum(nil))
	return h, w.err
}

// pauseOf returns the method GiveWay of a Source, or a function that does nothing.
func pauseOf(s Source) func() {
	if g, ok := s.(interface{ GiveWay() }); ok {
		return g.GiveWay
	}
	return func() {}
}

// packedChunks returns the chunks of a backup, which are compressed while others are read and written.
func packedChunks(s Source, h Header, pause func()) *ahead.Sequence[*scratch.Buffer] {
	next := h.First()
	return ahead.NewSequence(func() (task ahead.Task[*scratch.Buffer], err error) {
		if next == h.Chunks {
			return task, io.EOF
		}
		data, err := s.Chunk(next)
		if err != nil || data == nil {
			return task, cmp.Or(err, list.ErrTrimmed)
		}
		next++
		chunk := scratch.Borrow()
		chunk.Bytes = append(chunk.Bytes, data...) // the source may reuse its memory
		task.Bytes = cap(chunk.Bytes)
		task.Work = func() (*scratch.Buffer, error) {
			chunk.Bytes = pack(chunk.Bytes, pause)
			return chunk, nil
		}
		return task, nil
	})
}

// pack compresses a chunk in place if the store keeps it uncompressed, like all those in its log.
// It returns a damaged chunk unchanged, so that the reader of the backup reports it.
func pack(chunk []byte, pause func()) []byte {
	info, err := list.PeekChunk(chunk)
	if err != nil || info.Compressed {
		return chunk
	}
	raw := scratch.Borrow()
	defer raw.Return()
	if raw.Bytes, err = list.DecodeChunk(raw.Bytes, chunk); err != nil {
		return chunk
	}
	return list.Encoding{}.AppendPausing(chunk[:0], raw.Bytes, pause)
}

// image writes the frames of an image.
func (w *writer) image(i storage.Image, s Imaged) error {
	w.frame(kindImage, 0, encodeImage(i))
	for n := uint32(0); n < i.Pieces && w.err == nil; n++ {
		p, err := s.Piece(n)
		if err != nil {
			return fmt.Errorf("back up piece %d of %d of an image: %w", n, i.Pieces, err)
		}
		w.frame(kindPiece, uint64(n), p.Data)
	}
	return nil
}

// writer keeps the first error and writes nothing after it.
type writer struct {
	out   io.Writer
	whole hash.Hash
	sum   uint32 // of the previous frame
	err   error
}

func (w *writer) frame(kind uint32, number uint64, payload []byte) {
	b := binary.LittleEndian.AppendUint32(make([]byte, 0, frameBytes), kind)
	b = binary.LittleEndian.AppendUint32(b, uint32(len(payload)))
	b = binary.LittleEndian.AppendUint64(b, number)
	w.sum = crc.Extend(crc.Extend(w.sum, b), payload)
	w.write(b)
	w.write(payload)
	w.write(binary.LittleEndian.AppendUint32(nil, w.sum))
}

// writeBytes is how much is hashed at a time. The output may pause between the writes, but a hash cannot.
const writeBytes = 64 << 10

func (w *writer) write(b []byte) {
	for piece := range slices.Chunk(b, writeBytes) {
		if w.err != nil {
			return
		}
		w.whole.Write(piece)
		if _, err := w.out.Write(piece); err != nil {
			w.err = fmt.Errorf("write the backup: %w", err)
		}
	}
}

// compress returns one zstd frame that contains the size of its content.
func compress(raw []byte) []byte {
	e, err := zstd.NewWriter(nil, zstd.WithEncoderConcurrency(1), zstd.WithEncoderCRC(false))
	if err != nil {
		panic(fmt.Sprintf("backup: zstd options are valid: %v", err))
	}
	defer e.Close()
	return e.EncodeAll(raw, nil)
}
