package engine_test

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"hash/fnv"
	"io"
	"unicode/utf8"

	"paxos/engine"
)

// wordCount counts words, and keeps a checksum of its state.
type wordCount struct {
	counts map[string]uint64
	sum    uint64
}

var _ engine.Checksummer = (*wordCount)(nil)

func (w *wordCount) Apply(word []byte) any {
	if !utf8.Valid(word) { // a snapshot in JSON would change it
		return errors.New("the word is not UTF-8")
	}
	n := w.counts[string(word)]
	w.sum += entrySum(string(word), n+1) - entrySum(string(word), n)
	w.counts[string(word)] = n + 1
	return n + 1
}

// ReplicaChecksum returns the sum over all entries, which does not depend on their order.
func (w *wordCount) ReplicaChecksum() uint64 { return w.sum }

func entrySum(word string, count uint64) uint64 {
	if count == 0 {
		return 0
	}
	h := fnv.New64a()
	fmt.Fprintf(h, "%d %s", count, word)
	return h.Sum64()
}

func (w *wordCount) Snapshot(out io.Writer) error { return json.NewEncoder(out).Encode(w.counts) }

func (w *wordCount) Restore(r io.Reader) error {
	w.counts, w.sum = map[string]uint64{}, 0
	err := json.NewDecoder(r).Decode(&w.counts)
	for word, n := range w.counts {
		w.sum += entrySum(word, n)
	}
	return err
}

// Machines in the same state have the same checksum, however they got there.
func ExampleChecksummer() {
	one, two := &wordCount{counts: map[string]uint64{}}, &wordCount{}
	for _, word := range []string{"to", "be", "or", "not", "to", "be"} {
		one.Apply([]byte(word))
	}
	var snapshot bytes.Buffer
	fmt.Println(one.Snapshot(&snapshot), two.Restore(&snapshot))
	fmt.Println(one.ReplicaChecksum() == two.ReplicaChecksum())
	two.Apply([]byte("to"))
	fmt.Println(one.ReplicaChecksum() == two.ReplicaChecksum())
	// Output:
	// <nil> <nil>
	// true
	// false
}
