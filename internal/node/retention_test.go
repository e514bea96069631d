// These tests run in one goroutine: see manualCluster.

//go:build !race

package node

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"paxos/list"
	"paxos/protocol"
	"paxos/storage"
)

func (w *manualCluster) await(c *Call) error {
	w.t.Helper()
	w.until("a request is answered", c.Done)
	return c.Err()
}

// retained returns the values of a host from its first one on.
func (h *manualHost) retained() (all []string) {
	view := h.process.View()
	must(h.w.t, view.ReadValues(view.Front().First, h.process, func(_ uint64, e list.Entry) error {
		all = append(all, string(e.Payload))
		return nil
	}))
	return all
}

func TestATrimFreesTheChunksAndReachesAServerThatWasDown(t *testing.T) {
	w, values := withChunks(t, 3)
	h, behind := w.hosts[0], w.hosts[2]
	if err := w.await(h.process.TrimList(uint64(len(values)) + 1)); !errors.Is(err, ErrBeyondEnd) {
		t.Errorf("beyond the end: %v", err)
	}
	must(t, w.await(h.process.TrimList(5)))
	behind.crash()
	more := numbered("more", 2*protocol.ChunkEntries)
	for part := range slices.Chunk(more, 64) {
		must(t, w.await(h.process.Append(payloads(part...))))
	}
	const first = 4*protocol.ChunkEntries + 7
	must(t, w.await(h.process.TrimList(first)))
	behind.start()
	for _, h := range w.hosts {
		w.until("the chunks are dropped", func() bool { return h.process.Images().Kept == 4 })
		h.crash()
		must(t, w.await(h.start().process.Read()))
		if data, err := h.process.Chunk(3); data != nil || err != nil || !slices.Equal(h.retained(), slices.Concat(values, more)[first:]) {
			t.Errorf("%v: chunk 3 has %d bytes, %v; %d values are retained", h.peer, len(data), err, len(h.retained()))
		}
	}
}

func TestALimitOfBytesIsExactAlsoForOldValues(t *testing.T) {
	w, values := withChunks(t, 3)
	const kept = protocol.ChunkEntries + 100
	limit := uint64(len(strings.Join(values[len(values)-kept:], "")) + kept) // with a byte for each length
	must(t, w.await(w.hosts[0].process.SetRetention(protocol.Retention{MaxBytes: limit})))
	w.pass(3 * time.Second)
	for _, h := range w.hosts {
		if n := len(h.retained()); n != kept {
			t.Errorf("%v retains %d values, want %d", h.peer, n, kept)
		}
	}
}

func TestValuesExpireOnAnIdleClusterWhateverAClockDoes(t *testing.T) {
	w := newManualCluster(t, 1, 3)
	leader, others := w.led(3)
	must(t, w.await(leader.process.SetRetention(protocol.Retention{MaxAgeSeconds: 20})))
	w.pass(5 * time.Second)
	w.now = w.now.Add(365 * 24 * time.Hour)
	w.pass(5 * time.Second)
	leader.crash()
	w.pass(5 * time.Second)
	if n := len(others[0].retained()); n != 30 {
		t.Fatalf("%d values are left after 15 s and a jump", n)
	}
	w.pass(10 * time.Second)
	if n := len(others[0].retained()); n != 0 {
		t.Errorf("%d values are left after 25 s", n)
	}
}

func TestAValueDoesNotAgeBeforeItIsDecided(t *testing.T) {
	w := newManualCluster(t, 1, 3)
	leader, _ := w.led(3)
	must(t, w.await(leader.process.SetRetention(protocol.Retention{MaxAgeSeconds: 1})))
	usual := w.sync
	w.sync = 900 * time.Millisecond
	late := leader.process.Append(payloads("late"))
	w.pass(50 * time.Millisecond)
	w.sync = usual
	must(t, w.await(late))
	w.pass(600 * time.Millisecond)
	if len(leader.retained()) == 0 {
		t.Error("the value has expired 0.6 s after it was acknowledged")
	}
}

