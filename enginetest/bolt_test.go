//go:build integration

package enginetest

import (
	"encoding/json"
	"fmt"
	"io"
	"math/rand/v2"
	"path/filepath"
	"strings"
	"testing"

	"go.etcd.io/bbolt"

	"paxos/engine"
	"paxos/internal/lab/testutil/ensure"
)

// wordSet keeps its commands in bbolt. Its view is a read transaction.
type wordSet struct{ db *bbolt.DB }

type wordView struct{ tx *bbolt.Tx }

func (s wordSet) Apply(word []byte) any {
	return s.db.Update(func(tx *bbolt.Tx) error {
		_, err := tx.CreateBucketIfNotExists(word)
		return err
	})
}

// Restore need not delete words, because no command does.
func (s wordSet) Restore(r io.Reader) error {
	var words []string
	err := json.NewDecoder(r).Decode(&words)
	for _, word := range words {
		s.Apply([]byte(word))
	}
	return err
}

func (s wordSet) Snapshot(w io.Writer) error {
	return s.db.View(func(tx *bbolt.Tx) error { return wordView{tx}.Persist(w) })
}

func (s wordSet) PrepareSnapshot() (engine.Snapshot, error) {
	tx, err := s.db.Begin(false)
	return wordView{tx}, err
}

func (v wordView) Persist(w io.Writer) error {
	var words []string
	_ = v.tx.ForEach(func(word []byte, _ *bbolt.Bucket) error {
		words = append(words, string(word))
		return nil
	})
	return json.NewEncoder(w).Encode(words)
}

func (v wordView) Release() { _ = v.tx.Rollback() }

// batchedWordSet is a wordSet as an engine.Batcher.
type batchedWordSet struct{ wordSet }

func (s batchedWordSet) ApplyBatch(entries []engine.Entry) {
	for i, e := range entries {
		entries[i].Result = s.Apply(e.Command)
	}
}

func TestACommandThatWaitsForAViewFailsWithAHint(t *testing.T) {
	defer func(n uint64) { *runs = n }(*runs)
	for _, c := range []struct {
		mapBytes int
		batches  bool
		runs     uint64 // few have a view while the file grows
		want     string
	}{
		{mapBytes: 1 << 24, runs: 4},
		{runs: 100, want: "InitialMmapSize"},
		{batches: true, runs: 100, want: "InitialMmapSize"},
	} {
		*runs = c.runs
		got := failure(t, Machine{
			New: func() engine.Machine {
				db, err := bbolt.Open(filepath.Join(t.TempDir(), "db"), 0o600, &bbolt.Options{NoSync: true, NoGrowSync: true, InitialMmapSize: c.mapBytes})
				ensure.NoError(t, err)
				t.Cleanup(func() { ensure.NoError(t, db.Close()) }) // it waits for all transactions
				if c.batches {
					return batchedWordSet{wordSet{db}}
				}
				return wordSet{db}
			},
			Command: func(r *rand.Rand) []byte { return fmt.Appendf(nil, "%040d", r.IntN(200)) },
		})
		if !strings.Contains(got, c.want) || c.want == "" && got != "" {
			t.Errorf("%+v: the report is %q", c, got)
		}
	}
}
