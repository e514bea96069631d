package node

import (
	"crypto/sha256"
	"errors"
	"fmt"

	"paxos/list"
	"paxos/storage"
)

// The worker's part in fetching an image.

// takePieces verifies fetched pieces (rule 11) and writes them.
// They take effect only when a head is installed with them.
func (w *worker) takePieces(j job) (rejected, err error) {
	if len(j.pieces) == 0 {
		return nil, nil
	}
	if err := w.beginImage(j.transfer); err != nil {
		return nil, err
	}
	for _, p := range j.pieces {
		if w.raw, err = list.DecodePiece(w.raw[:0], p.Data); err != nil {
			w.rejectedTransfer = j.transfer
			return fmt.Errorf("fetched piece %d of an image: %w", p.Number, err), nil
		}
		p.Bytes = len(w.raw)
		if err := w.image.Put(p); err != nil {
			return nil, err
		}
	}
	return nil, nil
}

// copyPieces writes pieces of the own image as if they had been fetched.
func (w *worker) copyPieces(j job) (rejected, err error) {
	for _, c := range j.copies {
		data, err := w.store.ImagePiece(c.Generation, c.From)
		if err != nil {
			return nil, err
		}
		if sha256.Sum256(data) != c.Digest {
			w.rejectedTransfer = j.transfer
			return fmt.Errorf("copy piece %d of image %d: it was replaced meanwhile", c.From, c.Generation), nil
		}
		j.pieces = append(j.pieces, storage.Piece{Number: c.Number, Data: data})
	}
	return w.takePieces(j)
}

// beginImage makes sure that there is a writer for a transfer's image.
func (w *worker) beginImage(transfer uint64) (err error) {
	if w.image != nil && w.imageOf == transfer {
		return nil
	}
	if err := w.dropImage(); err != nil {
		return err
	}
	w.image, err = w.store.BeginImage()
	w.imageOf = transfer
	return err
}

// dropImage discards the image of a failed transfer.
func (w *worker) dropImage() error {
	image := w.image
	if w.image = nil; image == nil {
		return nil
	}
	return image.Abort()
}

// checkImage verifies that the image that a fetched head needs is complete.
func (w *worker) checkImage(j job) error {
	want := j.frozen.image
	if want == nil {
		return nil
	}
	if want.Pieces == 0 { // no piece has created the writer
		if err := w.beginImage(j.transfer); err != nil {
			return err
		}
	}
	if w.image == nil || w.imageOf != j.transfer || !w.image.Matches(*want) {
		return errors.New("the pieces of the fetched image are not those that were announced")
	}
	return nil
}
