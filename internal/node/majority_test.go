// These tests run in one goroutine: see manualCluster.

//go:build !race

package node

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"
)

// remove removes h through the server at, and returns the error.
func (w *manualCluster) remove(at, h *manualHost) error {
	c := at.process.RemoveMember(h.peer.ID)
	w.until("the removal is answered", c.Done)
	return c.Err()
}

func TestARemovalThatWouldLeaveNoMajorityIsRefused(t *testing.T) {
	// Each case returns the server that is asked, a healthy one, and one that has just died.
	for name, prepare := range map[string]func(*manualCluster) (at, healthy, dead *manualHost){
		"at the leader": func(w *manualCluster) (_, _, _ *manualHost) {
			leader, others := w.led(3)
			return leader, others[0], others[1]
		},
		"at the server to be removed": func(w *manualCluster) (_, _, _ *manualHost) {
			_, others := w.led(3)
			return others[0], others[0], others[1]
		},
		"under a new leader": func(w *manualCluster) (_, _, _ *manualHost) {
			leader, others := w.led(3)
			return others[0], others[1], leader
		},
		"with an empty list": func(w *manualCluster) (_, _, _ *manualHost) {
			all := w.servers(3)
			w.pass(3 * time.Second)
			return all[0], all[1], all[2]
		},
	} {
		t.Run(name, func(t *testing.T) {
			w := newManualCluster(t, 1, 3)
			at, healthy, dead := prepare(w)
			dead.crash()
			err := w.remove(at, healthy)
			missing := fmt.Sprintf(": member %d (server%[1]d:1);", dead.peer.ID)
			if !errors.Is(err, ErrConflict) || errors.Is(err, ErrUnknown) || !strings.Contains(err.Error(), missing) {
				t.Fatalf("error %v; want a conflict with %q", err, missing)
			}
			w.loss = 0.1
			if err := w.remove(at, dead); err != nil {
				t.Fatalf("remove the dead server: %v", err)
			}
			w.appendAll([]string{"after"})
		})
	}
}

func TestARemovalCountsAServerThatReturnsInTime(t *testing.T) {
	w := newManualCluster(t, 1, 3)
	leader, others := w.led(3)
	others[1].crash()
	w.appendAll(numbered("missed", 100))
	c := leader.process.RemoveMember(others[0].peer.ID)
	w.pass(time.Second / 2)
	if epoch := leader.process.Members().Epoch; epoch != 0 {
		t.Fatalf("epoch %d while the server is down", epoch)
	}
	others[1].start()
	w.until("the removal is answered", c.Done)
	if c.Err() != nil {
		t.Error(c.Err())
	}
}

// An added server gets its vote only when it asks for it, so it cannot be missing from a majority.
func TestAddingAServerThatNeverStartsDoesNotStopAClusterOfOne(t *testing.T) {
	w := newManualCluster(t, 1, 1)
	only := w.servers(1)[0].process
	for _, change := range []func() *Call{
		func() *Call { return only.AddMember("absent:1") },
		func() *Call { return only.RemoveMember(2) },
	} {
		c := change()
		w.until("the change is answered", c.Done)
		if c.Err() != nil {
			t.Fatal(c.Err())
		}
		w.appendAll(numbered("v", 300)) // beyond the instance from which a change governs
	}
}
