package node

import (
	"errors"
	"fmt"
	"slices"
	"testing"

	"paxos/protocol"
)

func voters(s *Server) (ids []protocol.NodeID) {
	for _, m := range s.Status().Members {
		if m.Voter {
			ids = append(ids, m.ID)
		}
	}
	return ids
}

// appendSome appends n values through a server.
func appendSome(t *testing.T, s *Server, n int) {
	t.Helper()
	for i := range n {
		appendTo(t, s, fmt.Sprint(i))
	}
}

func TestAServerJoinsAsALearnerAndGetsItsVoteWhenItIsCaughtUp(t *testing.T) {
	c := newTestCluster(t, 3)
	c.tune = func(o *Options) { o.CheckpointBytes = 8 << 10 }
	servers := c.startServers()
	appendSome(t, servers[0], 500) // the log was trimmed, so a new server needs a checkpoint
	must(t, servers[1].AddMember(longContext(t), "four"))
	if err := servers[2].AddMember(longContext(t), "four"); err != nil {
		t.Fatal(err, "the second time")
	}
	if got := voters(servers[1]); !slices.Equal(got, []protocol.NodeID{1, 2, 3}) {
		t.Fatalf("voters are %v before the new server runs", got)
	}
	four := c.startServer(4)
	until(t, "the new server votes", func() bool { return slices.Equal(voters(servers[0]), []protocol.NodeID{1, 2, 3, 4}) })
	until(t, "the change is settled", func() bool { return !servers[0].Status().Changing })
	must(t, servers[0].Stop())
	// Server 1 is down, so the other three are a majority only if the new one votes.
	appendTo(t, four, "after")
	if got := entriesOf(t, four); len(got) != 501 {
		t.Errorf("the new server has %d entries", len(got))
	}
}

func TestALostServerIsReplacedPermanently(t *testing.T) {
	c := newTestCluster(t, 3)
	servers := c.startServers()
	appendSome(t, servers[0], 10)
	must(t, servers[2].Stop()) // lost, with its disk
	must(t, servers[0].AddMember(longContext(t), "four"))
	four := c.startServer(4)
	must(t, servers[0].ReplaceMember(longContext(t), 3, "four"))
	until(t, "all know the voters", func() bool { return slices.Equal(voters(servers[1]), []protocol.NodeID{1, 2, 4}) })
	must(t, servers[1].Stop())
	appendSome(t, servers[0], 10) // a majority of the new members, not of the old ones
	must(t, four.Barrier(longContext(t)))
}

func TestARemovedServerTakesNoPart(t *testing.T) {
	c := newTestCluster(t, 3)
	servers := c.startServers()
	appendSome(t, servers[0], 10)
	leader := leaderOf(t, servers[0])
	gone := servers[leader-1]
	rest := slices.DeleteFunc(slices.Clone(servers), func(s *Server) bool { return s == gone })
	must(t, rest[0].RemoveMember(longContext(t), leader)) // the leader itself
	appendSome(t, rest[1], 10)
	until(t, "the removed server knows", func() bool { return gone.Status().Removed })
	if _, err := gone.Append(longContext(t), payloads("x")); !errors.Is(err, ErrRemoved) {
		t.Errorf("append on the removed server: %v", err)
	}
	if gone.Status().Leads {
		t.Error("the removed server leads")
	}
	if err := rest[0].RemoveMember(longContext(t), leader); err != nil {
		t.Errorf("removed again: %v", err)
	}
	for _, id := range []protocol.NodeID{0, 77} {
		if err := rest[0].RemoveMember(longContext(t), id); !errors.Is(err, ErrConflict) {
			t.Errorf("remove server %d: %v", id, err)
		}
	}
}

func TestAServerLearnsThatItWasRemoved(t *testing.T) {
	c := newTestCluster(t, 3)
	servers := c.startServers()
	appendSome(t, servers[0], 1)
	servers[1].Dismiss()
	until(t, "it refuses", func() bool {
		_, err := servers[1].Append(longContext(t), payloads("x"))
		return errors.Is(err, ErrRemoved)
	})
	if !servers[1].Status().Removed || !errors.Is(servers[1].Barrier(longContext(t)), ErrRemoved) {
		t.Error("the server does not report its removal")
	}
	appendSome(t, servers[0], 1)
}

func TestTheLastVoterCannotBeRemoved(t *testing.T) {
	c := newTestCluster(t, 1)
	s := c.startServer(1)
	if err := s.RemoveMember(longContext(t), 1); !errors.Is(err, ErrConflict) {
		t.Errorf("%v", err)
	}
}

// Restarted servers use the members in their list, not those in their options.
func TestMembersSurviveARestart(t *testing.T) {
	inSimulatedTime(t, 3, func(t *testing.T, c *testCluster) {
		servers := c.startServers()
		appendSome(t, servers[0], 5)
		must(t, servers[0].RemoveMember(longContext(t), 3))
		for _, s := range servers {
			must(t, s.Stop())
		}
		one, two := c.startServer(1), c.startServer(2)
		appendSome(t, one, 5)
		for _, s := range []*Server{one, two} {
			until(t, "the voters are 1 and 2", func() bool { return slices.Equal(voters(s), []protocol.NodeID{1, 2}) })
		}
		must(t, two.Stop())
		if err := one.AddMember(shortContext(t), "x"); err == nil {
			t.Error("one of two servers changed the members")
		}
	})
}

// A lost acceptor of the multicast roles is replaced permanently, with the same operations.
func TestALostAcceptorIsReplacedPermanently(t *testing.T) {
	c := newTestCluster(t, 3)
	var acceptors []*role
	for id := protocol.NodeID(1); id <= 3; id++ {
		acceptors = append(acceptors, c.start(protocol.RoleAcceptor, id))
	}
	learner := c.start(protocol.RoleLearner, 1)
	c.start(protocol.RoleProposer, 1)
	c.submit(1, []string{"a", "b"})
	acceptors[0].stop() // with its disk

	o := c.options(protocol.RoleLearner, 99)
	o.Transport = c.net.Join(protocol.RoleLearner.Joins()...)
	observer, err := StartObserver(o)
	must(t, err)
	defer observer.Stop()
	if err := observer.AddAcceptor(longContext(t), 1); err != nil {
		t.Errorf("added again: %v", err) // it is still a member
	}
	must(t, observer.AddAcceptor(longContext(t), 4))
	c.start(protocol.RoleAcceptor, 4)
	votes := func(want ...protocol.NodeID) func() bool {
		return func() bool {
			members, changing, err := observer.Acceptors(longContext(t))
			must(t, err)
			var ids []protocol.NodeID
			for _, m := range members {
				if m.Voter {
					ids = append(ids, m.ID)
				}
			}
			return !changing && slices.Equal(ids, want)
		}
	}
	until(t, "the new acceptor votes", votes(1, 2, 3, 4))
	must(t, observer.RemoveAcceptor(longContext(t), 1))
	until(t, "the lost acceptor is removed", votes(2, 3, 4))
	if err := observer.AddAcceptor(longContext(t), 1); !errors.Is(err, ErrConflict) {
		t.Errorf("reused the ID of a removed acceptor: %v", err)
	}
	acceptors[1].stop()
	c.submit(2, []string{"c"}) // 3 and 4 are a majority only of the new members
	learner.output.wait(t, 3)
}
