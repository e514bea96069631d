package main

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"time"

	"go.etcd.io/bbolt"

	"paxos/engine"
)

// command is an entry of the replicated list, in JSON.
type command struct {
	Delete          bool
	Key, Value, Old []byte // Old: write only if this is the current value; nil: always
}

// store is the state machine: a database, and the changes that are not in it yet. A crash
// loses these, and the engine applies their commands again.
type store struct {
	db      *bbolt.DB
	changes map[string][]byte // nil: deleted
	applied uint64            // position with the changes; the bucket's sequence is that without them
}

var bucket = []byte("values")

const flushEvery = 1000 // commands in one transaction

func openStore(path string) (*store, error) {
	// A database that outgrows its mapping waits for the snapshot that is being written.
	db, err := bbolt.Open(path, 0o600, &bbolt.Options{InitialMmapSize: 1 << 30, Timeout: time.Second})
	if err != nil {
		return nil, fmt.Errorf("open %s: %w", path, err)
	}
	s := &store{db: db, changes: map[string][]byte{}}
	return s, db.Update(func(tx *bbolt.Tx) error {
		b, err := tx.CreateBucketIfNotExists(bucket)
		if err == nil {
			s.applied = b.Sequence()
		}
		return err
	})
}

// get returns the value of a key, or nil. Keys in the database begin with a slash, so that none is empty.
func (s *store) get(key string) []byte {
	value, changed := s.changes[key]
	if !changed {
		check(s.db.View(func(tx *bbolt.Tx) error {
			value = bytes.Clone(tx.Bucket(bucket).Get([]byte("/" + key)))
			return nil
		}))
	}
	return value
}

func write(b *bbolt.Bucket, changes map[string][]byte) (err error) {
	for key, value := range changes {
		if value == nil {
			err = cmp.Or(err, b.Delete([]byte("/"+key)))
		} else {
			err = cmp.Or(err, b.Put([]byte("/"+key), value))
		}
	}
	return err
}

// flush stores the changes and the position in one transaction.
func (s *store) flush() {
	check(s.db.Update(func(tx *bbolt.Tx) error {
		return errors.Join(write(tx.Bucket(bucket), s.changes), tx.Bucket(bucket).SetSequence(s.applied))
	}))
	clear(s.changes)
}

// check ends the process if the disk has failed: a replica must not skip a command.
func check(err error) {
	if err != nil {
		panic(err)
	}
}

func (s *store) Applied() uint64 { return s.applied }

func (s *store) ApplyAt(index uint64, data []byte) any {
	result := s.Apply(data)
	if s.applied = index + 1; s.applied%flushEvery == 0 {
		s.flush()
	}
	return result
}

// Apply reports whether the current value matched Old.
func (s *store) Apply(data []byte) any {
	var c command
	if err := json.Unmarshal(data, &c); err != nil {
		return false // never proposed
	}
	if c.Old != nil {
		if old := s.get(string(c.Key)); old == nil || !bytes.Equal(old, c.Old) {
			return false
		}
	}
	if s.changes[string(c.Key)] = c.Value; c.Delete {
		s.changes[string(c.Key)] = nil
	}
	return true
}

// Restore replaces the bucket. The position of a new one is 0, which the engine allows here.
func (s *store) Restore(r io.Reader) error {
	clear(s.changes)
	s.applied = 0
	return s.db.Update(func(tx *bbolt.Tx) error {
		if err := tx.DeleteBucket(bucket); err != nil {
			return err
		}
		b, err := tx.CreateBucket(bucket)
		for in := json.NewDecoder(r); err == nil; {
			var values map[string][]byte
			if err = in.Decode(&values); err == io.EOF {
				return nil
			}
			err = cmp.Or(err, write(b, values))
		}
		return err
	})
}

func (s *store) Snapshot(w io.Writer) error {
	s.flush()
	return s.db.View(func(tx *bbolt.Tx) error { return snapshot{tx}.Persist(w) })
}

// PrepareSnapshot begins a read transaction. Writes continue while its view is stored.
func (s *store) PrepareSnapshot() (engine.Snapshot, error) {
	s.flush()
	tx, err := s.db.Begin(false)
	return snapshot{tx}, err
}

type snapshot struct{ tx *bbolt.Tx }

// Persist writes a line for each key, in order: the engine sends only the parts of a snapshot that changed.
func (s snapshot) Persist(w io.Writer) error {
	out := json.NewEncoder(w)
	return s.tx.Bucket(bucket).ForEach(func(key, value []byte) error {
		return out.Encode(map[string][]byte{string(key[1:]): value})
	})
}

func (s snapshot) Release() { _ = s.tx.Rollback() }
