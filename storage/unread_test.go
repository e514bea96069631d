package storage

import (
	"errors"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"paxos/internal/folder/diskread"
	"paxos/internal/folder/format"
	"paxos/internal/lab/testutil/baddisk"
	"paxos/internal/lab/testutil/compat"
	"paxos/protocol"
	"paxos/storage/kv"
	"paxos/wal"
)

// unreadWorld is a store with two votes and a binding, which it could not read at its start.
type unreadWorld struct {
	*world
	t         *testing.T
	disk      baddisk.FS
	journaled bool // they are only in a journal
	starts    uint64
}

const testJournal = testDir + "-journal"

func eachUnreadWorld(t *testing.T, test func(*testing.T, *unreadWorld, Restored)) {
	for name, file := range map[string]string{"log": firstSegment, "journal": "copies/0"} {
		t.Run(name, func(t *testing.T) {
			w := &unreadWorld{world: opened1(t), t: t, journaled: name == "journal"}
			w.mustRestart()
			must(t, w.commit(vote(1, 1), vote(1, 2), binding(2)))
			must(t, w.store.SyncEnd())
			w.fs.FailWriteback()
			w.disk.Fails = baddisk.Files(file)
			r := w.mustRestart()
			if !r.Recovering || len(r.Votes) > 0 || !w.store.DB.Unread() {
				t.Fatalf("recovering: %t, %s", r.Recovering, show(r))
			}
			test(t, w, r)
		})
	}
}

func (w *unreadWorld) restart() (r Restored, err error) {
	w.powerCut()
	o := w.options(false)
	w.disk.FS = o.FS
	o.FS = &w.disk
	o.Salvage = func([]byte) bool { return true }
	o.OnDamage = func(*Damage) {}
	if w.starts++; w.journaled {
		if o.Journal, err = wal.OpenJournal(wal.Options{FS: o.FS, Dir: testJournal, LogID: w.starts, SegmentBytes: 8192}); err != nil {
			return r, err
		}
		must(w.t, errors.Join(o.Journal.Trim(), o.Journal.SyncEnd()))
	}
	w.store, r, err = Open(o)
	return r, err
}

func (w *unreadWorld) mustRestart() Restored {
	w.t.Helper()
	r, err := w.restart()
	must(w.t, err)
	return r
}

func (w *unreadWorld) checkpoint(r Restored, recovered bool) {
	must(w.t, w.store.DB.Checkpoint(Checkpoint{Covers: w.store.Covered(), Promised: r.Promised, Recovered: recovered}))
}

func wantWhole(t *testing.T, r *Restored) {
	t.Helper()
	if r == nil || r.Recovering || len(r.Votes) != 2 || len(r.Pins) != 1 {
		t.Fatalf("%+v, want two votes and a binding", r)
	}
}

func TestUnreadVotesOutlastCheckpointsAndRestarts(t *testing.T) {
	eachUnreadWorld(t, func(t *testing.T, w *unreadWorld, r Restored) {
		for range 3 {
			w.checkpoint(r, false)
			must(t, w.store.DB.CheckCheckpoint())
			if r = w.mustRestart(); !r.Recovering {
				t.Fatal("the store is not recovering")
			}
		}
		w.disk.Fails = nil
		whole := w.mustRestart()
		wantWhole(t, &whole)
		if whole.Promised != r.Promised {
			t.Errorf("promise %s after %s", whole.Promised, r.Promised)
		}
	})
}

func TestABindingThatReturnsTakesPrecedence(t *testing.T) {
	eachUnreadWorld(t, func(t *testing.T, w *unreadWorld, r Restored) {
		wiped := binding(2)
		wiped.Pin.Store++
		must(t, w.commit(wiped))
		must(t, w.store.DB.Checkpoint(Checkpoint{Covers: w.store.Covered(), Promised: r.Promised, Pins: []protocol.StoreBinding{wiped.Pin}}))
		w.mustRestart()
		w.disk.Fails = nil
		if r = w.mustRestart(); len(r.Pins) != 1 || r.Pins[0] != binding(2).Pin {
			t.Errorf("bindings %v", r.Pins)
		}
	})
}

