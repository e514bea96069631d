// These tests run in one goroutine: see manualCluster.

//go:build !race

package node

import (
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"paxos/internal/folder/datadir"
	"paxos/internal/lab/testutil/ensure"
	"paxos/protocol"
	"paxos/storage"
)

// snapshot copies a host's disk, and returns a function that puts the copy in its place.
func (h *manualHost) snapshot() (revert func()) {
	fs, db := h.fs.Crash(), h.db.Crash()
	return func() { h.fs, h.db = fs, db }
}

// killNine ends the process, and leaves what it has written.
func (h *manualHost) killNine() {
	h.process.Abandon()
	h.process = nil
	h.fs.Kill()
	h.db.Kill()
}

// startAfresh starts a process that has received nothing while it was down.
func (h *manualHost) startAfresh() {
	h.wire.in = nil
	h.start()
}

// expectEnd runs the cluster until the host's process ends with an error.
func (h *manualHost) expectEnd(want error) {
	w, process := h.w, h.process
	w.t.Helper()
	w.ended = func(x *manualHost, err error) {
		if x != h {
			w.t.Fatalf("%v: %v", x.peer, err)
		}
	}
	w.until("the process ends", func() bool { return h.process == nil })
	w.ended = nil
	if err := process.Stop(); !errors.Is(err, want) {
		w.t.Fatalf("%v ended with %v, want %v", h.peer, err, want)
	}
}

// Voter 3 has seen voter 2 after its snapshot, but has missed a value that only 1 and 2 have voted for.
func TestAnOlderCopyOfAStoreIsInNoQuorumOfAPeerThatKnowsBetter(t *testing.T) {
	for _, role := range []protocol.Role{protocol.RoleServer, protocol.RoleAcceptor} {
		for seed := range uint64(10) {
			t.Run(fmt.Sprint(role, seed), func(t *testing.T) {
				w := newManualCluster(t, seed, 3)
				w.quiet = true
				first, copied, third := w.host(role, 1).start(), w.host(role, 2).start(), w.host(role, 3).start()
				if role == protocol.RoleAcceptor {
					w.host(protocol.RoleProposer, 1).start()
				}
				add := func(value string) {
					if role == protocol.RoleServer {
						first.process.Append(payloads(value))
					} else {
						w.client(protocol.NodeID(len(w.clients)+1), []string{value})
					}
					w.pass(4 * time.Second)
				}
				add("before")
				revert := copied.snapshot()
				add("after")
				third.killNine()
				add("paid")
				first.killNine()
				copied.killNine()
				w.under = nil

				revert()
				w.loss = 0.3
				copied.tune = func(_ *Options, e *Env) {
					e.Watch.Sent = func(s protocol.Send) {
						typ := s.Msg.Type()
						if typ == protocol.TypeAccept || typ == protocol.TypeAccepted || typ == protocol.TypeHeartbeatAck || typ == protocol.TypePromise && s.Only != copied.peer {
							t.Errorf("the copy sends %s", typ)
						}
					}
				}
				copied.startAfresh()
				third.startAfresh()
				copied.expectEnd(storage.ErrOutdated)
				if err := copied.open(); !errors.Is(err, storage.ErrOutdated) || !errors.Is(err, storage.ErrCorrupt) {
					t.Fatalf("the next start: %v", err)
				}
				copied.process = nil

				w.loss = 0
				first.startAfresh()
				add("last")
				if got, want := third.entries(), []string{"before", "after", "paid", "last"}; !slices.Equal(got, want) {
					t.Errorf("the list is %q, want %q", got, want)
				}
			})
		}
	}
}

func TestAnIdleLeaderNoticesThatItsFilesAreDeleted(t *testing.T) {
	w := newManualCluster(t, 1, 3)
	leader, _ := w.led(3)
	w.pass(3 * time.Second)
	ensure.NoError(t, leader.fs.Remove(filepath.Join("store", datadir.Identity)))
	began := w.now
	leader.expectEnd(storage.ErrCorrupt)
	if took := w.now.Sub(began); took > 2*time.Second {
		t.Errorf("it took %v of simulated time", took)
	}
}

// The candidate has seen nothing of the copy, and the voter that has cannot reach the copy.
func TestACandidatePassesOnTheSightingsOfItsVoters(t *testing.T) {
	w := newManualCluster(t, 1, 3)
	w.quiet = true
	w.ordered = true
	const role = protocol.RoleAcceptor
	first, copied, third := w.host(role, 1).start(), w.host(role, 2).start(), w.host(role, 3).start()
	leader := w.host(protocol.RoleProposer, 1).start()
	w.pass(3 * time.Second)
	revert := copied.snapshot()
	w.client(1, []string{"after"})
	w.pass(3 * time.Second)
	for _, h := range []*manualHost{leader, first, copied} {
		h.killNine()
	}
	revert()
	third.wire.deaf = copied.wire
	copied.startAfresh()
	candidate := w.host(protocol.RoleProposer, 2).start()
	copied.expectEnd(storage.ErrOutdated)
	w.pass(time.Second)
	if n := candidate.process.loop.machine.Proposer.Stats().Leaderships; n != 0 {
		t.Errorf("the candidate was elected %d times", n)
	}
}
