package engine_test

import (
	"context"
	"errors"
	"fmt"
	"log"
	"os"
	"time"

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

	work := func() (any, error) {
		term, err := e.Term(ctx)
		if err != nil {
			return nil, err
		}
		return e.ProposeInTerm(ctx, term, add(42))
	}
	for range e.WatchLeader(ctx) {
		for e.Leader().Leads {
			if sum, err := work(); !errors.Is(err, engine.ErrNotDone) {
				fmt.Println(sum, err)
				return
			}
			time.Sleep(100 * time.Millisecond) // the node may still lead, and then no further event comes
		}
	}
	// Output: 42 <nil>
}
