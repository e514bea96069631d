package enginetest_test

import (
	"encoding/binary"
	"io"
	"math/rand/v2"
	"testing"

	"paxos/engine"
	"paxos/enginetest"
)

// total adds up the bytes of its commands.
type total struct{ sum int64 }

func newTotal() engine.Machine { return new(total) }

func (m *total) Apply(command []byte) any {
	for _, b := range command {
		m.sum += int64(b)
	}
	return m.sum
}

func (m *total) Snapshot(w io.Writer) error { return binary.Write(w, binary.BigEndian, m.sum) }
func (m *total) Restore(r io.Reader) error  { return binary.Read(r, binary.BigEndian, &m.sum) }

var t *testing.T // the argument of your test

func ExampleRun() {
	enginetest.Run(t, enginetest.Machine{
		New:     newTotal,
		Command: func(r *rand.Rand) []byte { return []byte{byte(r.IntN(10))} },
	})
}

func ExampleStart() {
	c := enginetest.Start(t, 3, newTotal)
	c.Crash(c.Leader())
	if sum, err := c.Node(c.Leader()).Propose(t.Context(), []byte{7}); sum != int64(7) {
		t.Errorf("the sum is %v: %v", sum, err)
	}
}
