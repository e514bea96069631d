package engine_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log"
	"os"
	"path/filepath"
	"strings"
	"time"
	"unicode/utf8"

	"go.etcd.io/bbolt"

	"paxos/engine"
)

// phoneBook keeps its entries in a database, and its position as the sequence of their bucket.
type phoneBook struct{ db *bbolt.DB }

var entries = []byte("entries")

func openPhoneBook(path string) (phoneBook, error) {
	db, err := bbolt.Open(path, 0o600, nil)
	if err != nil {
		return phoneBook{}, err
	}
	return phoneBook{db}, db.Update(func(tx *bbolt.Tx) error {
		_, err := tx.CreateBucketIfNotExists(entries)
		return err
	})
}

// must panics if the disk has failed, because a node must not skip a command.
func (phoneBook) must(err error) {
	if err != nil {
		panic(err)
	}
}

// get returns the number for a name, or "".
func (b phoneBook) get(name []byte) (number string) {
	b.must(b.db.View(func(tx *bbolt.Tx) error {
		number = string(tx.Bucket(entries).Get(name))
		return nil
	}))
	return number
}

func (b phoneBook) Applied() (position uint64) {
	b.must(b.db.View(func(tx *bbolt.Tx) error {
		position = tx.Bucket(entries).Sequence() // 0 for a new database
		return nil
	}))
	return position
}

// ApplyAt stores an entry and the position in one transaction. An invalid command only advances the position.
func (b phoneBook) ApplyAt(index uint64, command []byte) any {
	name, number, _ := strings.Cut(string(command), " ")
	// bbolt refuses such a key on every node and after every restart, and JSON changes bytes that are not UTF-8.
	invalid := name == "" || len(name) > bbolt.MaxKeySize || !utf8.Valid(command)
	b.must(b.db.Update(func(tx *bbolt.Tx) error {
		bucket := tx.Bucket(entries)
		if err := bucket.SetSequence(index + 1); err != nil || invalid {
			return err
		}
		return bucket.Put([]byte(name), []byte(number))
	}))
	if invalid {
		return fmt.Errorf("want a name of 1 to %d bytes and a number, in UTF-8", bbolt.MaxKeySize)
	}
	return number
}

// Apply is part of every Machine, but not used for a Durable.
func (b phoneBook) Apply([]byte) any { panic("use ApplyAt") }

// phoneList is the content of a snapshot.
type phoneList struct {
	Position uint64
	Numbers  map[string]string
}

// Snapshot writes all entries, and the position with them.
func (b phoneBook) Snapshot(w io.Writer) error {
	all := phoneList{Numbers: map[string]string{}}
	err := b.db.View(func(tx *bbolt.Tx) error {
		all.Position = tx.Bucket(entries).Sequence()
		return tx.Bucket(entries).ForEach(func(key, value []byte) error {
			all.Numbers[string(key)] = string(value)
			return nil
		})
	})
	return errors.Join(err, json.NewEncoder(w).Encode(all))
}

func (b phoneBook) Restore(r io.Reader) error {
	var all phoneList
	if err := json.NewDecoder(r).Decode(&all); err != nil {
		return err
	}
	return b.db.Update(func(tx *bbolt.Tx) error {
		if err := tx.DeleteBucket(entries); err != nil {
			return err
		}
		bucket, err := tx.CreateBucket(entries)
		if err != nil {
			return err
		}
		for key, value := range all.Numbers {
			if err := bucket.Put([]byte(key), []byte(value)); err != nil {
				return err
			}
		}
		return bucket.SetSequence(all.Position)
	})
}

// A machine with a database of its own continues with the state that it has there.
func ExampleDurable() {
	dir, err := os.MkdirTemp("", "engine")
	if err != nil {
		log.Fatal(err)
	}
	defer os.RemoveAll(dir)
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	book, err := openPhoneBook(filepath.Join(dir, "book.db"))
	if err != nil {
		log.Fatal(err)
	}
	defer book.db.Close()
	for i, command := range []string{"alice 555-0100", "", "bob 555-0101"} {
		e, err := engine.Start(ctx, engine.Options{
			Dir: filepath.Join(dir, "store"), Self: "127.0.0.1:7000", Mount: true, Init: i == 0, Machine: book,
		})
		if err != nil {
			log.Fatal(err)
		}
		fmt.Println("position", book.Applied())
		result, err := e.Propose(ctx, []byte(command))
		fmt.Println(result, err, e.Stop())
	}
	// Output:
	// position 0
	// 555-0100 <nil> <nil>
	// position 1
	// want a name of 1 to 32768 bytes and a number, in UTF-8 <nil> <nil>
	// position 2
	// 555-0101 <nil> <nil>
}