func TestAProcessStopsAtACommandThatItDoesNotKnow(t *testing.T) {
	w := newManualCluster(t, 1, 1)
	h := w.host(protocol.RoleLearner, 1).start()
	later := &protocol.Decided{Applied: 2, Decisions: []protocol.Decision{{Instance: 1, Value: protocol.Value{99}}, {Instance: 2}}}
	h.process.loop.machine.Step(1, acceptorPeer(1), later)
	if err := h.process.Turn(); !errors.Is(err, protocol.ErrUnknownCommand) {
		t.Fatalf("turn: %v", err)
	}
	_ = h.process.Stop() // returns the same error
	if applied := h.start().process.Applied(); applied != 0 {
		t.Errorf("instance %s is in the checkpoint", applied)
	}
}

// trimmedRoles returns a cluster whose list has lost a chunk and a half, and the learner that has printed its first ten values.
func trimmedRoles(t *testing.T) (w *manualCluster, early *manualHost, values []string, first int) {
	w = newManualCluster(t, 1, 1)
	w.quiet = true
	acceptor, proposer := w.host(protocol.RoleAcceptor, 1).start(), w.host(protocol.RoleProposer, 1).start()
	early, values, first = w.host(protocol.RoleLearner, 1).start(), numbered("v", 40*protocol.ChunkEntries), 39*protocol.ChunkEntries-5
	w.client(1, values[:10])
	w.until("the learner has ten values", func() bool { return early.process.List().Length() == 10 })
	must(t, early.process.Stop())
	early.process = nil
	w.client(2, values[10:])
	w.until("all values are decided", func() bool { return acceptor.process.List().Length() == uint64(len(values)) })
	proposer.process.loop.machine.ProposeRetain(proposer.process.loop.now(), &protocol.Retain{Before: uint64(first)})
	w.until("the chunks are dropped", func() bool { return acceptor.process.Images().Kept > 0 })
	return w, early, values, first
}

func TestALearnerLeavesNoSilentGap(t *testing.T) {
	w, early, values, first := trimmedRoles(t)
	run := func(h *manualHost, allowGap bool) (printed []string, err error) {
		h.tune = func(o *Options, _ *Env) {
			o.AllowGap = allowGap
			o.Entries = func(first uint64, _ int, block []byte) error {
				for _, payload := range list.Entries(first, block) {
					printed = append(printed, string(payload))
				}
				return nil
			}
		}
		w.ended = func(_ *manualHost, reason error) { err = reason }
		h.wire.in = nil // what was sent while it was away
		h.start()
		w.until("the output ends", func() bool { return err != nil || slices.Contains(printed, values[len(values)-1]) })
		return printed, err
	}
	if printed, err := run(w.host(protocol.RoleLearner, 2), false); err != nil || !slices.Equal(printed, values[first:]) {
		t.Errorf("a new learner printed %d values: %v", len(printed), err)
	}
	fs, db := early.fs.Crash(), early.db.Crash()
	if printed, err := run(early, false); !errors.Is(err, list.ErrTrimmed) || !slices.Equal(printed, values[:10]) {
		t.Errorf("a learner that was away printed %d values: %v", len(printed), err)
	}
	early.fs, early.db = fs, db
	if printed, err := run(early, true); err != nil || !slices.Equal(printed, slices.Concat(values[:10], values[first:])) {
		t.Errorf("with AllowGap it printed %d values: %v", len(printed), err)
	}
}

func TestAServerCatchesUpWhileThePolicyTrims(t *testing.T) {
	w, _ := withChunks(t, 3)
	h, behind := w.hosts[0], w.hosts[2]
	must(t, w.await(h.process.SetRetention(protocol.Retention{MaxEntries: 8 * protocol.ChunkEntries})))
	behind.crash()
	batch := payloads(numbered("v", 512)...)
	for range 40 {
		must(t, w.await(h.process.Append(batch)))
	}
	behind.start()
	for n := 0; behind.process.Images().Kept == 0; n++ {
		if n == 200 {
			t.Fatal("no checkpoint was installed")
		}
		for _, peer := range w.hosts[:2] { // answers take so long that chunks are trimmed in between
			if peer.process.Serving() && peer.serve < w.now.Add(time.Millisecond) {
				peer.serve = w.now.Add(5 * time.Millisecond)
			}
		}
		must(t, w.await(h.process.Append(batch)))
	}
	w.pass(5 * time.Second)
	for _, x := range w.hosts { // the holds have ended
		if data, _ := x.process.Chunk(x.process.Images().Kept - 1); data != nil || x.process.Images() != (storage.Images{Kept: h.process.List().Front().Floor}) {
			t.Errorf("%v: %+v, and %d bytes of the last trimmed chunk", x.peer, x.process.Images(), len(data))
		}
	}
}

