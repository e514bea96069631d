package catchup

import (
	"crypto/sha256"
	"errors"
	"fmt"

	"paxos/internal/fetch"
	"paxos/list"
	"paxos/protocol"
	"paxos/storage"
)

// Receiver verifies the parts of a peer's checkpoint (rule 11), and writes them to the store. Each
// transfer has a number. Put and Copy return rejected if the transfer cannot be used, and err if the
// store has failed. Every error of Complete rejects the transfer.
// A Receiver is not safe for concurrent use.
type Receiver struct {
	Store *storage.Store
	// Encode compresses a chunk.
	Encode func(dst, raw []byte) []byte

	rejected uint64               // the last transfer that delivered invalid data
	image    *storage.ImageWriter // receives the pieces of a peer's image; nil: there is none
	imageOf  uint64               // the transfer that delivers it
	raw      []byte
}

// Put writes fetched chunks and pieces of an image. The pieces
// take effect only when a head is installed with them.
func (r *Receiver) Put(transfer uint64, chunks []storage.Chunk, pieces []storage.Piece) (rejected, err error) {
	var raw []byte
	for i := range chunks { // verified first, because a checkpoint overwrites no chunk
		if raw, rejected = r.verify(&chunks[i], raw); rejected != nil {
			r.rejected = transfer
			return rejected, nil
		}
	}
	for _, p := range pieces {
		if err := r.beginImage(transfer); err != nil {
			return nil, err
		}
		if r.raw, err = list.DecodePiece(r.raw[:0], p.Data); err != nil {
			r.rejected = transfer
			return fmt.Errorf("fetched piece %d of an image: %w", p.Number, err), nil
		}
		p.Bytes = len(r.raw)
		if err := r.image.Put(p); err != nil {
			return nil, err
		}
	}
	return nil, r.Store.PutChunks(chunks)
}

// Replace writes a fetched chunk in place of a damaged one.
func (r *Receiver) Replace(c storage.Chunk) (rejected, err error) {
	if _, rejected := r.verify(&c, nil); rejected != nil {
		return rejected, nil
	}
	return nil, r.Store.ReplaceChunk(c)
}

// verify checks a fetched chunk, and compresses it if the peer has not. It returns its buffer for reuse.
func (r *Receiver) verify(c *storage.Chunk, buffer []byte) ([]byte, error) {
	raw, err := list.DecodeChunk(buffer[:0], c.Data)
	if err != nil {
		return nil, fmt.Errorf("fetched chunk %d: %w", c.Number, err)
	}
	if len(c.Data) > len(raw) { // from the peer's log
		c.Data = r.Encode(nil, raw)
	}
	return raw, nil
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
		data, err := r.Store.ImagePiece(c.Generation, c.From)
		if err != nil && !storage.IsDamage(err) {
			return nil, err
		}
		if sha256.Sum256(data) != c.Digest {
			r.rejected = transfer
			return fmt.Errorf("copy piece %d of image %d: it is damaged, or was replaced meanwhile", c.From, c.Generation), nil
		}
		pieces = append(pieces, storage.Piece{Number: c.Number, Data: data})
	}
	return r.Put(transfer, nil, pieces)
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
	r.image, err = r.Store.BeginImage()
	r.imageOf = transfer
	return err
}
