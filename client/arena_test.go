package client

import (
	"testing"

	"paxos/protocol"

	"pgregory.net/rapid"
)

// TestArenaNeverGivesBytesTwice compares the arena with a model that marks every used byte.
func TestArenaNeverGivesBytesTwice(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		size := rapid.IntRange(4, 24).Draw(rt, "size")
		a := newArena(size)
		used := make([]bool, size)
		var blocks [][2]int
		for range rapid.IntRange(1, 60).Draw(rt, "steps") {
			if rapid.Bool().Draw(rt, "free") && len(blocks) > 0 {
				for i := blocks[0][0]; i < blocks[0][1]; i++ {
					used[i] = false
				}
				a.free(blocks[0][1])
				if blocks = blocks[1:]; len(blocks) == 0 {
					a.reset()
				}
				continue
			}
			n := rapid.IntRange(1, size).Draw(rt, "n")
			at, ok := a.place(n)
			if !ok {
				if len(blocks) == 0 {
					rt.Fatalf("no space for %d of %d bytes, although nothing is in use", n, size)
				}
				continue
			}
			for i := at; i < at+n; i++ {
				if used[i] {
					rt.Fatalf("byte %d was reserved twice", i)
				}
				used[i] = true
			}
			blocks = append(blocks, [2]int{at, at + n})
		}
	})
}

// A host has a client for each of its groups.
func TestAClientWithLittleInFlightTakesLittleMemory(t *testing.T) {
	c := New(Config{Nonce: protocol.Nonce{1}, SubmitBytes: 32 << 10, WindowBytes: 2 << 20})
	if !c.Offer([]byte("x")) || len(c.block.bytes) > 1<<10 || len(c.runs.ring) > 8 {
		t.Errorf("%d bytes and %d runs for one command", len(c.block.bytes), len(c.runs.ring))
	}
}