func TestAnOpenStoreReadsItsVotesAgain(t *testing.T) {
	eachUnreadWorld(t, func(t *testing.T, w *unreadWorld, _ Restored) {
		if r, err := w.store.DB.ReadAgain(); r != nil || err != nil {
			t.Fatalf("while the reads fail: %+v, %v", r, err)
		}
		w.disk.Fails = nil
		r, err := w.store.DB.ReadAgain()
		must(t, err)
		wantWhole(t, r)
	})
}

func TestTheEndOfARecoveryGivesUpTheBadBlocks(t *testing.T) {
	eachUnreadWorld(t, func(t *testing.T, w *unreadWorld, r Restored) {
		w.checkpoint(r, true)
		if _, err := w.fs.Size(filepath.Join(testDir, firstSegment)); err == nil {
			t.Error("the segment is kept")
		}
		if r = w.mustRestart(); r.Recovering || r.Salvaged != nil {
			t.Errorf("recovering: %t, %v", r.Recovering, r.Salvaged)
		}
		if linked := wal.CheckUnlinked(w.fs, w.store.files.logDir()) != nil; linked != w.journaled {
			t.Errorf("the log uses a journal: %t", linked)
		}
	})
}

func TestUnreadBlocksThatReturnDamagedEndNoRecovery(t *testing.T) {
	eachUnreadWorld(t, func(t *testing.T, w *unreadWorld, _ Restored) {
		path := filepath.Join(testDir, firstSegment)
		if w.journaled {
			path = wal.SegmentPath(testJournal+"/copies", 1)
		}
		file, err := w.fs.Open(path)
		must(t, err)
		_, err = file.WriteAt(make([]byte, 4000), 96)
		must(t, errors.Join(err, file.Sync()))
		w.disk.Fails = nil
		if r, err := w.store.DB.ReadAgain(); r != nil || err != nil {
			t.Errorf("%+v, %v", r, err)
		}
		for range 2 {
			if !w.mustRestart().Recovering {
				t.Error("the store is not recovering")
			}
		}
	})
}

func TestALogThatReturnsDoesNotMakeUpForEarlierDamage(t *testing.T) {
	w := &unreadWorld{world: lostPromise(t, 2), t: t}
	w.changeDurably(t)
	w.mustRestart()
	w.disk.Fails = baddisk.Files(".wal")
	w.mustRestart()
	w.disk.Fails = nil
	if r, err := w.store.DB.ReadAgain(); r != nil || err != nil {
		t.Errorf("%+v, %v", r, err)
	}
	wantRecovering(t, w.mustRestart(), ballot(2))
}

func TestUnreadVotesBehindDamageAreKept(t *testing.T) {
	w := &unreadWorld{world: opened1(t), t: t}
	w.mark = w.store.Covered().Offset
	must(t, w.commit(&protocol.Promised{Ballot: ballot(1)}))
	must(t, w.commit(vote(1, 1), binding(2)))
	w.store.log.LeaveSegment()
	must(t, w.commit(vote(1, 2)))
	w.kill()
	flipRecord(t, w.world)
	w.changeDurably(t)
	reads := 0 // Open gets as far as the damage, and only the salvage meets the bad block
	w.disk.Fails = func(path string, from, _ int64) bool {
		if from == 0 || !strings.HasSuffix(path, "2.wal") {
			return false
		}
		reads++
		return reads > 1
	}
	r := w.mustRestart()
	if len(r.Votes) != 1 || diskread.IsBadBlock(r.Salvaged) {
		t.Fatalf("%s, %v", show(r), r.Salvaged)
	}
	w.checkpoint(r, false)
	w.disk.Fails = nil
	wantRecovering(t, w.mustRestart(), ballot(1))
}

