// These tests run in one goroutine: see manualCluster.

//go:build !race

package node

import (
	"errors"
	"fmt"
	"io"
	"testing"

	"paxos/protocol"
	"paxos/storage"
	"paxos/storage/kv"
	"paxos/vfs"
)

// Rules 4 and 13: after an interrupted first start, a start whose options
// name other founders must find either no store or the original founders
// in it. A server that joined uses its options only to find peers.
func TestAnInterruptedFirstStartLeavesNoStoreWithoutFounders(t *testing.T) {
	places := map[string]func(h *manualHost, o *Options, n int){
		"files": func(h *manualHost, o *Options, n int) {
			o.FS = vfs.NewFaulty(h.fs, vfs.Fault{Kinds: vfs.OpChange, N: n, Forever: true, Short: true, Err: io.ErrShortWrite})
		},
		"database": func(h *manualHost, o *Options, n int) {
			o.OpenDB = kv.NewFaulty(h.db.Open, kv.Fault{N: n, Err: io.ErrShortWrite}).Open
		},
	}
	for name, interrupt := range places {
		n := 1
		for ; interruptedStart(t, fmt.Sprintf("operation %d on the %s", n, name), n, interrupt); n++ {
		}
		if n < 4 {
			t.Errorf("interrupted at %d operations on the %s, want more", n-1, name)
		}
	}
}

// interruptedStart reports whether the first start reached its n-th operation.
func interruptedStart(t *testing.T, at string, n int, interrupt func(*manualHost, *Options, int)) bool {
	t.Helper()
	w := newManualCluster(t, uint64(n), 3)
	h := w.host(protocol.RoleServer, 1)
	h.tune = func(o *Options, _ *Env) { interrupt(h, o, n) }
	interrupted := h.open()
	h.crash()
	h.tune = func(*Options, *Env) {}

	w.voters = 1 // as if it had founded a cluster alone
	err := h.open()
	if errors.Is(err, storage.ErrNotFormatted) && interrupted != nil {
		h.crash()
		w.voters, h.lives = 3, 0 // no store was created, so start as if for the first time
		err = h.open()
	}
	if err != nil {
		t.Errorf("%s: after %v: %v", at, interrupted, err)
		return interrupted != nil
	}
	members := h.process.Members()
	if len(members.First) != 3 || len(members.Voters) != 3 {
		t.Errorf("%s: after %v: founders %v, voters %v, want 3 of each", at, interrupted, members.First, members.Voters)
	}
	h.crash()
	return interrupted != nil
}

// Rule 11. A lost write can leave the head of an earlier checkpoint in the database. The store
// does not notice that if the heads are equally long.
func TestTheHeadOfAnotherCheckpointIsDamage(t *testing.T) {
	h := newManualCluster(t, 1, 1).host(protocol.RoleServer, 1).start()
	store := h.process.loop.store
	c := h.process.loop.machine.Freeze(store.Covered()).Checkpoint
	c.Applied++
	must(t, store.DB.Checkpoint(c))
	h.crash()
	if err := h.open(); !errors.Is(err, storage.ErrCorrupt) {
		t.Errorf("the start returned %v, want %v", err, storage.ErrCorrupt)
	}
}
