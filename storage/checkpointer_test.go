package storage

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"paxos/learner"
	"paxos/list"
	"paxos/protocol"
	"paxos/storage/kv"
)

// replica is a store with a list, a Checkpointer, and a learner that keeps no decisions beyond its checkpoint.
type replica struct {
	*world
	*Checkpointer
	self    protocol.Sender
	learner *learner.Learner
	out     protocol.Output
}

func newReplica(t *testing.T, id protocol.NodeID) *replica {
	r := &replica{world: newWorld(uint64(id)), self: protocol.Sender{Peer: protocol.Peer{Role: protocol.RoleServer, ID: id}}}
	r.start(t)
	return r
}

func (r *replica) start(t *testing.T) Restored {
	t.Helper()
	o := r.options(true)
	o.Want = Identity{Cluster: 1, Role: r.self.Role, ID: r.self.ID}
	store, restored, err := Open(o)
	must(t, err)
	l, err := restored.List(list.Options{})
	must(t, err)
	r.Checkpointer = NewCheckpointer(store, l, protocol.NewStoreBindings(restored.Pins))
	other := protocol.Peer{Role: protocol.RoleServer, ID: 3 - r.self.ID}
	quorum, err := protocol.QuorumOf(2)
	must(t, err)
	r.learner = learner.New(learner.Config{Self: r.self, Quorum: quorum, Peers: []protocol.Peer{other}, CacheBytes: 1}, restored.Applied, nil)
	return restored
}

// entriesEach is the number of entries in the value of an instance.
const entriesEach = 300

// grow applies instances up to last. All replicas get the same values.
func (r *replica) grow(last protocol.Instance) {
	for i := r.list.Applied() + 1; i <= last; i++ {
		run := protocol.Run{Session: 1, First: protocol.Seq(r.list.Length() + 1), Count: entriesEach}
		random := rand.New(rand.NewPCG(uint64(i), 0)) // so that a chunk takes several pieces
		for range run.Count {
			run.Block = protocol.AppendPayload(run.Block, fmt.Append(nil, random.Uint64()))
		}
		r.list.Apply(i, protocol.Value{}.AppendOpen(protocol.Nonce{}).AppendRun(run), new(protocol.Effects))
	}
	r.learner.Advance(last)
}

func (r *replica) entries(t *testing.T) (all []byte) {
	t.Helper()
	view := r.list.View()
	must(t, view.Read(view.Front().Floor*protocol.ChunkEntries, r.Checkpointer.store, func(_ uint64, _ int, block []byte) error {
		all = append(all, block...)
		return nil
	}))
	return all
}

// transfer has a replica that is behind, and a peer with a checkpoint of instance 20.
type transfer struct {
	behind, peer *replica
	now          protocol.Time
	// deliver may change a message, and reports whether it arrives.
	deliver func(protocol.Message) bool
}

func newTransfer(t *testing.T) *transfer {
	x := &transfer{behind: newReplica(t, 1), peer: newReplica(t, 2), deliver: func(protocol.Message) bool { return true }}
	x.behind.grow(5) // a chunk that is closed, but not stored
	x.peer.grow(20)
	must(t, x.peer.Write())
	return x
}

// run takes turns for 10 s of simulated time, or until a checkpoint is installed.
func (x *transfer) run() (installed bool, err error) {
	pass := func(from, to *replica) {
		sends := from.out.Now
		from.out.Now = nil
		for _, s := range sends {
			if x.deliver(s.Msg) {
				to.learner.Step(x.now, from.self, s.Msg, &to.out)
				to.Step(x.now, from.self, s.Msg, &to.out)
			}
		}
	}
	b := x.behind
	for end := x.now.Add(10 * time.Second); x.now < end && !installed && err == nil; x.now = x.now.Add(5 * time.Millisecond) {
		b.learner.Step(x.now, x.peer.self, &protocol.Heartbeat{Decided: 20}, &b.out)
		b.learner.Tick(x.now, &b.out)
		pass(b, x.peer)
		pass(x.peer, b)
		installed, err = b.CatchUp(x.now, b.learner, &b.out)
	}
	return installed, errors.Join(err, x.peer.out.Fatal)
}

