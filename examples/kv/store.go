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

// store is the state machine: a database, whose bucket has the position as its sequence. Its
// transactions are synced, because a power failure can corrupt a bbolt file that has NoSync.
type store struct{ db *bbolt.DB }

var bucket = []byte("values")

const restoreKeys = 1000 // keys in one transaction of Restore

// openStore opens a database. A write that grows it beyond mapBytes waits for the snapshot that is being written.
func openStore(path string, mapBytes int) (*store, error) {
	db, err := bbolt.Open(path, 0o600, &bbolt.Options{InitialMmapSize: mapBytes, Timeout: time.Second})
	if err != nil {
		return nil, fmt.Errorf("open %s: %w", path, err)
	}
	return &store{db}, db.Update(func(tx *bbolt.Tx) error {
		if b := tx.Bucket(bucket); b != nil && b.Sequence() == 0 { // left by an interrupted Restore
			check(tx.DeleteBucket(bucket))
		}
		_, err := tx.CreateBucketIfNotExists(bucket)
		return err
	})
}

// keyOf returns a key as it is in the database. It begins with a slash, so that none is empty.
func keyOf(key string) []byte { return []byte("/" + key) }

// get returns the value of a key, or nil.
func (s *store) get(key string) (value []byte) {
	check(s.db.View(func(tx *bbolt.Tx) error {
		value = bytes.Clone(tx.Bucket(bucket).Get(keyOf(key)))
		return nil
	}))
	return value
}

// check ends the process if the disk has failed: a replica must not skip a command.
func check(err error) {
	if err != nil {
		panic(err)
	}
}

func (s *store) Applied() (position uint64) {
	check(s.db.View(func(tx *bbolt.Tx) error {
		position = tx.Bucket(bucket).Sequence()
		return nil
	}))
	return position
}

// ApplyBatch stores the changes and the position in one transaction, so the commands share its sync.
func (s *store) ApplyBatch(entries []engine.Entry) {
	check(s.db.Update(func(tx *bbolt.Tx) error {
		b := tx.Bucket(bucket)
		for i, e := range entries {
			entries[i].Result = apply(b, e.Command)
		}
		return b.SetSequence(entries[len(entries)-1].Index + 1)
	}))
}

// Apply completes engine.Machine.
func (s *store) Apply([]byte) any { panic("the engine calls ApplyBatch") }

// apply executes a command, and reports whether the current value matched Old.
func apply(b *bbolt.Bucket, data []byte) bool {
	var c command
	if err := json.Unmarshal(data, &c); err != nil {
		return false // never proposed
	}
	key := keyOf(string(c.Key))
	if old := b.Get(key); c.Old != nil && (old == nil || !bytes.Equal(old, c.Old)) {
		return false
	}
	if c.Delete || c.Value == nil {
		check(b.Delete(key))
	} else {
		check(b.Put(key, c.Value))
	}
	return true
}

// Restore replaces the keys. The position stays 0 until the end, so the engine begins again if it is interrupted.
func (s *store) Restore(r io.Reader) error {
	check(s.db.Update(func(tx *bbolt.Tx) error {
		check(tx.DeleteBucket(bucket))
		_, err := tx.CreateBucket(bucket)
		return err
	}))
	in := json.NewDecoder(r)
	_, err := in.Token() // the opening brace
	for err == nil && in.More() {
		err = s.db.Update(func(tx *bbolt.Tx) error {
			for n := 0; n < restoreKeys && in.More(); n++ {
				var value []byte
				key, err := in.Token()
				if err := cmp.Or(err, in.Decode(&value)); err != nil {
					return err
				}
				check(tx.Bucket(bucket).Put(keyOf(fmt.Sprint(key)), value))
			}
			return nil
		})
	}
	_, closing := in.Token()
	if err := cmp.Or(err, closing); err != nil {
		return err
	}
	var position uint64
	if err := in.Decode(&position); err != nil && err != io.EOF { // earlier snapshots have none
		return err
	}
	return s.db.Update(func(tx *bbolt.Tx) error { return tx.Bucket(bucket).SetSequence(position) })
}

func (s *store) Snapshot(w io.Writer) error {
	return s.db.View(func(tx *bbolt.Tx) error { return snapshot{tx}.Persist(w) })
}

// PrepareSnapshot begins a read transaction. Writes continue while its view is stored.
func (s *store) PrepareSnapshot() (engine.Snapshot, error) {
	tx, err := s.db.Begin(false)
	return snapshot{tx}, err
}

type snapshot struct{ tx *bbolt.Tx }

// Persist writes a JSON object with its keys in order, then the position: the engine sends only the parts that changed.
func (s snapshot) Persist(w io.Writer) error {
	out, comma := bufio.NewWriter(w), ""
	out.WriteString("{")
	err := s.tx.Bucket(bucket).ForEach(func(key, value []byte) error {
		name, _ := json.Marshal(string(key[1:]))
		_, err := fmt.Fprintf(out, `%s%s:"%s"`, comma, name, base64.StdEncoding.EncodeToString(value))
		comma = ","
		return err
	})
	fmt.Fprintf(out, "}%d", s.tx.Bucket(bucket).Sequence())
	return cmp.Or(err, out.Flush())
}

func (s snapshot) Release() { _ = s.tx.Rollback() }
