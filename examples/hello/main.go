package main

import (
	"context"
	"encoding/gob"
	"fmt"
	"io"
	"log"
	"os"
	"path/filepath"
	"strings"
	"time"

	"paxos/engine"
)

// texts is the state machine. All nodes apply the same commands in the same order.
type texts []string

func (t *texts) Apply(command []byte) any {
	*t = append(*t, string(command))
	return len(*t)
}

// Snapshot uses gob, because JSON would change a text that is not UTF-8.
func (t *texts) Snapshot(w io.Writer) error { return gob.NewEncoder(w).Encode(*t) }
func (t *texts) Restore(r io.Reader) error  { return gob.NewDecoder(r).Decode(t) }

func main() {
	if err := run(strings.Join(os.Args[1:], " ")); err != nil {
		log.Fatal(err)
	}
}

func run(text string) error {
	dir, err := os.MkdirTemp("", "hello") // a real program keeps its folder
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
	defer cancel()

	peers := []string{"127.0.0.1:7001", "127.0.0.1:7002", "127.0.0.1:7003"}
	machines, nodes := make([]texts, len(peers)), make([]*engine.Engine, len(peers))
	for i, self := range peers {
		nodes[i], err = engine.Start(ctx, engine.Options{
			Dir: filepath.Join(dir, self), Self: self, Peers: peers, Init: true, Machine: &machines[i],
		})
		if err != nil {
			return err
		}
		defer nodes[i].Stop()
	}

	length, err := nodes[0].Propose(ctx, []byte(text)) // on the disks of a majority when it returns
	if err != nil {
		return err
	}
	fmt.Println("node 1 has", length, "text")
	return nodes[2].Query(ctx, func() { fmt.Printf("node 3 reads %q\n", machines[2]) })
}
