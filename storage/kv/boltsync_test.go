//go:build !js

package kv

import (
	"path/filepath"
	"testing"

	"paxos/internal/lab/testbed"
	"paxos/internal/lab/testutil/ensure"
)

func TestOnlyADatabaseOnASimulatedVolumeSkipsItsSyncs(t *testing.T) {
	syncs := func(t *testing.T) bool {
		db, err := OpenBolt(filepath.Join(t.TempDir(), "db"), true)
		ensure.NoError(t, err)
		defer db.Close()
		return !db.(*boltDB).db.NoSync
	}
	if !syncs(t) {
		t.Error("a database on a real disk does not sync")
	}
	testbed.Test(t, func(t *testing.T) {
		if syncs(t) {
			t.Error("a database on a simulated volume syncs the real disk")
		}
	})
}
