package discovery

import (
	"context"
	"math/rand/v2"
	"net/http"
	"sync"
	"sync/atomic"
	"time"
)

// A Snapshot that holds up commands should run on one node at a time. A node raises its flag, asks
// the others for theirs, and goes ahead if none is raised. Of two nodes that ask at once, at least one
// sees the other's flag. Only latency depends on this, so a node that does not answer counts as free.

const (
	// turnHeader turns a request for the members into one for the flag.
	turnHeader = "Paxos-Turn"
	// turnAnswer limits the wait for the answers, which holds up commands, too.
	turnAnswer = 500 * time.Millisecond
	// turnPause is the shortest pause after a refusal, and half of the longest.
	turnPause = 25 * time.Millisecond
	// turnPatience is how long a node defers to others, whose Snapshot may hang. Its disk fills meanwhile.
	turnPatience = time.Minute
)

// turn is the state of a node's turns. The times belong to the goroutine that takes them.
type turn struct {
	raised    atomic.Bool
	wanted    atomic.Bool // another node has found the flag raised
	askAt     time.Time   // the others are not asked earlier
	refusedAt time.Time   // the first refusal since the last turn; zero: none
}

// TakeTurn reports whether this node may write a snapshot that holds up its commands. If so, it must call EndTurn.
func (t *Tracker) TakeTurn(ctx context.Context) bool {
	now := time.Now()
	if now.Before(t.turn.askAt) {
		return false
	}
	t.turn.raised.Store(true)
	overdue := !t.turn.refusedAt.IsZero() && now.Sub(t.turn.refusedAt) > turnPatience
	if !overdue && t.otherHasTurn(ctx) {
		t.turn.raised.Store(false)
		t.turn.askAt = time.Now().Add(turnPause + rand.N(turnPause)) // both may have seen the other's flag
		if t.turn.refusedAt.IsZero() {
			t.turn.refusedAt = now
		}
		return false
	}
	t.turn.refusedAt = time.Time{}
	return true
}

// EndTurn ends this node's turn.
func (t *Tracker) EndTurn() {
	t.turn.raised.Store(false)
	// After a long snapshot the next one may be due at once, but nodes that wait come first.
	if t.turn.wanted.Swap(false) {
		t.turn.askAt = time.Now().Add(4 * turnPause)
	}
}

// otherHasTurn reports whether a connected node has raised its flag.
func (t *Tracker) otherHasTurn(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, turnAnswer)
	defer cancel()
	var raised atomic.Bool
	var requests sync.WaitGroup
	for _, p := range t.transport.Peers() {
		if !p.Connected {
			continue
		}
		requests.Go(func() {
			response, err := t.finder.request(ctx, p.Address, turnHeader, "1")
			if err != nil {
				return
			}
			defer response.Body.Close()
			if response.StatusCode == http.StatusConflict {
				raised.Store(true)
				cancel()
			}
		})
	}
	requests.Wait()
	return raised.Load()
}

// serveTurn answers a request for this node's flag.
func (t *Tracker) serveTurn(w http.ResponseWriter) {
	if t.turn.raised.Load() {
		t.turn.wanted.Store(true)
		w.WriteHeader(http.StatusConflict)
	} else {
		w.WriteHeader(http.StatusNoContent)
	}
}
