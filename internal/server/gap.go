package server

import (
	"context"
	"fmt"
	"sync"
	"time"

	"paxos/internal/base/rtt"
	"paxos/internal/node"
	"paxos/protocol"
)

// The engine sends an append to the leader even if earlier numbers of its session are missing. It is applied
// whenever these arrive, so its client could only be told of an unknown outcome. The server therefore holds
// such a request back, and refuses it if the gap stays open. Order and exactly-once do not depend on this.

const (
	// gapTime is how long a request waits for predecessors that it may have overtaken.
	gapTime = time.Second
	// A request that waits looks for them with pauses that grow between these bounds.
	firstGapPause, longestGapPause = time.Millisecond, 16 * time.Millisecond
	// maxGapSessions limits the sessions that a gapFinder remembers. The list has fewer.
	maxGapSessions = 4096
)

// gapFinder knows which numbers this server has passed to its engine, so that a request in order need not ask the engine.
type gapFinder struct {
	mu     sync.Mutex
	passed map[protocol.SessionID]protocol.Seq // the highest number of each session
}

// pass reports whether count numbers from req.first on follow those that were passed, or
// the number applied, without a gap. If so, it records them.
func (g *gapFinder) pass(req appendRequest, count int, applied protocol.Seq) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	known := max(g.passed[req.session], applied)
	if req.first > known+1 {
		return false
	}
	if g.passed == nil || len(g.passed) >= maxGapSessions {
		g.passed = make(map[protocol.SessionID]protocol.Seq)
	}
	g.passed[req.session] = max(known, req.first+protocol.Seq(count)-1)
	return true
}

// forget drops what is known of a session, because a request has failed, and may have left a gap.
func (g *gapFinder) forget(session protocol.SessionID) {
	g.mu.Lock()
	defer g.mu.Unlock()
	delete(g.passed, session)
}

// awaitPredecessors returns when the earlier numbers of a request's session are applied, or
// in flight at this server. The request has count values. It returns node.ErrOutOfTurn for a gap.
func (s *Server) awaitPredecessors(ctx context.Context, req appendRequest, count int) error {
	if req.session == 0 || s.gaps.pass(req, count, 0) {
		return nil
	}
	wait := gapTime
	if deadline, ok := ctx.Deadline(); ok {
		wait = min(wait, time.Until(deadline)/2) // the barrier needs time, too
	}
	for tries, began := 0, time.Now(); ; tries++ {
		last := time.Since(began) >= wait
		if last { // another server may have acknowledged the predecessors
			if err := s.engine.Barrier(ctx); err != nil {
				return err
			}
		}
		applied, err := s.engine.LastApplied(ctx, req.session)
		switch {
		case err != nil || s.gaps.pass(req, count, applied):
			return err
		case last:
			return fmt.Errorf("%w: seq %d leaves a gap: the next seq of the session is %d", node.ErrOutOfTurn, req.first, applied+1)
		}
		time.Sleep(rtt.BackOff(firstGapPause, longestGapPause, tries))
	}
}
