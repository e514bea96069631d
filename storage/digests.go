package storage

import (
	"crypto/sha256"

	"paxos/internal/folder/format"
	"paxos/storage/kv"
)

// maxDigests limits the digests of an image to 16 MiB, which a peer fetches as one blob (rule 8).
const maxDigests = 16 << 20 / sha256.Size

// addDigest records the digest of a piece.
func (w *ImageWriter) addDigest(p Piece) {
	if p.Number >= maxDigests {
		return
	}
	at, digest := int(p.Number)*sha256.Size, sha256.Sum256(p.Data)
	w.digests = append(w.digests, make([]byte, max(at+sha256.Size-len(w.digests), 0))...)
	copy(w.digests[at:], digest[:])
}

// writeLast writes the pending pieces of a complete image, and its digests if they can save anything.
func (w *ImageWriter) writeLast(tx kv.Tx) error {
	if err := w.writePending(tx); err != nil || w.image.Pieces < 2 || w.image.Pieces > maxDigests {
		return err
	}
	return put(tx, format.BucketImages, format.PieceKey(w.image.Generation, format.DigestsPiece), w.digests)
}
