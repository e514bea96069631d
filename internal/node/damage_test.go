// These tests run in one goroutine: see manualCluster.

//go:build !race

package node

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"paxos/internal/folder/datadir"
	"paxos/internal/folder/format"
	"paxos/internal/node/meter"
	"paxos/protocol"
	"paxos/storage"
	"paxos/vfs"
	"paxos/wal"
)

func (h *manualHost) integrity() meter.Integrity {
	return h.process.Integrity()
}

// kill ends the process after its writes have reached the disk. It returns the end of its log.
func (h *manualHost) kill() wal.Position {
	end := h.process.loop.store.Covered()
	must(h.w.t, h.process.loop.store.SyncEnd())
	h.crash()
	return end
}

// changeLog changes the segment that contains a position.
func (h *manualHost) changeLog(at wal.Position, change func(vfs.File) error) {
	file, err := h.fs.Open(wal.SegmentPath("store/"+datadir.Log, at.Segment))
	must(h.w.t, err)
	must(h.w.t, errors.Join(change(file), file.Sync(), file.Close()))
}

// zeroLastBlock zeroes the last block of a log, or the last bytes if that has few.
func (h *manualHost) zeroLastBlock(end wal.Position) {
	h.changeLog(end, func(f vfs.File) error { return overwrite(f, end, func(b []byte) { clear(b) }) })
}

func overwrite(f vfs.File, end wal.Position, change func([]byte)) error {
	b := make([]byte, min(end.Offset, vfs.BlockBytes))
	_, err := f.ReadAt(b, end.Offset-int64(len(b)))
	change(b)
	_, write := f.WriteAt(b, end.Offset-int64(len(b)))
	return errors.Join(err, write)
}

// caughtUp waits until the host has read the list, and returns it.
func (h *manualHost) caughtUp() []string {
	h.w.t.Helper()
	read := h.process.Read()
	h.w.until("a read is answered", read.Done)
	must(h.w.t, read.Err())
	return h.entries()
}

// wantNoLeader checks that no leader is elected for some time.
func (w *manualCluster) wantNoLeader() {
	w.t.Helper()
	for range 100 {
		w.pass(100 * time.Millisecond)
		if slices.ContainsFunc(w.hosts, func(h *manualHost) bool { return h.process != nil && h.process.Leads() }) {
			w.t.Fatal("a leader was elected")
		}
	}
}

func TestAServerThatHasLostVotesWaitsForTheOneThatHasThem(t *testing.T) {
	for name, damage := range map[string]func(vfs.File, wal.Position) error{
		"garbled": func(f vfs.File, end wal.Position) error {
			return overwrite(f, end, func(b []byte) { _, _ = rand.NewChaCha8([32]byte{}).Read(b) })
		},
		"zeroed": func(f vfs.File, end wal.Position) error { return overwrite(f, end, func(b []byte) { clear(b) }) },
		"one bit": func(f vfs.File, end wal.Position) error {
			return overwrite(f, end, func(b []byte) { b[len(b)-40] ^= 1 })
		},
		"truncated": func(f vfs.File, end wal.Position) error { return f.Truncate(end.Offset - 1000) },
	} {
		t.Run(name, func(t *testing.T) {
			w := newManualCluster(t, 1, 3)
			intact, others := w.led(3)
			damaged, behind := others[0], others[1]
			behind.crash()
			w.appendAll(numbered("acknowledged", 20))
			want := append(intact.caughtUp(), "next")
			intact.crash()
			end := damaged.kill()
			damaged.changeLog(end, func(f vfs.File) error { return damage(f, end) })

			damaged.start()
			behind.start()
			w.wantNoLeader()
			damaged.crash() // the second start finds an intact log
			if i := damaged.start().integrity(); !i.Recovering || !strings.Contains(i.Problem, "waiting for a leader") {
				t.Errorf("integrity: %+v", i)
			}
			w.wantNoLeader()

			intact.start()
			w.until("the server has recovered", func() bool {
				return damaged.integrity() == meter.Integrity{Repairs: 1, ScrubbedAt: damaged.integrity().ScrubbedAt}
			})
			intact.crash()
			w.appendAll([]string{"next"})
			for _, h := range others {
				if got := h.caughtUp(); !slices.Equal(got, want) {
					t.Errorf("%v has %d entries, want %d: %q", h.peer, len(got), len(want), got)
				}
			}
		})
	}
}

func TestAfterAPowerFailureAnyMajorityStarts(t *testing.T) {
	for seed := range uint64(10) {
		w := newManualCluster(t, seed, 3)
		leader, _ := w.led(3)
		leader.process.Append(payloads("in flight"))
		w.pass(time.Duration(seed) * 100 * time.Microsecond)
		for _, h := range w.hosts {
			h.fs.TearSectors(true)
			h.crash()
		}
		for n := range uint64(2) {
			if h := w.hosts[(seed+n)%3].start(); h.integrity().Recovering {
				t.Errorf("seed %d: %v is recovering", seed, h.peer)
			}
		}
		w.appendAll([]string{"after"})
	}
}

