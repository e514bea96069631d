package listclient_test

//lint:file-ignore SA4006 glance shows each call and looks at the last error only

import (
	"context"
	"errors"
	"fmt"
	"log"
	"log/slog"
	"os"
	"time"

	"paxos/server/listclient"
	"paxos/server/value"
)

func Example() {
	cfg, stop := cluster()
	defer stop()
	c, err := listclient.New(cfg)
	if err != nil {
		log.Fatal(err)
	}
	defer c.Close()
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()

	at, err := c.Append(ctx, value.Int(5))
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println("appended at", at.Index)
	if _, err := c.AppendAll(ctx, []value.Value{value.String("six"), value.Int(7)}); err != nil {
		log.Fatal(err)
	}
	for e, err := range c.List(ctx, 0) {
		if err != nil {
			log.Fatal(err)
		}
		fmt.Println(e.Index, e.Value)
	}
	// Output:
	// appended at 0
	// 0 5
	// 1 "six"
	// 2 7
}

func ExampleClient_Append_errors() {
	cfg, stop := cluster()
	stop() // there is no server
	cfg.GiveUp = 10 * time.Millisecond
	c, err := listclient.New(cfg)
	if err != nil {
		log.Fatal(err)
	}
	defer c.Close()

	_, err = c.Append(context.Background(), value.Int(5))
	switch {
	case errors.Is(err, listclient.ErrUnknown):
		fmt.Println("it may be in the list, look before you append it again")
	case errors.Is(err, listclient.ErrNotDone):
		fmt.Println("it is not in the list, and will not be")
	}
	// Output: it is not in the list, and will not be
}

func ExampleClient_Go() {
	cfg, stop := cluster()
	defer stop()
	c, err := listclient.New(cfg)
	if err != nil {
		log.Fatal(err)
	}
	defer c.Close()

	answers := make(chan listclient.Position, 3)
	for i := range 3 {
		c.Go(context.Background(), value.Int(int64(i)), func(p listclient.Position, err error) {
			if err != nil {
				log.Print(err)
			}
			answers <- p // has space, because the callback must not block
		})
	}
	for range 3 {
		fmt.Println((<-answers).Index)
	}
	// Output:
	// 0
	// 1
	// 2
}

// One goroutine has up to four values in flight, and waits for the oldest one.
func ExampleClient_Begin() {
	cfg, stop := cluster()
	defer stop()
	c, err := listclient.New(cfg)
	if err != nil {
		log.Fatal(err)
	}
	defer c.Close()
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()

	var window [4]listclient.Pending
	for i := range 6 + len(window) {
		oldest := &window[i%len(window)]
		if i >= len(window) {
			at, err := oldest.Wait(ctx)
			if err != nil {
				log.Fatal(err)
			}
			fmt.Println(at.Index)
		}
		if i < 6 {
			*oldest = c.Begin(ctx, value.Int(int64(i)))
		}
	}
	// Output:
	// 0
	// 1
	// 2
	// 3
	// 4
	// 5
}

func ExampleClient_Watch() {
	cfg, stop := cluster()
	defer stop()
	c, err := listclient.New(cfg)
	if err != nil {
		log.Fatal(err)
	}
	defer c.Close()
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()

	c.Go(ctx, value.String("hello"), func(listclient.Position, error) {})
	for e, err := range c.Watch(ctx, 0) {
		if err != nil {
			log.Fatal(err)
		}
		fmt.Println(e.Index, e.Value)
		break
	}
	// Output: 0 "hello"
}

// The client writes to the program's own logger. Fail-over is logged at level debug.
func ExampleConfig_logger() {
	cfg, stop := cluster()
	defer stop()
	cfg.Logger = slog.New(slog.NewTextHandler(os.Stderr, nil)).With("client", "orders")
	c, err := listclient.New(cfg)
	if err != nil {
		log.Fatal(err)
	}
	defer c.Close()
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	fmt.Println(c.Length(ctx))
	// Output: 0 <nil>
}

// glance shows all calls, as in docs/servers/go-client.md. Real code must check each error.
func glance(ctx context.Context) error {
	c, err := listclient.New(listclient.Config{Servers: []string{"10.0.0.1:5000", "10.0.0.2:5000", "10.0.0.3:5000"}})
	if err != nil {
		return err
	}
	defer c.Close()

	at, err := c.Append(ctx, value.Int(5))                                          // at.Index: its position in the list
	places, err := c.AppendAll(ctx, []value.Value{value.String("a"), value.Int(6)}) // in their order
	pending := c.Begin(ctx, value.Int(7))                                           // many from one goroutine,
	at, err = pending.Wait(ctx)                                                     // which waits for each later
	c.Go(ctx, value.Int(7), func(p listclient.Position, err error) {})              // without waiting

	v, err := c.Get(ctx, 3) // linearizable
	n, err := c.Length(ctx)
	for e, err := range c.List(ctx, listclient.FromFirst) { // in constant memory
		fmt.Println(e.Index, e.Value, err)
	}
	for e, err := range c.Watch(ctx, listclient.FromEnd) { // until ctx ends
		fmt.Println(e.Index, e.Value, err)
	}
	e, fresh, err := c.Local("").Get(ctx, 3) // what a server has now; fresh.Stale is how old that may be

	fmt.Println(at, places, v, n, e, fresh, err)
	return err
}

var _ = glance // compiled, but never called

// consume is the consumer of the manual.
func consume(ctx context.Context, c *listclient.Client, saved string, handle func(v value.Value, cursor string) error) error {
	entries := c.Watch(ctx, listclient.FromFirst)
	if saved != "" {
		entries = c.WatchAfter(ctx, saved)
	}
	for e, err := range entries {
		if err != nil {
			return err // ErrOtherCluster after a restore: discard the state, and begin at FromFirst
		}
		if err := handle(e.Value, c.Cursor(e)); err != nil { // saves the cursor together with the result
			return err
		}
	}
	return nil
}

func ExampleClient_WatchAfter() {
	cfg, stop := cluster()
	defer stop()
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()

	saved := ""
	for run := range int64(2) {
		c, err := listclient.New(cfg)
		if err != nil {
			log.Fatal(err)
		}
		c.Begin(ctx, value.Int(run))
		fmt.Println(consume(ctx, c, saved, func(v value.Value, cursor string) error {
			saved = cursor
			return fmt.Errorf("stopped after %s", v)
		}))
		c.Close()
	}
	// Output:
	// stopped after 0
	// stopped after 1
}
