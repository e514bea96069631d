package server

import (
	"cmp"
	"fmt"
	"time"

	"paxos/internal/node"
)

// A server that cannot serve must not let its clients wait, because another one probably can.

// sinceCaughtUp returns how long ago this server was last caught up, or started if it never was.
func (s *Server) sinceCaughtUp() time.Duration {
	if stale := s.engine.Stale(); stale >= 0 {
		return stale
	}
	return time.Since(s.started)
}

// cutOff returns an error if this server has been out of date for Limits.MaxStale and has no
// leader, or does not run. A server that only lags behind its leader still completes requests.
func (s *Server) cutOff() error {
	if s.sinceCaughtUp() <= s.limits.MaxStale {
		return nil
	}
	if f, _ := s.engine.Figures(); f.Leader != 0 && f.Unanswered == 0 && !f.Removed {
		return nil
	}
	return s.outOfDate()
}

// outOfDate returns an error if this server may have missed values for longer than its links explain.
func (s *Server) outOfDate() error {
	since := s.sinceCaughtUp()
	if since <= s.limits.MaxStale {
		return nil
	}
	f, _ := s.engine.Figures()
	if f.Removed {
		return node.ErrRemoved
	}
	if _, allowed := f.Judge(s.limits.MaxStale); since <= allowed {
		return nil
	}
	return unavailable("%s", cmp.Or(s.noMajority(), fmt.Sprintf("this server has not been up to date for %s; try another one", since.Round(time.Second))))
}
