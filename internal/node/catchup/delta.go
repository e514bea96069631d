package catchup

import "crypto/sha256"

// Invariant: an image that is installed has exactly the peer's pieces, whether they were fetched or
// copied from this node's own image. A piece is copied only if its content has the digest that the peer
// announced, and the whole is checked against the trailer, like an image that was fetched completely.

// Copy is a piece of a peer's image that this node's own image has, too.
type Copy struct {
	Number           uint32 // in the peer's image
	Generation, From uint32 // of the own image, and the number in it
	Digest           [sha256.Size]byte
}

// Range is the pieces with the numbers First to End-1.
type Range struct{ First, End uint32 }

// Delta returns how to get the pieces of a peer's image, given its digests and those of the own image
// of a generation (format.DigestsPiece). Without usable digests, all pieces are fetched.
func Delta(pieces uint32, theirs []byte, generation uint32, own []byte) (fetch []Range, copies []Copy) {
	if uint64(len(theirs)) != uint64(pieces)*sha256.Size {
		return []Range{{0, pieces}}, nil
	}
	have := make(map[[sha256.Size]byte]uint32)
	for n := range len(own) / sha256.Size {
		have[[sha256.Size]byte(own[n*sha256.Size:])] = uint32(n)
	}
	fetch = []Range{{}} // so that there is one, even if it is empty
	for n := range pieces {
		digest := [sha256.Size]byte(theirs[n*sha256.Size:])
		if from, found := have[digest]; found {
			copies = append(copies, Copy{n, generation, from, digest})
		} else if last := &fetch[len(fetch)-1]; last.End == n {
			last.End++
		} else {
			fetch = append(fetch, Range{n, n + 1})
		}
	}
	return fetch, copies
}
