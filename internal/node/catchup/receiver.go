package catchup

import (
	"crypto/sha256"
	"errors"
	"fmt"

	"paxos/internal/base/ahead"
	"paxos/internal/base/scratch"
	"paxos/internal/core/fetch"
	"paxos/list"
	"paxos/protocol"
	"paxos/storage"
)

// Receiver verifies the parts of a peer's checkpoint (rule 11), and writes them to the store. Each
// transfer has a number. Put and Copy return rejected if the transfer cannot be used, and err if the
// store has failed. Every error of Complete rejects the transfer.
// Only Check is safe for concurrent use.
type Receiver struct {
	Store *storage.Store
	// Pool checks and compresses parts while earlier ones are written; nil: Put does that.
	Pool *ahead.Pool

	rejected uint64               // the last transfer that delivered invalid data
	image    *storage.ImageWriter // receives the pieces of a peer's image; nil: there is none
	imageOf  uint64               // the transfer that delivers it
}

// Encoder appends the compressed form of a chunk to dst. With a Pool, it must be safe for concurrent use.
type Encoder = func(dst, raw []byte) []byte

// Batch holds fetched chunks and pieces of an image while they are checked.
type Batch struct {
	chunks []ahead.Result[storage.Chunk]
	pieces []ahead.Result[storage.Piece]
}

// Check begins to verify and compress fetched parts, and takes over their memory. It does not wait.
func (r *Receiver) Check(chunks []storage.Chunk, pieces []storage.Piece, encode Encoder) (b Batch) {
	for _, c := range chunks {
		b.chunks = append(b.chunks, ahead.Start(r.Pool, func() (storage.Chunk, error) { return checkChunk(c, encode) }))
	}
	for _, p := range pieces {
		b.pieces = append(b.pieces, ahead.Start(r.Pool, func() (storage.Piece, error) { return checkPiece(p) }))
	}
	return b
}

// Put writes a batch. Its pieces take effect only when a head is installed with them.
func (r *Receiver) Put(transfer uint64, b Batch) (rejected, err error) {
	chunks := make([]storage.Chunk, len(b.chunks))
	for i, checked := range b.chunks { // verified first, because a checkpoint overwrites no chunk
		if chunks[i], rejected = checked(); rejected != nil {
			r.rejected = transfer
			return rejected, nil
		}
	}
	for _, checked := range b.pieces {
		if err := r.beginImage(transfer); err != nil {
			return nil, err
		}
		p, rejected := checked()
		if rejected != nil {
			r.rejected = transfer
			return rejected, nil
		}
		if err := r.image.Put(p); err != nil {
			return nil, err
		}
	}
	return nil, r.Store.DB.PutChunks(chunks)
}

// PutPieces checks and writes pieces of an image.
func (r *Receiver) PutPieces(transfer uint64, pieces []storage.Piece) (rejected, err error) {
	return r.Put(transfer, r.Check(nil, pieces, nil))
}

// Replace writes a fetched chunk in place of a damaged one.
func (r *Receiver) Replace(c storage.Chunk, encode Encoder) (rejected, err error) {
	if c, rejected = checkChunk(c, encode); rejected != nil {
		return rejected, nil
	}
	return nil, r.Store.DB.ReplaceChunk(c)
}

// checkChunk verifies a fetched chunk, and compresses it if the peer has not.
func checkChunk(c storage.Chunk, encode Encoder) (_ storage.Chunk, err error) {
	raw := scratch.Borrow()
	defer raw.Return()
	if raw.Bytes, err = list.DecodeChunk(raw.Bytes, c.Data); err != nil {
		return c, fmt.Errorf("fetched chunk %d: %w", c.Number, err)
	}
	if len(c.Data) > len(raw.Bytes) { // from the peer's log
		c.Data = encode(c.Data[:0], raw.Bytes)
	}
	c = storage.NewChunk(c.Number, c.Data, raw.Bytes)
	c.Room = true
	return c, nil
}

// checkPiece verifies a fetched piece, and adds its size.
func checkPiece(p storage.Piece) (_ storage.Piece, err error) {
	raw := scratch.Borrow()
	defer raw.Return()
	if raw.Bytes, err = list.DecodePiece(raw.Bytes, p.Data); err != nil {
		return p, fmt.Errorf("fetched piece %d of an image: %w", p.Number, err)
	}
	p.Bytes = len(raw.Bytes)
	return p, nil
}

// Parts returns fetched blobs as the chunks and the pieces of an image that they are.
func Parts(blobs []fetch.Blob) (chunks []storage.Chunk, pieces []storage.Piece) {
	for _, b := range blobs {
		if b.Kind == protocol.BlobImagePiece {
			pieces = append(pieces, storage.Piece{Number: uint32(b.Number), Data: b.Data})
		} else {
			chunks = append(chunks, storage.Chunk{Number: b.Number, Data: b.Data})
		}
	}
	return chunks, pieces
}

// Copy writes pieces of the store's own image as if they had been fetched.
func (r *Receiver) Copy(transfer uint64, copies []Copy) (rejected, err error) {
	var pieces []storage.Piece
	for _, c := range copies {
		data, err := r.Store.Reader.ImagePiece(c.Generation, c.From)
		if err != nil && !storage.IsDamage(err) {
			return nil, err
		}
		if sha256.Sum256(data) != c.Digest {
			r.rejected = transfer
			return fmt.Errorf("copy piece %d of image %d: it is damaged, or was replaced meanwhile", c.From, c.Generation), nil
		}
		pieces = append(pieces, storage.Piece{Number: c.Number, Data: data})
	}
	return r.PutPieces(transfer, pieces)
}

// Complete returns an error unless all that a transfer has delivered was
// valid, and the image that its head needs, if any, is complete.
func (r *Receiver) Complete(transfer uint64, want *storage.Image) error {
	if r.rejected == transfer {
		return errors.New("a chunk that the fetched head needs was rejected")
	}
	if want == nil {
		return nil
	}
	if want.Pieces == 0 { // no piece has created the writer
		if err := r.beginImage(transfer); err != nil {
			return err
		}
	}
	if r.image == nil || r.imageOf != transfer || !r.image.Matches(*want) {
		return errors.New("the pieces of the fetched image are not those that were announced")
	}
	return nil
}

// TakeImage removes and returns the received image, for the checkpoint that installs it.
func (r *Receiver) TakeImage() *storage.ImageWriter {
	image := r.image
	r.image = nil
	return image
}

// DropImage discards the image of a failed transfer.
func (r *Receiver) DropImage() error {
	if image := r.TakeImage(); image != nil {
		return image.Abort()
	}
	return nil
}

// beginImage makes sure that there is a writer for a transfer's image.
func (r *Receiver) beginImage(transfer uint64) (err error) {
	if r.image != nil && r.imageOf == transfer {
		return nil
	}
	if err := r.DropImage(); err != nil {
		return err
	}
	r.image, err = r.Store.DB.BeginImage()
	r.imageOf = transfer
	return err
}
