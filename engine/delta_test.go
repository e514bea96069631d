package engine

import (
	"bytes"
	"context"
	"io"
	"net"
	"slices"
	"sync"
	"testing"
)

// archive is a machine with a large state, to whose front each command "grow" adds a byte.
type archive struct{ state []byte }

func (a *archive) Apply(command []byte) any {
	if string(command) == "grow" {
		a.state = slices.Insert(a.state, 0, 1)
	}
	return nil
}

func (a *archive) Snapshot(w io.Writer) error {
	_, err := w.Write(a.state)
	return err
}

func (a *archive) Restore(r io.Reader) (err error) {
	a.state, err = io.ReadAll(r)
	return err
}

// marked records which marks are sent over a connection, by the bytes that follow them.
// A piece may be sent several times.
type marked struct {
	net.Conn
	seen *sync.Map
}

const archiveMark = "\xf1\x07\x9c"

func (c marked) Write(p []byte) (int, error) {
	for _, after := range bytes.Split(p, []byte(archiveMark))[1:] {
		if len(after) >= 8 {
			c.seen.Store(string(after[:8]), true)
		}
	}
	return c.Conn.Write(p)
}

func TestOnlyTheChangedPiecesOfAnImageAreSent(t *testing.T) {
	simulate(t, func(t *testing.T) {
		const size, every = 2 << 20, 1 << 10
		initial := longCommand(1, size) // does not compress, so its marks appear on the network
		for part := range slices.Chunk(initial, every) {
			copy(part, archiveMark)
		}
		var sent sync.Map
		nodes := often(newNodes(t, 3))
		start := func(n *testNode) *archive {
			machine := &archive{slices.Clone(initial)}
			n.options.Machine = machine
			n.options.Dial = func(ctx context.Context, address string) (net.Conn, error) {
				conn, err := n.dial(ctx, address)
				return marked{conn, &sent}, err
			}
			must(t, n.startWithOptions())
			return machine
		}
		for _, n := range nodes {
			start(n)
		}
		overwrite(t, nodes[2], 200)
		eventually(t, "there is an image", func() bool { return nodes[2].node.Images().Newest.Index > 0 })
		nodes[2].stop()
		_, err := nodes[0].Propose(patient(t), []byte("grow")) // moves every byte of the state
		must(t, err)
		overwrite(t, nodes[0], 10_000)
		for _, n := range nodes[:2] {
			dropped(t, n, 1024)
			n.stop() // it forgets which decisions are in its log
			start(n)
		}

		sent.Clear()
		machine := start(nodes[2])
		must(t, nodes[2].Query(patient(t), func() {
			if !bytes.Equal(machine.state, append([]byte{1}, initial...)) {
				t.Errorf("the node has another state, of %d bytes", len(machine.state))
			}
		}))
		got := 0
		for range sent.Range {
			got += every
		}
		if got == 0 || got > size/2 || nodes[2].node.Images().Kept == 0 {
			t.Errorf("%d of %d bytes were sent for %+v", got, size, nodes[2].node.Images())
		}
	})
}
