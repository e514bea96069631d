package engine_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log"
	"maps"
	"os"
	"time"
	"unicode/utf8"

	"paxos/engine"
)

// inventory counts articles. It applies commands while its snapshots are written.
type inventory struct{ stock map[string]int }

func (v *inventory) Apply(article []byte) any {
	if !utf8.Valid(article) { // a snapshot in JSON would change it
		return errors.New("the article is not UTF-8")
	}
	v.stock[string(article)]++
	return v.stock[string(article)]
}

func (v *inventory) Restore(r io.Reader) error {
	v.stock = map[string]int{}
	return json.NewDecoder(r).Decode(&v.stock)
}

// Snapshot implements Machine. The engine does not call it on a Snapshotter.
func (v *inventory) Snapshot(w io.Writer) error { return stockTaking(v.stock).Persist(w) }

// PrepareSnapshot copies the map. That is much faster than encoding and storing it.
func (v *inventory) PrepareSnapshot() (engine.Snapshot, error) {
	return stockTaking(maps.Clone(v.stock)), nil
}

// stockTaking is the stock at one point in time.
type stockTaking map[string]int

func (s stockTaking) Persist(w io.Writer) error { return json.NewEncoder(w).Encode(s) }

func (s stockTaking) Release() {}

// A machine that implements Snapshotter applies commands while a snapshot is written. With a small
// SnapshotBytes, the engine writes a snapshot after each command, unless one is in progress.
func ExampleSnapshotter() {
	dir, err := os.MkdirTemp("", "engine")
	if err != nil {
		log.Fatal(err)
	}
	defer os.RemoveAll(dir)
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	e, err := engine.Start(ctx, engine.Options{
		Dir: dir, Self: "127.0.0.1:7000", Mount: true, Init: true, SnapshotBytes: 1,
		Machine: &inventory{stock: map[string]int{}},
	})
	if err != nil {
		log.Fatal(err)
	}
	defer e.Stop()
	for _, article := range []string{"bolt", "nut", "bolt"} {
		inStock, err := e.Propose(ctx, []byte(article))
		fmt.Println(article, inStock, err)
	}
	// Output:
	// bolt 1 <nil>
	// nut 1 <nil>
	// bolt 2 <nil>
}
