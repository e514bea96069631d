// These tests run in one goroutine: see manualCluster.

//go:build !race

package node

import (
	"errors"
	"path/filepath"
	"slices"
	"syscall"
	"testing"
	"time"

	"paxos/internal/folder/datadir"
	"paxos/list"
	"paxos/protocol"
	"paxos/storage"
	"paxos/vfs"
)

func threeFounders(t *testing.T, seed uint64) *manualCluster {
	w := newManualCluster(t, seed, 3)
	w.quiet = true
	for id := range protocol.NodeID(3) {
		w.host(protocol.RoleServer, id+1).start()
	}
	return w
}

// founding waits until all servers have saved a founding id, and checks that it is the same.
func (w *manualCluster) founding() protocol.FoundingID {
	w.t.Helper()
	for _, h := range w.hosts {
		w.until("the founding id is saved", func() bool { return h.process.loop.machine.Founding.Stored().Vote.Decided() != 0 })
		if got, want := h.process.Founding(), w.hosts[0].process.Founding(); got != want {
			w.t.Fatalf("seed %d: %v has founding %s, the first server %s", w.seed, h.peer, got, want)
		}
	}
	return w.hosts[0].process.Founding()
}

func TestAFoundingIDIsUniqueAndSurvivesTheServerThatDecidedIt(t *testing.T) {
	seen := map[protocol.FoundingID]bool{}
	for seed := range uint64(40) {
		w := threeFounders(t, seed)
		w.loss = 0.2
		var first int
		w.until("a server has decided", func() bool {
			first = slices.IndexFunc(w.hosts, func(h *manualHost) bool { return h.process.Founding() != 0 })
			return first >= 0
		})
		id := w.hosts[first].process.Founding()
		for _, h := range w.hosts {
			h.crash()
		}
		w.under = nil
		w.hosts = slices.Delete(w.hosts, first, first+1)
		for _, h := range w.hosts {
			h.start()
		}
		if got := w.founding(); got != id || seen[id] {
			t.Errorf("seed %d: founding %s after %s; another cluster has it: %v", seed, got, id, seen[id])
		}
		seen[id] = true
	}
}

func TestACopiedListIsUsedOnlyInItsFounding(t *testing.T) {
	for offset, want := range []error{nil, storage.ErrForeign} {
		w := threeFounders(t, 1)
		contents := storage.Contents{
			Founding: w.founding() + protocol.FoundingID(offset),
			Head:     list.New(list.Options{Members: w.hosts[0].process.Members()}).AppendHead(nil),
		}
		w.until("a value is appended", w.hosts[0].process.Append(payloads("a")).Done)
		h := w.host(protocol.RoleServer, 4)
		_, err := storage.Create(storage.Options{Dir: "store", FS: h.fs, OpenDB: h.db.Open, SegmentBytes: 16 << 10, Want: storage.Identity{Cluster: 7, Role: protocol.RoleServer, ID: 4}}, contents)
		if err != nil {
			t.Fatal(err)
		}
		w.ended = func(_ *manualHost, reason error) { err = reason }
		h.start()
		w.until("the server ends or catches up", func() bool { return err != nil || h.process.Applied() > 0 })
		if !errors.Is(err, want) {
			t.Errorf("the server ended with %v, want %v", err, want)
		}
	}
}

func TestAServerLeavesALeaderOfAnotherFounding(t *testing.T) {
	w := threeFounders(t, 1)
	id := w.founding()
	at := slices.IndexFunc(w.hosts, func(h *manualHost) bool { return !h.process.Leads() })
	h := w.hosts[at]
	if err := h.process.loop.store.Notes.SaveFounding(protocol.FoundingVote{ID: id + 1}); err != nil {
		t.Fatal(err)
	}
	h.crash()
	w.until("the server has compared its id", h.start().process.loop.machine.Founding.Excluded)
	w.until("a value is appended", w.hosts[(at+1)%3].process.Append(payloads("a")).Done)
	w.pass(5 * time.Second)
	if got := h.entries(); len(got) > 0 {
		t.Errorf("it has taken %q", got)
	}
}

func TestADamagedFoundingIDIsLearnedAgainAndNotReplaced(t *testing.T) {
	w := threeFounders(t, 1)
	id := w.founding()
	for _, h := range w.hosts {
		h.crash()
	}
	for _, h := range w.hosts[:2] {
		must(t, vfs.Replace(h.fs, "store/"+datadir.Founding, []byte("these bytes are not a note")))
		h.start()
	}
	w.pass(10 * time.Second)
	w.hosts[2].start()
	if got := w.founding(); got != id {
		t.Errorf("founding %s after %s", got, id)
	}
}

// noFoundingFS is a disk on which the founding id cannot be saved while it is broken.
type noFoundingFS struct {
	vfs.FS
	broken bool
}

func (f *noFoundingFS) Rename(from, to string) error {
	if f.broken && filepath.Base(to) == datadir.Founding {
		return syscall.EIO
	}
	return f.FS.Rename(from, to)
}

// startWithoutSaving starts a further server, which learns the founding id but cannot save it.
func (w *manualCluster) startWithoutSaving(id protocol.NodeID) *noFoundingFS {
	founding := w.founding()
	h := w.host(protocol.RoleServer, id)
	disk := &noFoundingFS{FS: h.fs, broken: true}
	h.tune = func(o *Options, _ *Env) { o.FS = disk }
	h.start()
	w.until("the server knows the id", func() bool { return h.process.Founding() == founding })
	w.pass(3 * time.Second)
	return disk
}

func TestANewMemberVotesOnlyWhenItHasSavedTheFoundingID(t *testing.T) {
	w := newManualCluster(t, 1, 1)
	founder := w.servers(1)[0].process
	w.until("the member is added", founder.AddMember("server2:1").Done)
	disk := w.startWithoutSaving(2)
	votes := func() bool { return len(founder.Members().Voters) == 2 }
	if votes() {
		t.Fatal("it votes, although a restart would take its id")
	}
	disk.broken = false
	w.until("it votes", votes)
}

func TestARemovalCountsOnAVoterOnlyWhenItHasSavedTheFoundingID(t *testing.T) {
	w := newManualCluster(t, 1, 3)
	first := w.servers(2)[0]
	disk := w.startWithoutSaving(3)
	for _, at := range w.hosts {
		if err := w.remove(at, first); !errors.Is(err, ErrConflict) {
			t.Fatalf("removal at %v: error %v, want a conflict", at.peer, err)
		}
	}
	disk.broken = false
	w.founding()
	must(t, w.remove(w.hosts[2], first))
}