// complete runs the transfer, and checks that its result survives a power cut.
func (x *transfer) complete(t *testing.T) Restored {
	t.Helper()
	if installed, err := x.run(); !installed || err != nil {
		t.Fatalf("installed: %t, %v", installed, err)
	}
	want := x.peer.entries(t)
	inMemory := x.behind.entries(t)
	x.behind.powerCut()
	restored := x.behind.start(t)
	if !bytes.Equal(inMemory, want) || !bytes.Equal(x.behind.entries(t), want) || restored.Applied != x.peer.list.Applied() {
		t.Fatalf("the list at instance %d differs from the peer's", restored.Applied)
	}
	return restored
}

func TestAWrittenListLeavesMemoryAndSurvivesAPowerCut(t *testing.T) {
	r := newReplica(t, 1)
	r.pins.Learn(binding(2).Pin)
	r.grow(10)
	want := r.entries(t)
	must(t, r.Write())
	if first := r.list.View().InMemory(); first != 2*protocol.ChunkEntries {
		t.Errorf("the entries from %d on are in memory", first)
	}
	r.powerCut()
	if restored := r.start(t); !bytes.Equal(r.entries(t), want) || !slices.Contains(restored.Pins, binding(2).Pin) {
		t.Errorf("restored %s", show(restored))
	}
}

func TestACheckpointIsDueAfterDecisionsOrRepeatedVotes(t *testing.T) {
	r := newReplica(t, 1)
	for last := protocol.Instance(dueInstances); last <= 2*dueInstances; last += dueInstances {
		r.grow(last - 1)
		early := r.Due()
		if r.grow(last); early || !r.Due() {
			t.Fatalf("instance %d: due before it: %t, at it: %t", last, early, r.Due())
		}
		must(t, r.Write())
	}
	store, writes := r.Checkpointer.store, 0
	for round := range uint64(1000) { // elections, without a new decision
		_, err := store.CommitOutput(&protocol.Output{Records: []protocol.Record{vote(round+1, 2*dueInstances+1)}})
		if must(t, err); r.Due() {
			must(t, r.Write())
			writes++
		}
	}
	segments := store.Covered().Segment
	if kept := segments - store.DB.last.Covers.Segment; writes == 0 || uint64(writes) > segments/dueSegments || kept > dueSegments+1 {
		t.Errorf("%d checkpoints for %d segments, of which %d are kept", writes, segments, kept)
	}
}

func TestAListThatCouldNotBeWrittenStaysInMemory(t *testing.T) {
	r := newReplica(t, 1)
	r.grow(10)
	r.dbFaults.Arm(kv.Fault{Kinds: kv.OpCommit, N: 1, Err: errBoom})
	if err := r.Write(); !errors.Is(err, errBoom) || r.list.View().InMemory() != 0 {
		t.Errorf("the entries from %d on are in memory, %v", r.list.View().InMemory(), err)
	}
}

func TestACatchUpOverALossyNetworkKeepsTheOwnPromiseAndLaterVotes(t *testing.T) {
	for seed := range uint64(10) {
		x, random := newTransfer(t), rand.New(rand.NewPCG(seed, 0))
		for _, rec := range []protocol.Record{vote(7, 6), vote(5, 21)} { // the replay will begin between them
			_, err := x.behind.Checkpointer.store.CommitOutput(&protocol.Output{Records: []protocol.Record{rec}})
			must(t, err)
		}
		x.deliver = func(protocol.Message) bool { return random.IntN(4) > 0 }
		if r := x.complete(t); r.Promised != ballot(7) || len(r.Votes) != 1 || r.Votes[0].Instance != 21 {
			t.Errorf("seed %d: restored %s", seed, show(r))
		}
	}
}

func isChunk(m protocol.Message) bool {
	p, ok := m.(*protocol.Piece)
	return ok && p.Kind == protocol.BlobChunk
}

