package engine_test

import (
	"context"
	"fmt"
	"log"
	"os"
	"time"

	"paxos/engine"
)

// Each group has a state machine, a store and members of its own.
func ExampleHost() {
	dir, err := os.MkdirTemp("", "host")
	if err != nil {
		log.Fatal(err)
	}
	defer os.RemoveAll(dir)
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()

	self := address()
	host, err := engine.StartHost(engine.HostOptions{Dir: dir, Self: self}) // Self is like "127.0.0.1:7000"
	if err != nil {
		log.Fatal(err)
	}
	defer host.Stop()
	options := engine.Options{Peers: []string{self}, Init: true}
	apples, err := host.Start(ctx, "apples", &counter{}, options)
	if err != nil {
		log.Fatal(err)
	}
	pears, err := host.Start(ctx, "pears", &counter{}, options)
	if err != nil {
		log.Fatal(err)
	}

	sum, err := apples.Propose(ctx, add(6))
	fmt.Println(sum, err)
	sum, err = pears.Propose(ctx, add(5))
	fmt.Println(sum, err)
	// Output:
	// 6 <nil>
	// 5 <nil>
}
