package proposer_test

import (
	"fmt"
	"log"
	"time"

	"paxos/list"
	"paxos/proposer"
	"paxos/protocol"
)

// A proposer wins an election, and proposes what its predecessor may have got chosen (rule 5).
func Example() {
	quorum, err := protocol.QuorumOf(3)
	if err != nil {
		log.Fatal(err)
	}
	self := protocol.Sender{Peer: protocol.Peer{Role: protocol.RoleProposer, ID: 1}}
	config := proposer.Config{Self: self, Quorum: quorum, Incarnation: 1} // a real incarnation is random
	// After a restart, the state is storage.Restored.Proposer. The list has the sessions of the clients.
	p := proposer.New(config, proposer.Restored{Round: 7}, list.New(list.Options{}))

	// The votes of two acceptors, from earlier ballots. Neither has one for instance 2.
	votes := map[protocol.NodeID][]protocol.Vote{
		1: {{Instance: 1, Ballot: protocol.Ballot{Round: 3, Proposer: 2}, Value: protocol.Value("apple")}},
		2: {
			{Instance: 1, Ballot: protocol.Ballot{Round: 5, Proposer: 2}, Value: protocol.Value("pear")},
			{Instance: 3, Ballot: protocol.Ballot{Round: 5, Proposer: 2}, Value: protocol.Value("plum")},
		},
	}
	var out protocol.Output
	answer := func(now protocol.Time, id protocol.NodeID, m protocol.Message) {
		p.Step(now, protocol.Sender{Peer: protocol.Peer{Role: protocol.RoleAcceptor, ID: id}, Store: protocol.StoreID(id)}, m, &out)
	}

	for now, proposed := protocol.Time(0), 0; proposed < 3 && now.Sub(0) < time.Second; now = now.Add(time.Millisecond) {
		p.Tick(now, &out)
		p.Flush(now, &out)
		// A real process syncs out.Records before it releases the held messages: see storage.Store.CommitOutput.
		held := out.TakeHeld()
		sends := append(out.Now, held.Release()...)
		out = protocol.Output{}
		for _, s := range sends {
			switch m := s.Msg.(type) {
			case *protocol.PreVote:
				answer(now, 1, &protocol.PreVoteResponse{Round: m.Round, Granted: true})
				answer(now, 2, &protocol.PreVoteResponse{Round: m.Round, Granted: true})
			case *protocol.Prepare:
				fmt.Println("prepare round", m.Ballot.Round)
				answer(now, 1, &protocol.Promise{Ballot: m.Ballot, From: m.From, Votes: votes[1]})
				answer(now, 2, &protocol.Promise{Ballot: m.Ballot, From: m.From, Votes: votes[2]})
			case *protocol.Accept:
				fmt.Printf("propose %q for instance %d\n", m.Value, m.Instance) // the empty value is a no-op
				proposed++
			}
		}
	}

	// Output:
	// prepare round 8
	// propose "pear" for instance 1
	// propose "" for instance 2
	// propose "plum" for instance 3
}