func TestAMemberWithAStateMachineCatchesUpFromMembersWithout(t *testing.T) {
	w := newManualCluster(t, 1, 3)
	leader, others := w.led(3)
	must(t, w.await(leader.process.AppendAtomic(Atomic{}, payloads("a", "b"))))
	w.pass(time.Second)
	away := others[0]
	away.crash()
	for _, h := range []*manualHost{leader, others[1]} {
		h.process.loop.machine.Disconnected(w.now, away.peer.ID)
	}
	must(t, w.await(leader.process.Append(payloads("missed"))))
	w.pass(2 * time.Second)
	away.startWith(func(o *Options, _ *Env) { o.Images = true })
	w.until("it has caught up", func() bool { return away.process.Applied() == leader.process.Applied() })
}

func TestANewLearnerPrintsNoValueThatAPolicyHasTrimmed(t *testing.T) {
	w := newManualCluster(t, 1, 1)
	acceptor, proposer := w.host(protocol.RoleAcceptor, 1).start(), w.host(protocol.RoleProposer, 1).start()
	w.until("the proposer leads", proposer.process.Leads)
	proposer.process.loop.machine.ProposeRetain(proposer.process.loop.now(), &protocol.Retain{Epoch: 1, Policy: &protocol.Retention{MaxEntries: 3}})
	w.pass(time.Second)
	w.client(1, numbered("v", 20))
	w.until("all values are decided", func() bool { return acceptor.process.List().Length() == 20 })
	learner, printed := w.host(protocol.RoleLearner, 1), 0
	learner.tune = func(o *Options, _ *Env) {
		o.Entries = func(_ uint64, count int, _ []byte) error { printed += count; return nil }
	}
	learner.start()
	if w.pass(2 * time.Second); printed != 3 {
		t.Errorf("%d values were printed", printed)
	}
}

// aheadOfItsTrim returns a voter that has just dropped its chunks for a trim that it has not applied, and the values that it had.
func aheadOfItsTrim(t *testing.T) (*manualHost, []string) {
	w, values := withChunks(t, 3)
	h, behind := w.hosts[0], w.hosts[2]
	must(t, w.await(h.process.TrimList(1)))
	behind.crash()
	batch := payloads(numbered("v", 512)...)
	for range 60 {
		must(t, w.await(h.process.Append(batch)))
	}
	must(t, w.await(h.process.TrimList(10*protocol.ChunkEntries)))
	w.pass(2 * time.Second)
	behind.wire.in = nil
	behind.start()
	w.until("chunks are dropped", func() bool { return behind.process.Images().Kept > 0 })
	return behind, values
}

func TestAVoterDropsItsOldChunksBeforeItFetchesNewOnes(t *testing.T) {
	behind, values := aheadOfItsTrim(t)
	if length := behind.process.List().Length(); length != uint64(len(values)) || behind.process.Images().Kept != 3 {
		t.Errorf("%d entries, %+v", length, behind.process.Images())
	}
}

func TestARestartedVoterOffersNoCheckpointThatLacksChunks(t *testing.T) {
	behind, _ := aheadOfItsTrim(t)
	behind.crash()
	behind.startAfresh()
	m, peer := behind.process.loop.machine, behind.w.hosts[0]
	ask := &protocol.Ask{Target: behind.peer, Span: protocol.Span{First: 1, Last: 1}}
	m.Step(behind.w.now, protocol.Sender{Peer: peer.peer, Store: peer.process.Store()}, ask)
	var sent []protocol.MessageType
	for _, s := range m.Output().Now {
		sent = append(sent, s.Msg.Type())
	}
	if slices.Contains(sent, protocol.TypeTrimmed) || !slices.Contains(sent, protocol.TypeDecided) {
		t.Errorf("it sends %v, want Decided and no Trimmed", sent)
	}
}
