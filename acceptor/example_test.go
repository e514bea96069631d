package acceptor_test

import (
	"fmt"
	"log"

	"paxos/acceptor"
	"paxos/protocol"
)

// An acceptor votes for a value, and reports that vote to the next leader.
func Example() {
	self := protocol.Sender{Peer: protocol.Peer{Role: protocol.RoleAcceptor, ID: 1}, Store: 0xA1}
	a, err := acceptor.New(acceptor.Config{Self: self}, acceptor.Restored{}) // after a restart: storage.Restored.Acceptor
	if err != nil {
		log.Fatal(err)
	}

	step := func(from protocol.Ballot, m protocol.Message) {
		var out protocol.Output
		a.Step(0, protocol.Sender{Peer: protocol.Peer{Role: protocol.RoleProposer, ID: from.Proposer}}, m, &out)
		// A real process syncs the records before it releases the held messages: see storage.Store.CommitOutput.
		for _, rec := range out.Records {
			fmt.Printf("write %T\n", rec)
		}
		held := out.TakeHeld()
		for _, s := range append(out.Now, held.Release()...) {
			fmt.Printf("send  %T\n", s.Msg)
			if p, ok := s.Msg.(*protocol.Promise); ok && len(p.Votes) > 0 {
				fmt.Printf("      with the vote for %q in round %d\n", p.Votes[0].Value, p.Votes[0].Ballot.Round)
			}
		}
	}

	first := protocol.Ballot{Round: 1, Proposer: 1}
	step(first, &protocol.Prepare{Ballot: first, From: 1})
	// The acceptor votes only after a Heartbeat has shown that the leader knows its store (rule 10).
	step(first, &protocol.Heartbeat{Ballot: first, Pins: a.Pins()})
	step(first, &protocol.Accept{Ballot: first, Instance: 1, Value: protocol.Value("apple")})

	second := protocol.Ballot{Round: 2, Proposer: 2}
	step(second, &protocol.Prepare{Ballot: second, From: 1})
	step(first, &protocol.Accept{Ballot: first, Instance: 2, Value: protocol.Value("pear")}) // too late (rule 2)

	// Output:
	// write *protocol.Promised
	// send  *protocol.Promise
	// send  *protocol.HeartbeatAck
	// write *protocol.Voted
	// send  *protocol.Accepted
	// write *protocol.Promised
	// send  *protocol.Promise
	//       with the vote for "apple" in round 1
	// send  *protocol.Nack
}
