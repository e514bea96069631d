package learner_test

import (
	"fmt"
	"log"

	"paxos/learner"
	"paxos/protocol"
)

// A learner delivers a value when a majority of distinct acceptors has voted for it, and all earlier ones are delivered.
func Example() {
	quorum, err := protocol.QuorumOf(3)
	if err != nil {
		log.Fatal(err)
	}
	self := protocol.Sender{Peer: protocol.Peer{Role: protocol.RoleLearner, ID: 1}}
	l := learner.New(learner.Config{Self: self, Quorum: quorum}, 0, nil) // with Config.Peers, it asks for what was lost

	// The values come from the leader's Accepts, because an Accepted names only a ballot.
	leader := protocol.Sender{Peer: protocol.Peer{Role: protocol.RoleProposer, ID: 1}}
	ballot := protocol.Ballot{Round: 1, Proposer: 1}
	var out protocol.Output
	l.Step(0, leader, &protocol.Accept{Ballot: ballot, Instance: 1, Value: protocol.Value("apple")}, &out)
	l.Step(0, leader, &protocol.Accept{Ballot: ballot, Instance: 2, Value: protocol.Value("pear")}, &out)

	vote := func(id protocol.NodeID, i protocol.Instance) {
		fmt.Printf("acceptor %d votes in instance %d\n", id, i)
		from := protocol.Sender{Peer: protocol.Peer{Role: protocol.RoleAcceptor, ID: id}, Store: protocol.StoreID(id)}
		l.Step(0, from, &protocol.Accepted{Ballot: ballot, Spans: []protocol.Span{{First: i, Last: i}}}, &out)
		for _, d := range out.Decided {
			fmt.Printf("  instance %d is %q\n", d.Instance, d.Value)
		}
		out.Decided = nil
	}
	vote(1, 2)
	vote(2, 2) // instance 2 is chosen, but waits for instance 1
	vote(1, 1)
	vote(1, 1) // a repeated vote counts once (rule 4)
	vote(3, 1)

	// Output:
	// acceptor 1 votes in instance 2
	// acceptor 2 votes in instance 2
	// acceptor 1 votes in instance 1
	// acceptor 1 votes in instance 1
	// acceptor 3 votes in instance 1
	//   instance 1 is "apple"
	//   instance 2 is "pear"
}
