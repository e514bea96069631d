package catchup

import (
	"crypto/sha256"
	"errors"
	"fmt"

	"paxos/list"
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
	for i, c := range chunks { // verified first, because chunks are never overwritten
		if raw, err = list.DecodeChunk(raw[:0], c.Data); err != nil {
			r.rejected = transfer
			return fmt.Errorf("fetched chunk %d: %w", c.Number, err), nil
		}
		if len(c.Data) > len(raw) { // from the peer's log, and not compressed yet
			chunks[i].Data = r.Encode(nil, raw)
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

// Copy writes pieces of the store's own image as if they had been fetched.
func (r *Receiver) Copy(transfer uint64, copies []Copy) (rejected, err error) {
	var pieces []storage.Piece
	for _, c := range copies {
		data, err := r.Store.ImagePiece(c.Generation, c.From)
		if err != nil {
			return nil, err
		}
		if sha256.Sum256(data) != c.Digest {
			r.rejected = transfer
			return fmt.Errorf("copy piece %d of image %d: it was replaced meanwhile", c.From, c.Generation), nil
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
