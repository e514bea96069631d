package storage

import (
	"testing"

	"paxos/internal/folder/format"
	"paxos/internal/lab/testutil/size"
	"paxos/protocol"
	"paxos/storage/kv"
	"paxos/vfs"
)

// votesOfFormat1 puts votes into the database, where format 1 stores them.
func votesOfFormat1(votes ...*protocol.Voted) change {
	return func(t *testing.T, w *world) {
		db, err := w.dbs.Open(testDB, false)
		must(t, err)
		must(t, db.Update(func(tx kv.Tx) error {
			st, _, err := w.store.files.readState(tx)
			must(t, err)
			st.Votes, st.VotesSum = 0, 0
			for _, v := range votes {
				key, value := format.NumberKey(uint64(v.Vote.Instance)), v.AppendTo(nil)
				must(t, put(tx, format.BucketVotes, key, value))
				st.addVote(key, value)
			}
			return put(tx, format.BucketMeta, []byte(format.KeyState), st.encode())
		}))
		must(t, db.Close())
	}
}

// inFormat1 returns a world whose database has votes that are not in the log: more than fit a segment.
func inFormat1(t *testing.T, seed uint64) *world {
	w := newWorld(seed)
	old(t, w)
	var late []*protocol.Voted
	for i := range protocol.Instance(40) {
		late = append(late, vote(6, 100+i))
		w.reference.acked = append(w.reference.acked, late[i])
	}
	votesOfFormat1(late...)(t, w)
	return w
}

// migrate opens the store and writes checkpoints, which have no votes in the database.
func (w *world) migrate() error {
	r, err := w.open(false)
	if err == nil {
		err = w.matchReference(r)
	}
	for n := uint64(0); n < 2 && err == nil; n++ {
		if err = w.save(w.freeze(36), 60+n); err == nil {
			err = w.commit(vote(6, 80+protocol.Instance(n)))
		}
	}
	return err
}

func TestVotesOfFormat1AreKeptByTheLog(t *testing.T) {
	w := inFormat1(t, 1)
	for range 3 { // before any checkpoint
		r, err := w.open(false)
		must(t, err)
		must(t, w.matchReference(r))
		w.powerCut()
	}
	must(t, w.migrate())
	w.powerCut()
	mustComeBack(t, w, 0)
}

// At the small size, every seventh operation is interrupted.
func TestTheMigrationFromFormat1CanBeInterruptedAnywhere(t *testing.T) {
	faults := map[string]func(w *world, n int){
		"in the log": (*world).loseLogAt,
		"in the database": func(w *world, n int) {
			w.armFaults(vfs.Fault{}, kv.Fault{Kinds: kv.OpChange | kv.OpSync, N: n, Err: errBoom})
		},
	}
	for where, arm := range faults {
		for how, end := range map[string]func(*world){"power failure": (*world).powerCut, "kill": (*world).kill} {
			t.Run(how+" "+where, func(t *testing.T) {
				n := 1
				for ; ; n += size.Stride(7) {
					w := inFormat1(t, uint64(n))
					arm(w, n)
					if w.migrate() == nil {
						break
					}
					end(w)
					if err := w.migrate(); err != nil {
						t.Fatalf("operation %d: the next attempt: %v", n, err)
					}
					w.powerCut()
					mustComeBack(t, w, n)
				}
				if n < 15 {
					t.Errorf("the migration has only %d operations", n-1)
				}
			})
		}
	}
}
