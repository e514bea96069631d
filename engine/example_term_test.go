package engine_test

import (
	"context"
	"fmt"
	"log"
	"os"

	"paxos/engine"
)

// Only the leader proposes, and its command is not applied after a successor has begun.
func ExampleEngine_Term() {
	ctx := context.Background()
	dir, err := os.MkdirTemp("", "engine")
	if err != nil {
		log.Fatal(err)
	}
	defer os.RemoveAll(dir)
	e, err := engine.Start(ctx, engine.Options{Dir: dir, Self: address(), Init: true, Machine: &counter{}})
	if err != nil {
		log.Fatal(err)
	}
	defer e.Stop()

	for leader := range e.WatchLeader(ctx) {
		if !leader.Leads {
			continue
		}
		term, err := e.Term(ctx)
		if err != nil {
			continue // the leader has changed again
		}
		fmt.Println(e.ProposeInTerm(ctx, term, add(42)))
		break
	}
	// Output: 42 <nil>
}
