package storage_test

import (
	"fmt"
	"log"
	"os"

	"paxos/list"
	"paxos/protocol"
	"paxos/storage"
)

// A store takes two votes. A checkpoint of instance 1 replaces the first one, and keeps the second one and the promise.
func Example() {
	dir, err := os.MkdirTemp("", "store")
	check(err)
	defer os.RemoveAll(dir)
	options := storage.Options{Dir: dir, Want: storage.Identity{Cluster: 1, Role: protocol.RoleServer, ID: 1}, Init: true}
	store, restored, err := storage.Open(options)
	check(err)
	state, err := restored.List(list.Options{})
	check(err)
	pins := protocol.NewStoreBindings(restored.Pins) // this table must also be Config.Pins in each core
	checkpoints := storage.NewCheckpointer(store, state, pins)

	// In a real process, the cores fill the output. A value for a list is not any bytes: the
	// proposer packs it from the clients' commands. This one opens a session, and appends "apple".
	run := protocol.Run{Session: 1, First: 1, Count: 1, Block: protocol.AppendPayload(nil, []byte("apple"))}
	value := protocol.Value{}.AppendOpen(protocol.Nonce{1}).AppendRun(run)
	ballot := protocol.Ballot{Round: 5, Proposer: 2}
	var out protocol.Output
	for i := protocol.Instance(1); i <= 2; i++ {
		vote := &protocol.Voted{Vote: protocol.Vote{Ballot: ballot, Instance: i, Value: value}}
		out.PersistOne(vote, protocol.GroupLearners, &protocol.Accepted{Ballot: ballot, Spans: []protocol.Span{{First: i, Last: i}}})
	}
	sends, err := store.CommitOutput(&out)
	check(err)
	fmt.Println("the votes are durable, and", len(sends), "messages may leave")

	// Instance 1 is decided.
	var effects protocol.Effects
	state.Apply(1, value, &effects)
	check(effects.Unknown)
	check(checkpoints.Write())
	check(store.Close(nil))

	options.Init = false // only a first start may format the folder (rule 10)
	store, restored, err = storage.Open(options)
	check(err)
	state, err = restored.List(list.Options{})
	check(err)
	fmt.Println("the list has", state.Length(), "entry")
	forAcceptor := restored.Acceptor()
	fmt.Println("promised round", forAcceptor.Promised.Round)
	fmt.Println("votes are erased up to instance", forAcceptor.Trim)
	for _, vote := range forAcceptor.Votes {
		fmt.Println("the vote for instance", vote.Instance, "is kept")
	}
	check(store.Close(nil))

	// Output:
	// the votes are durable, and 2 messages may leave
	// the list has 1 entry
	// promised round 5
	// votes are erased up to instance 1
	// the vote for instance 2 is kept
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
