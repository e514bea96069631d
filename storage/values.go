package storage

import (
	"encoding/binary"
	"fmt"

	"paxos/internal/base/crc"
	"paxos/protocol"
	"paxos/storage/kv"
)

// Buckets of the database. Each value is followed by its checksum.
//
// The layouts are in list/chunk.go for a chunk, or inlog.go if it refers to the log; in references.go for
// BucketInLog; in image.go for a piece, and digests.go for the digests under an image's highest number;
// and in internal/core/section/index.go for an index.
const (
	BucketMeta   kv.Bucket = "meta"   // the keys below
	BucketVotes  kv.Bucket = "votes"  // instance -> vote; only in format 1
	BucketChunks kv.Bucket = "chunks" // number -> chunk
	BucketInLog  kv.Bucket = "in log" // number of a chunk that refers to the log -> first segment
	BucketImages kv.Bucket = "images" // generation and number -> piece

	BucketSections kv.Bucket = "sections" // number of a chunk -> its index; see sections.go
)

// Keys of the bucket meta.
const (
	// KeyIdentity has the same text as the file "identity"; see identity.go.
	KeyIdentity = "identity"
	// KeyState has the promise, the round, the applied instance, the bindings, the position at
	// which the replay of the log begins, and whether the store is recovering; see state.go.
	KeyState = "state"
	// KeyHead has the head of the list; see list/head.go, or inlog.go if it refers to the log.
	KeyHead = "head"
	// KeyImages names the newest two images and the first chunk that is kept; see image.go.
	// It is missing until there is an image or a trim.
	KeyImages = "images"
)

// NumberKey returns the key of a vote's instance or a chunk's number. It is big-endian, so that
// keys sort by number.
func NumberKey(n uint64) []byte { return binary.BigEndian.AppendUint64(nil, n) }

const sumBytes = 4

// ChunkRoom is the capacity, in bytes, that a Chunk with Room needs after its
// Data for the checksum.
const ChunkRoom = sumBytes

// checksum covers bucket, key and value, so that a misplaced value is detected.
func checksum(b kv.Bucket, key, value []byte) uint32 {
	sum := crc.Of([]byte(b))
	sum = crc.Extend(sum, key)
	return crc.Extend(sum, value)
}

// syncDatabase makes the visible state of the database durable. The previous process may have
// been killed before it synced its last commit. Until that commit is durable, no log segment may
// be dropped (rule 7) and no page of the database overwritten.
func syncDatabase(db kv.DB) error {
	if s, ok := db.(kv.Syncer); ok {
		return s.Sync()
	}
	return nil
}

// put stores a copy of value, followed by its checksum.
func put(tx kv.Tx, b kv.Bucket, key, value []byte) error {
	return seal(tx, b, key, append(make([]byte, 0, len(value)+sumBytes), value...))
}

// seal is like put, but appends the checksum to value in place if its capacity allows.
func seal(tx kv.Tx, b kv.Bucket, key, value []byte) error {
	return tx.Put(b, key, binary.LittleEndian.AppendUint32(value, checksum(b, key, value)))
}

// get returns a checked value, or nil if there is none. It is valid only during the transaction.
func (f *storeFiles) get(tx kv.Tx, b kv.Bucket, key []byte) ([]byte, error) {
	sealed := tx.Get(b, key)
	if sealed == nil {
		return nil, nil
	}
	return f.unseal(b, key, sealed)
}

// getLong is get for a chunk or a piece. It returns a copy, in the memory of buffer if that is large enough.
func (f *storeFiles) getLong(tx kv.Tx, buffer []byte, b kv.Bucket, key []byte) ([]byte, error) {
	sealed := tx.Get(b, key)
	if sealed == nil {
		return nil, nil
	}
	value, err := f.logReader().load(tx, buffer, b, key, sealed)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", f.dbPath, err)
	}
	return value, nil
}

func (f *storeFiles) unseal(b kv.Bucket, key, sealed []byte) ([]byte, error) {
	value, err := f.logReader().Unseal(b, key, sealed)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", f.dbPath, err)
	}
	return value, nil
}

func (f *storeFiles) damaged(format string, args ...any) error {
	return fmt.Errorf("%w: %s: %w", ErrCorrupt, f.dbPath, fmt.Errorf(format, args...))
}

// readState returns the state and the head, which is checked against the state. Both are
// valid only during the transaction.
func (f *storeFiles) readState(tx kv.Tx) (st state, head []byte, err error) {
	if st, err = f.readStateOnly(tx); err != nil {
		return state{}, nil, err
	}
	if head, err = f.get(tx, BucketMeta, []byte(KeyHead)); err != nil {
		return state{}, nil, err
	}
	if err := st.checkHead(head); err != nil {
		return state{}, nil, f.damaged("%v", err)
	}
	return st, head, nil
}

// readStateOnly returns the state without reading the head.
func (f *storeFiles) readStateOnly(tx kv.Tx) (state, error) {
	data, err := f.get(tx, BucketMeta, []byte(KeyState))
	if err != nil {
		return state{}, err
	}
	if data == nil {
		return state{}, f.damaged("the state is missing")
	}
	st, err := decodeState(data)
	if err != nil {
		return state{}, f.damaged("%v", err)
	}
	return st, nil
}

// readVotes calls do for every vote in ascending order, and checks the votes against st.
func (f *storeFiles) readVotes(tx kv.Tx, st *state, do func(protocol.Vote) error) error {
	var found state
	err := tx.Each(BucketVotes, nil, func(key, sealed []byte) error {
		value, err := f.unseal(BucketVotes, key, sealed)
		if err != nil {
			return err
		}
		found.addVote(key, value)
		rec, err := protocol.DecodeRecord(protocol.RecordVoted, value)
		if err != nil {
			return f.damaged("vote %x: %v", key, err)
		}
		return do(rec.(*protocol.Voted).Vote)
	})
	if err != nil {
		return err
	}
	if !found.sameVotes(st) {
		return f.damaged("%d votes instead of the %d of the checkpoint, or others", found.Votes, st.Votes)
	}
	return nil
}
