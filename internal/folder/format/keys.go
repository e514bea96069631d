package format

import (
	"encoding/binary"
	"fmt"
	"math"

	"paxos/storage/kv"
)

// Buckets of the database. Each value is followed by its checksum.
//
// The layouts are in list/chunk.go for a chunk, or storage/inlog.go if it refers to the log; in storage/references.go
// for BucketInLog; in storage/image.go for a piece; and in internal/core/section/index.go for an index.
const (
	BucketMeta   kv.Bucket = "meta"   // the keys below
	BucketVotes  kv.Bucket = "votes"  // instance -> vote; only in format 1
	BucketChunks kv.Bucket = "chunks" // number -> chunk
	BucketInLog  kv.Bucket = "in log" // number of a chunk that refers to the log -> first segment
	BucketImages kv.Bucket = "images" // generation and number -> piece

	BucketSections kv.Bucket = "sections" // number of a chunk -> its index; see storage/sections.go
)

// Keys of the bucket meta.
const (
	// KeyIdentity has the same text as the file "identity"; see storage/identity.go.
	KeyIdentity = "identity"
	// KeyState has the promise, the round, the applied instance, the bindings, the position at
	// which the replay of the log begins, and whether the store is recovering; see storage/state.go.
	KeyState = "state"
	// KeyHead has the head of the list; see list/head.go, or storage/inlog.go if it refers to the log.
	KeyHead = "head"
	// KeyImages names the newest two images and the first chunk that is kept; see storage/image.go.
	// It is missing until there is an image or a trim.
	KeyImages = "images"
)

// NumberKey returns the key of a vote's instance or a chunk's number. It is big-endian, so that
// keys sort by number.
func NumberKey(n uint64) []byte { return binary.BigEndian.AppendUint64(nil, n) }

// DecodeNumberKey decodes a key made by NumberKey.
func DecodeNumberKey(key []byte) (uint64, error) {
	if len(key) != 8 {
		return 0, fmt.Errorf("key %x of %d bytes, not 8", key, len(key))
	}
	return binary.BigEndian.Uint64(key), nil
}

// PieceKey returns the key of a piece of an image. Keys sort by generation and number.
func PieceKey(generation, number uint32) []byte {
	return NumberKey(uint64(generation)<<32 | uint64(number))
}

// DigestsPiece is the number under which an image has the SHA-256 digests of its pieces, one after
// the other. A node compares them with those of its own image, and fetches only the pieces that it
// lacks. They are stored, sent and deleted like a piece, but do not count as one. An image may have none.
const DigestsPiece = math.MaxUint32

// IsDigestsKey reports whether a key of BucketImages is that of an image's digests.
func IsDigestsKey(key []byte) bool {
	n, err := DecodeNumberKey(key)
	return err == nil && uint32(n) == DigestsPiece
}
