package storage

import (
	"bytes"
	"encoding/binary"
	"errors"
	"testing"

	"paxos/internal/folder/format"
	"paxos/protocol"
	"paxos/storage/kv"
)

// FuzzStoredValue checks that a value is read as it was
// stored under its bucket and key, or is reported as corrupt.
func FuzzStoredValue(f *testing.F) {
	f.Add([]byte("head"), []byte("a value"), []byte{}, uint8(0))
	f.Add(format.NumberKey(1), []byte{}, []byte{1, 2, 3}, uint8(7))
	f.Add([]byte{}, []byte("x"), []byte("xxxx"), uint8(31))
	f.Fuzz(func(t *testing.T, key, value, raw []byte, bit uint8) {
		s := &storeFiles{dbPath: "/db"}
		if got, err := s.unseal(format.BucketMeta, key, raw); err == nil && checksum(format.BucketMeta, key, got) != binary.LittleEndian.Uint32(raw[len(got):]) {
			t.Fatalf("%x was accepted", raw)
		}
		sealed := binary.LittleEndian.AppendUint32(bytes.Clone(value), checksum(format.BucketMeta, key, value))
		if got, err := s.unseal(format.BucketMeta, key, sealed); err != nil || !bytes.Equal(got, value) {
			t.Fatalf("%x was read as %x: %v", value, got, err)
		}
		if _, err := s.unseal(format.BucketVotes, key, sealed); !errors.Is(err, ErrCorrupt) {
			t.Fatalf("a value of another bucket: %v", err)
		}
		sealed[int(bit)%len(sealed)] ^= 1 << (bit % 8)
		if _, err := s.unseal(format.BucketMeta, key, sealed); !errors.Is(err, ErrCorrupt) {
			t.Fatalf("a flipped bit: %v", err)
		}
	})
}

// FuzzCheckpoint reads a database with any state, head and vote under
// correct checksums. They must be read as stored or reported as corrupt.
func FuzzCheckpoint(f *testing.F) {
	vote := &protocol.Voted{Vote: protocol.Vote{Ballot: protocol.Ballot{Round: 3, Proposer: 1, Incarnation: 9}, Instance: 5, Value: protocol.Value("v")}}
	st := newState(Position{Segment: 1, Offset: 2})
	f.Add(st.encode(), []byte{}, format.NumberKey(5), vote.AppendTo(nil))
	st.addVote(format.NumberKey(5), vote.AppendTo(nil))
	st.bindings = []protocol.StoreBinding{binding(1).Pin, binding(2).Pin}
	f.Add(st.encode(), []byte("head"), format.NumberKey(5), vote.AppendTo(nil))
	f.Add([]byte{}, []byte{}, []byte{}, []byte{})
	f.Fuzz(func(t *testing.T, data, head, key, value []byte) {
		db, err := kv.NewMemory().Open("/db", true)
		must(t, err)
		if len(key) == 0 {
			key = format.NumberKey(0)
		}
		must(t, db.Update(func(tx kv.Tx) error {
			must(t, put(tx, format.BucketMeta, []byte(format.KeyState), data))
			if len(head) > 0 {
				must(t, put(tx, format.BucketMeta, []byte(format.KeyHead), head))
			}
			return put(tx, format.BucketVotes, key, value)
		}))
		s := &storeFiles{dbPath: "/db"}
		err = db.View(func(tx kv.Tx) error {
			st, got, err := s.readState(tx)
			if err != nil {
				return err
			}
			if !bytes.Equal(got, head) {
				t.Errorf("the head %x was read as %x", head, got)
			}
			return s.readVotes(tx, &st, func(v protocol.Vote) error {
				if again := (&protocol.Voted{Vote: v}).AppendTo(nil); !bytes.Equal(again, value) {
					t.Errorf("the vote %x was read as %x", value, again)
				}
				return nil
			})
		})
		if err != nil && !errors.Is(err, ErrCorrupt) {
			t.Errorf("an error of another class: %v", err)
		}
	})
}