func TestReadErrorsAtAnyMomentOfAStartLoseNothing(t *testing.T) {
	for _, journaled := range []bool{false, true} {
		for _, files := range []string{"", ".wal", "/log/f"} {
			for _, failures := range []int{2, 3, 6, 1000} {
				for first, done := 0, false; !done; first++ {
					w := &unreadWorld{world: opened1(t), t: t, journaled: journaled}
					w.mustRestart()
					must(t, w.commit(vote(1, 1), vote(1, 2), binding(2)))
					reads := 0
					w.disk.Fails = func(path string, _, _ int64) bool {
						if !strings.Contains(path, files) {
							return false
						}
						reads++
						return reads > first && reads <= first+failures
					}
					r, err := w.restart()
					damaged := r.Recovering || errors.Is(err, ErrCorrupt)
					if damaged && (files == "" || failures < diskread.Attempts) || err != nil && !errors.Is(err, syscall.EIO) {
						t.Errorf("%d reads of %q fail after %d: recovering: %t, %v", failures, files, first, r.Recovering, err)
					}
					if r.Recovering {
						w.checkpoint(r, false)
					}
					done = reads <= first
					w.disk.Fails = nil
					wantWhole(t, new(w.mustRestart()))
				}
			}
		}
	}
}

func TestAnOutageDoesNotPassForAMissingNote(t *testing.T) {
	w := &unreadWorld{world: opened1(t), t: t}
	must(t, w.store.Notes.SaveSightings([]protocol.Sighting{{Store: 1}}))
	must(t, w.fs.SyncDir(testDir))
	w.mustRestart()
	w.disk.Fails = baddisk.Files("")
	w.store.Notes.Sightings()
	if err := w.commit(vote(1, 1)); !diskread.IsOutage(err) {
		t.Errorf("the store continues: %v", err)
	}
}

func TestAViewIsRepeatedAfterAPassingFault(t *testing.T) {
	w, found := withChunks(t)
	w.dbFaults.Arm(kv.Fault{Kinds: kv.OpView, N: 1, Err: diskread.ErrPassed})
	if !w.chunkThere(t, 0) || len(*found) > 0 {
		t.Errorf("damage: %v", *found)
	}
}

func TestAnUnreadableImageIsShedOnlyForAnIntactReplacement(t *testing.T) {
	for _, bucket := range []kv.Bucket{format.BucketImages, format.BucketChunks} {
		w, _ := withChunks(t)
		key := format.PieceKey(w.finishImage(t, 2*protocol.ChunkEntries).Generation, 0)
		if bucket == format.BucketChunks {
			key = format.NumberKey(2)
		}
		newest := Part{PartImage, uint64(w.finishImage(t, 3*protocol.ChunkEntries).Generation)}
		for _, intact := range []bool{false, true} {
			damageValue(bucket, key, flipLast)(t, w)
			w.dbFaults.Arm(kv.Fault{Kinds: kv.OpView, N: 1, Err: diskread.ErrBadBlock})
			if shed, err := w.store.DB.Shed(newest); shed != intact || err != nil {
				t.Errorf("%s intact: %t; shed: %t, %v", bucket, intact, shed, err)
			}
		}
	}
}

func TestAStoreOfFormat14HasAllItsVotes(t *testing.T) {
	s, r, err := Open(Options{Dir: filepath.Join(compat.Unpack(t, "unread"), "acceptor-1"), Want: testIdentity})
	must(t, err)
	wantWhole(t, &r)
	must(t, s.Close(nil))
}

func TestAStoreIsRefusedWithoutItsJournalBeforeItsDatabaseIsRead(t *testing.T) {
	w := &unreadWorld{world: opened1(t), t: t, journaled: true}
	w.mustRestart()
	w.journaled = false
	if _, err := w.restart(); !errors.Is(err, wal.ErrLinked) || w.dbFaults.Seen() > 0 {
		t.Errorf("after %d uses of the database: %v", w.dbFaults.Seen(), err)
	}
}

func TestTheCheckOfAnImageCoversItsPiecesAndDigests(t *testing.T) {
	for _, number := range []uint32{0, format.DigestsPiece} {
		w, _ := withChunks(t)
		image := w.finishImage(t, 3*protocol.ChunkEntries+1) // of several pieces
		for _, intact := range []bool{false, true} {
			damageValue(format.BucketImages, format.PieceKey(image.Generation, number), flipLast)(t, w)
			if err := w.store.DB.Check(Part{PartImage, uint64(image.Generation)}); (err == nil) != intact {
				t.Errorf("piece %d intact: %t; %v", number, intact, err)
			}
		}
	}
}
