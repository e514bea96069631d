package main

import (
	"bufio"
	"bytes"
	"cmp"
	"encoding/base64"
	"encoding/json"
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

// openStore opens a database. A write that grows it beyond mapBytes waits for the snapshot that is being written.
func openStore(path string, mapBytes int) (*store, error) {
	db, err := bbolt.Open(path, 0o600, &bbolt.Options{InitialMmapSize: mapBytes, Timeout: time.Second})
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

// flush stores the changes and the position in one transaction.
func (s *store) flush() {
	check(s.db.Update(func(tx *bbolt.Tx) error {
		b, err := tx.CreateBucketIfNotExists(bucket)
		check(err)
		for key, value := range s.changes {
			if value == nil {
				check(b.Delete([]byte("/" + key)))
			} else {
				check(b.Put([]byte("/"+key), value))
			}
		}
		return b.SetSequence(s.applied)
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

// Restore replaces the keys. The position stays 0, so the engine begins again if it is interrupted.
func (s *store) Restore(r io.Reader) error {
	clear(s.changes)
	s.applied = 0
	check(s.db.Update(func(tx *bbolt.Tx) error { return tx.DeleteBucket(bucket) }))
	defer s.flush()
	in := json.NewDecoder(r)
	_, err := in.Token() // the opening brace
	for err == nil && in.More() {
		var value []byte
		key, wrong := in.Token()
		err = cmp.Or(wrong, in.Decode(&value))
		if s.changes[fmt.Sprint(key)] = value; len(s.changes) == flushEvery {
			s.flush()
		}
	}
	return err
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

// Persist writes a JSON object with its keys in order: the engine sends only the parts that changed.
func (s snapshot) Persist(w io.Writer) error {
	out, comma := bufio.NewWriter(w), ""
	out.WriteString("{")
	err := s.tx.Bucket(bucket).ForEach(func(key, value []byte) error {
		name, _ := json.Marshal(string(key[1:]))
		_, err := fmt.Fprintf(out, `%s%s:"%s"`, comma, name, base64.StdEncoding.EncodeToString(value))
		comma = ","
		return err
	})
	out.WriteString("}")
	return cmp.Or(err, out.Flush())
}

func (s snapshot) Release() { _ = s.tx.Rollback() }
