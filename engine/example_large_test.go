package engine_test

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"log"
	"os"

	"paxos/engine"
)

// document keeps the last command.
type document struct{ text []byte }

func (d *document) Apply(command []byte) any {
	d.text = bytes.Clone(command)
	return len(d.text)
}

func (d *document) Snapshot(w io.Writer) error {
	_, err := w.Write(d.text)
	return err
}

func (d *document) Restore(r io.Reader) (err error) {
	d.text, err = io.ReadAll(r)
	return err
}

// A command of more than 16 KiB is replicated in parts, and applied as one.
func Example_largeCommand() {
	dir, err := os.MkdirTemp("", "engine")
	if err != nil {
		log.Fatal(err)
	}
	defer os.RemoveAll(dir)
	ctx := context.Background()
	e, err := engine.Start(ctx, engine.Options{
		Dir: dir, Self: address(), Init: true, Machine: &document{}, CommandBytes: engine.MaxLargeCommand,
	})
	if err != nil {
		log.Fatal(err)
	}
	defer e.Stop()
	fmt.Println(e.Propose(ctx, make([]byte, 1_000_000)))
	// Output: 1000000 <nil>
}
