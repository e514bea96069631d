package engine_test

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"log"
	"net"
	"os"
	"path/filepath"
	"time"

	"paxos/engine"
)

// counter is a state machine that adds numbers.
type counter struct{ sum int64 }

func (c *counter) Apply(command []byte) any {
	if len(command) != 8 {
		return errors.New("want a number of 8 bytes")
	}
	c.sum += int64(binary.LittleEndian.Uint64(command))
	return c.sum
}

func (c *counter) Snapshot(w io.Writer) error { return binary.Write(w, binary.LittleEndian, c.sum) }

func (c *counter) Restore(r io.Reader) error { return binary.Read(r, binary.LittleEndian, &c.sum) }

func add(n int64) []byte { return binary.LittleEndian.AppendUint64(nil, uint64(n)) }

// A single node is a cluster too. It is durable, but does not survive the loss of its disk.
func Example() {
	dir, err := os.MkdirTemp("", "engine")
	if err != nil {
		log.Fatal(err)
	}
	defer os.RemoveAll(dir)
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()

	self := address()
	machine := &counter{}
	e, err := engine.Start(ctx, engine.Options{
		Dir: dir, Self: self, Init: true, Machine: machine, // Self is like "127.0.0.1:7000"
	})
	if err != nil {
		log.Fatal(err)
	}
	defer e.Stop()

	sum, err := e.Propose(ctx, add(40))
	fmt.Println(sum, err)
	sum, err = e.Propose(ctx, add(2))
	fmt.Println(sum, err)
	err = e.Query(ctx, func() { fmt.Println("read", machine.sum) })
	fmt.Println(err)
	// Output:
	// 40 <nil>
	// 42 <nil>
	// read 42
	// <nil>
}

// A cluster of three nodes, here in one process. Each node accepts commands.
func Example_cluster() {
	dir, err := os.MkdirTemp("", "engine")
	if err != nil {
		log.Fatal(err)
	}
	defer os.RemoveAll(dir)
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()

	listeners, peers := listen(3)
	var nodes []*engine.Engine
	var machines []*counter
	for i, l := range listeners {
		machine := &counter{}
		e, err := engine.Start(ctx, engine.Options{
			Dir: filepath.Join(dir, fmt.Sprint(i)), Self: peers[i], Peers: peers, Listener: l, Init: true, Machine: machine,
		})
		if err != nil {
			log.Fatal(err)
		}
		defer e.Stop()
		nodes, machines = append(nodes, e), append(machines, machine)
	}

	for i, e := range nodes {
		sum, err := e.Propose(ctx, add(int64(i+1)))
		fmt.Println("node", e.ID(), "has", sum, err)
	}
	nodes[0].Stop() // two of three are a majority
	sum, err := nodes[1].Propose(ctx, add(100))
	fmt.Println(sum, err)
	err = nodes[2].Query(ctx, func() { fmt.Println("read", machines[2].sum) })
	fmt.Println(err)
	// Output:
	// node 1 has 1 <nil>
	// node 2 has 3 <nil>
	// node 3 has 6 <nil>
	// 106 <nil>
	// read 106
	// <nil>
}

// listen opens n listeners on free loopback ports.
func listen(n int) (listeners []net.Listener, addresses []string) {
	for range n {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			log.Fatal(err)
		}
		listeners, addresses = append(listeners, l), append(addresses, l.Addr().String())
	}
	return listeners, addresses
}