func TestWithoutAMajorityOfOthersADamagedLogIsRefused(t *testing.T) {
	for voters := 1; voters <= 2; voters++ {
		h, _ := newManualCluster(t, 1, voters).led(voters)
		h.zeroLastBlock(h.kill())
		if err := h.open(); !errors.Is(err, storage.ErrCorrupt) {
			t.Errorf("%d voters: %v", voters, err)
		}
	}
}

// withChunks returns servers that have three chunks in their databases, and their list.
func withChunks(t *testing.T, servers int) (*manualCluster, []string) {
	w := newManualCluster(t, 1, servers)
	w.quiet = true
	w.servers(servers)
	values := numbered("v", 3*protocol.ChunkEntries+8)
	for part := range slices.Chunk(values, 64) {
		c := w.hosts[0].process.Append(payloads(part...))
		w.until("an append is answered", c.Done)
		must(t, c.Err())
	}
	for _, h := range w.hosts {
		h.caughtUp()
		must(t, h.process.Stop())
		h.start()
	}
	return w, values
}

// flipChunk flips a bit of a chunk in the database.
func (h *manualHost) flipChunk(number uint64) {
	flip := func(value []byte) []byte { value[0] ^= 1; return value }
	if !h.db.Damage("store/"+datadir.Database, format.BucketChunks, format.NumberKey(number), flip) {
		h.w.t.Fatalf("%v has no chunk %d", h.peer, number)
	}
}

func TestThreeServersThatAreEachDamagedBecomeWhole(t *testing.T) {
	w, values := withChunks(t, 3)
	for n, h := range w.hosts {
		h.crash()
		h.flipChunk(uint64(n))
		h.flipChunk(uint64(n+1) % 3) // one good copy is left
	}
	for _, h := range w.hosts {
		h.start()
	}
	for _, h := range w.hosts { // no reader helps the scrubber
		w.until("the chunks are repaired", func() bool { return h.integrity().Repairs == 2 })
	}
	for _, h := range w.hosts {
		must(t, h.process.Stop())
		if i := h.start().integrity(); i.Repairs != 2 || i.ScrubbedAt.IsZero() || !slices.Equal(h.entries(), values) {
			t.Errorf("%v after a restart: %+v", h.peer, i)
		}
	}
}

func TestWithoutAGoodCopyOnlyReadsOfThatChunkFail(t *testing.T) {
	w, values := withChunks(t, 3)
	good := w.hosts[2]
	good.crash()
	for _, h := range w.hosts[:2] {
		h.flipChunk(1)
	}
	h := w.hosts[0]
	w.until("the server reports what it waits for", func() bool { return strings.HasPrefix(h.integrity().Problem, "chunk 1 is damaged") })
	w.appendAll([]string{"meanwhile"})
	for n := range uint64(3) {
		if _, err := h.process.Chunk(n); storage.IsDamage(err) != (n == 1) {
			t.Errorf("read chunk %d: %v", n, err)
		}
	}
	good.start()
	w.until("the chunk is repaired", func() bool { return h.integrity().Damaged == 0 })
	if !slices.Equal(h.caughtUp(), append(values, "meanwhile")) {
		t.Error("the list has changed")
	}
}

func TestADamagedServerWithoutPeersAsksForAnOperator(t *testing.T) {
	w, _ := withChunks(t, 1)
	w.hosts[0].flipChunk(0)
	w.until("the server needs an operator", func() bool { return w.hosts[0].integrity().NeedsOperator })
	w.appendAll([]string{"meanwhile"})
}

func TestARunningProcessReplacesTheDamagedEndOfItsLog(t *testing.T) {
	w := newManualCluster(t, 1, 3)
	for id := range protocol.NodeID(3) {
		w.host(protocol.RoleAcceptor, id+1).start()
	}
	w.host(protocol.RoleProposer, 1).start()
	w.host(protocol.RoleLearner, 1).start()
	w.client(1, numbered("v", 10))
	w.pass(1900 * time.Millisecond) // before the first pass of the scrubber
	for _, h := range w.hosts {
		h.zeroLastBlock(h.process.loop.store.Covered())
	}
	for _, h := range w.hosts {
		w.until(fmt.Sprint(h.peer, " has repaired its store"), func() bool { return h.integrity().Repairs == 1 })
		h.tune = func(_ *Options, e *Env) {
			e.Watch.Restored = func(r storage.Restored) { must(t, r.Salvaged) }
		}
		h.kill()
		h.start()
	}
}

