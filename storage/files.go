package storage

import (
	"encoding/binary"
	"fmt"
	"path/filepath"

	"paxos/internal/base/crc"
	"paxos/internal/folder/datadir"
	"paxos/internal/folder/format"
	"paxos/protocol"
	"paxos/storage/kv"
	"paxos/vfs"
)

// storeFiles says where the files of a store are, and whose they are. That is all it takes to check and decode
// the values in a transaction, and to write a note (notes.go). None of its methods ends the store.
//
// It needs no lock: its fields do not change once the store is open.
type storeFiles struct {
	fs       vfs.FS
	dir      string
	dbPath   string
	identity Identity // zero until it is known
}

func newStoreFiles(fsys vfs.FS, dir string, id Identity) *storeFiles {
	return &storeFiles{fs: fsys, dir: dir, dbPath: filepath.Join(dir, datadir.Database), identity: id}
}

func (f *storeFiles) logDir() string { return filepath.Join(f.dir, datadir.Log) }

func (f *storeFiles) logReader() Log { return Log{FS: f.fs, Dir: f.dir} }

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
	if head, err = f.get(tx, format.BucketMeta, []byte(format.KeyHead)); err != nil {
		return state{}, nil, err
	}
	if err := st.checkHead(head); err != nil {
		return state{}, nil, f.damaged("%v", err)
	}
	return st, head, nil
}

// readStateOnly returns the state without reading the head.
func (f *storeFiles) readStateOnly(tx kv.Tx) (state, error) {
	data, err := f.get(tx, format.BucketMeta, []byte(format.KeyState))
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
	err := tx.Each(format.BucketVotes, nil, func(key, sealed []byte) error {
		value, err := f.unseal(format.BucketVotes, key, sealed)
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