func TestAFailedTransferIsRepeated(t *testing.T) {
	x := newTransfer(t)
	x.deliver = func(m protocol.Message) bool { return !isChunk(m) || x.now.Sub(0) > 5*time.Second }
	x.complete(t)
}

func TestACatchUpSkipsTrimmedChunks(t *testing.T) {
	x := newTransfer(t)
	x.peer.list.Apply(21, protocol.Value{}.AppendRetain(&protocol.Retain{Before: 3 * protocol.ChunkEntries}), new(protocol.Effects))
	must(t, x.peer.Write())
	x.complete(t)
	if floor := x.behind.Checkpointer.store.DB.Images().Kept; floor == 0 {
		t.Error("no chunk was trimmed")
	}
}

func TestAFailedWriteInstallsNothing(t *testing.T) {
	for n := 1; ; n++ {
		x := newTransfer(t)
		x.behind.dbFaults.Arm(kv.Fault{Kinds: kv.OpCommit, N: n, Err: errBoom})
		installed, err := x.run()
		if installed && err == nil && n > 2 {
			return
		}
		if installed || !errors.Is(err, errBoom) || x.behind.list.Applied() != 5 {
			t.Fatalf("transaction %d has failed: installed %t, list at %d, %v", n, installed, x.behind.list.Applied(), err)
		}
		x.behind.powerCut()
		x.behind.start(t)
		x.complete(t)
	}
}

func TestACheckpointThatTheListHasOvertakenIsDropped(t *testing.T) {
	x := newTransfer(t)
	x.deliver = func(m protocol.Message) bool {
		if isChunk(m) {
			x.behind.grow(25)
		}
		return true
	}
	if installed, err := x.run(); installed || err != nil || x.behind.list.Applied() != 25 || x.behind.fetching {
		t.Errorf("installed %t, list at %d, %v", installed, x.behind.list.Applied(), err)
	}
}

func TestAnInstallWaitsForDeliveredDecisions(t *testing.T) {
	x := newTransfer(t)
	x.behind.out.Decided = []protocol.Decision{{Instance: 6}}
	if installed, err := x.run(); installed || err != nil {
		t.Fatalf("installed %t, %v", installed, err)
	}
	x.behind.out.Decided = nil
	x.complete(t)
}

func TestAPeersInvalidPartIsNotStored(t *testing.T) {
	for name, spoil := range map[string]func(*Store) error{
		"head": func(s *Store) error {
			return s.DB.Checkpoint(Checkpoint{Covers: s.Covered(), Applied: 20, Head: []byte("raw"), ChunkCount: 5})
		},
		"chunk": func(s *Store) error { return s.DB.ReplaceChunk(Chunk{Number: 3, Data: []byte("raw")}) },
	} {
		x := newTransfer(t)
		must(t, spoil(x.peer.Checkpointer.store))
		for attempt := range 2 { // the caller may go on after the error
			installed, err := x.run()
			if stored, _ := x.behind.Checkpointer.store.Chunk(3); installed || stored != nil || !errors.Is(err, list.ErrCorrupt) {
				t.Errorf("%s, attempt %d: installed %t, stored %q, %v", name, attempt, installed, stored, err)
			}
		}
	}
}

func TestOnlyTheTargetOfAFetchAnswers(t *testing.T) {
	x := newTransfer(t)
	x.peer.Step(0, x.behind.self, &protocol.Fetch{Target: x.behind.self.Peer, Kind: protocol.BlobHead, Length: 1}, &x.peer.out)
	if len(x.peer.out.Now) > 0 {
		t.Errorf("answered with %v", x.peer.out.Now)
	}
}

func TestAPeerThatCannotReadItsCheckpointStops(t *testing.T) {
	x := newTransfer(t)
	x.peer.dbFaults.Arm(kv.Fault{Kinds: kv.OpView, N: 1, Err: errBoom})
	if installed, err := x.run(); installed || !errors.Is(err, errBoom) {
		t.Errorf("installed %t, %v", installed, err)
	}
}
