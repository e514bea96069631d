package sim

import (
	"errors"
	"testing"
	"time"

	"paxos/protocol"
)

func TestReplayIsTheSameRun(t *testing.T) {
	for _, shape := range []string{ShapeRoles, ShapeServers, ShapeImages} {
		o := Options{Seed: 23, Shape: shape, Steps: 3000} // has malformed messages, too
		s, err := Replay(o)
		must(t, err)
		applied := 0
		for !s.Ended() {
			for _, e := range s.Next() {
				if e.Kind == EventApplied {
					applied++
				}
			}
		}
		r := Run(o)
		if s.Err() != nil || s.w.digest.sum != r.Hash || applied != r.Counts["applied"] {
			t.Errorf("%s: hash %x with %d applied values, want %x with %d; error: %v", shape, s.w.digest.sum, applied, r.Hash, r.Counts["applied"], s.Err())
		}
		s.Close()
	}
}

func TestAReplayCanBeClosedAnytime(t *testing.T) {
	s, err := Replay(Options{Seed: 3, Shape: ShapeImages})
	must(t, err)
	for range 5000 {
		s.Next()
	}
	if err := s.Start(1); err == nil {
		t.Error("a run of the simulator can be changed")
	}
	s.Close()
}

// staged returns a stage on which the servers run and one of them leads.
func staged(t *testing.T, servers int) (s *Stage, leader protocol.NodeID) {
	t.Helper()
	s = NewStage(1, servers)
	for id := range servers {
		must(t, s.Start(protocol.NodeID(id+1)))
	}
	for leader == 0 {
		for _, e := range s.Next() {
			if e.Kind == EventLeads {
				leader = e.Server
			}
		}
	}
	return s, leader
}

// until runs a stage to the next event of a kind at a server.
func until(t *testing.T, s *Stage, kind StageEventKind, id protocol.NodeID) StageEvent {
	t.Helper()
	for begun := s.Now(); s.Now() < begun+callTimeout; {
		for _, e := range s.Next() {
			if e.Kind == kind && e.Server == id {
				return e
			}
		}
	}
	t.Fatalf("no event %q at server %d", kind, id)
	return StageEvent{}
}

// A record that waits for the disk survives the end of its process, but not a power failure.
func TestWrittenVotesSurviveAKillAndNotAPowerFailure(t *testing.T) {
	for _, c := range []struct {
		end   func(*Stage, protocol.NodeID) error
		votes int
	}{{(*Stage).Kill, 1}, {(*Stage).CutPower, 0}} {
		s, leader := staged(t, 3)
		if _, err := s.Submit(leader, []byte("a")); err != nil {
			t.Fatal(err)
		}
		follower := leader%3 + 1
		until(t, s, EventQueued, follower)
		must(t, c.end(s, follower))
		s.Take()
		must(t, s.Start(follower))
		events := s.Take()
		if len(events) != 1 || events[0].Kind != EventStarted || len(events[0].Restored.Votes) != c.votes {
			t.Errorf("the start gives %+v, want %d votes", events, c.votes)
		}
	}
}

func TestAPausedServerContinuesWhereItWas(t *testing.T) {
	s, leader := staged(t, 3)
	if _, err := s.Submit(leader, []byte("a")); err != nil {
		t.Fatal(err)
	}
	until(t, s, EventQueued, leader)
	must(t, s.Pause(leader))
	for begun := s.Now(); s.Now() < begun+callTimeout; {
		for _, e := range s.Next() {
			if e.Server == leader && e.Kind == EventDurable {
				t.Fatal("a paused server writes to its disk")
			}
		}
	}
	must(t, s.Resume(leader))
	until(t, s, EventDurable, leader)
	until(t, s, EventApplied, leader)
}

func TestAReplayEndsWithTheFailedCheck(t *testing.T) {
	s, err := Replay(Options{Seed: 3, Shape: ShapeServers})
	must(t, err)
	s.w.later(time.Second, func() { s.w.fail(checkAgreement, "planted") })
	for !s.Ended() {
		s.Next()
	}
	if f := new(Failure); !errors.As(s.Err(), &f) || f.Message != "planted" {
		t.Errorf("the run ended with %v", s.Err())
	}
}