func TestALearnerContinuesItsOutputAfterARepair(t *testing.T) {
	w := newManualCluster(t, 1, 1)
	w.quiet = true
	w.host(protocol.RoleAcceptor, 1).start()
	w.host(protocol.RoleProposer, 1).start()
	learner, values, out := w.host(protocol.RoleLearner, 1), numbered("v", 2*protocol.ChunkEntries), new(output)
	learner.tune = func(o *Options, _ *Env) { o.Entries = out.take }
	learner.start()
	w.client(1, values)
	printed := func() bool { return len(out.values) >= len(values) }
	w.until("all values are printed", printed)
	must(t, learner.process.Stop())
	learner.flipChunk(1)
	out = new(output)
	learner.start()
	w.until("all values are printed again", printed)
	if !slices.Equal(out.values, values) || learner.integrity().Repairs != 1 {
		t.Errorf("%d values, %+v", len(out.values), learner.integrity())
	}
}

// wipe gives a stopped host an empty disk, and returns a function that stops it and puts the old one back.
func (h *manualHost) wipe() (undo func()) {
	old := *h
	fresh := (&manualCluster{rng: h.w.rng}).host(h.peer.Role, h.peer.ID)
	h.fs, h.db, h.lives = fresh.fs, fresh.db, 100
	h.tune = func(o *Options, _ *Env) { o.Init = true }
	return func() {
		if h.process != nil {
			h.crash()
		}
		h.fs, h.db, h.tune = old.fs, old.db, old.tune
	}
}

func TestTwoWipedServersDoNotChangeTheThird(t *testing.T) {
	// With 60 values, the second cluster is ahead and has checkpoints.
	for name, second := range map[string]int{"it is running": 0, "it returns to a shorter list": 5, "it returns to a longer list": 60} {
		t.Run(name, func(t *testing.T) {
			w := newManualCluster(t, 1, 3)
			leader, others := w.led(3)
			survivor, wiped := others[0], []*manualHost{leader, others[1]}
			want := survivor.caughtUp()
			must(t, survivor.process.Stop())
			survivor.process = nil
			var undo []func()
			for _, h := range wiped {
				h.crash()
				undo = append(undo, h.wipe())
				h.start()
			}
			w.appendAll(slices.Repeat([]string{strings.Repeat("x", 300)}, second))

			survivor.start()
			read := survivor.process.Read()
			if second == 0 {
				w.wantNoLeader()
			}
			w.pass(10 * time.Second)
			if i := survivor.integrity(); !i.NeedsOperator || !strings.Contains(i.Problem, "Wiped stores") || read.Done() && read.Err() == nil {
				t.Errorf("integrity %+v, read answered: %v", i, read.Done())
			}
			if got := survivor.entries(); !slices.Equal(got, want) || survivor.process.loop.machine.Acceptor.Stats().Open > 0 {
				t.Errorf("the survivor has votes, or %d entries instead of %d", len(got), len(want))
			}

			for i, h := range wiped {
				undo[i]()
				h.start()
			}
			w.appendAll([]string{"after"})
			if got := survivor.caughtUp(); !slices.Equal(got, append(want, "after")) || survivor.integrity().Problem != "" {
				t.Errorf("with the old stores: %d entries, %+v", len(got), survivor.integrity())
			}
		})
	}
}

func TestARemovalDoesNotCountARecoveringServer(t *testing.T) {
	w := newManualCluster(t, 1, 3)
	leader, others := w.led(3)
	recovering := others[0]
	w.pass(time.Second)
	recovering.zeroLastBlock(recovering.kill())
	recovering.start()
	recovering.work = w.now.Add(time.Minute) // the checkpoint that would end the recovery takes long
	recovering.caughtUp()
	for _, at := range []*manualHost{leader, recovering} {
		if err := w.remove(at, others[1]); !errors.Is(err, ErrConflict) || !recovering.integrity().Recovering {
			t.Errorf("at %v: %v, %+v", at.peer, err, recovering.integrity())
		}
	}
	w.until("the server has recovered", func() bool { return !recovering.integrity().Recovering })
	must(t, w.remove(leader, others[1]))
}

func TestADamagedOpenVoteIsWrittenAgain(t *testing.T) {
	w := newManualCluster(t, 1, 3)
	h, others := w.led(3)
	w.pass(time.Second) // the record of the last decisions would write the damaged block again
	for _, other := range others {
		other.crash()
	}
	h.process.Append(payloads("open"))
	w.pass(100 * time.Millisecond)
	open := len(h.process.loop.machine.Acceptor.VotesAbove(h.process.Applied()))
	h.zeroLastBlock(h.process.loop.store.Covered())
	w.until("the log is repaired", func() bool { return h.integrity().Repairs == 1 })
	h.tune = func(_ *Options, e *Env) {
		e.Watch.Restored = func(r storage.Restored) {
			if r.Recovering || open == 0 || len(r.Votes) != open {
				t.Errorf("recovering: %v, %d of %d open votes", r.Recovering, len(r.Votes), open)
			}
		}
	}
	h.kill()
	h.start()
}
