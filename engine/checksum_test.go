package engine

import (
	"errors"
	"fmt"
	"testing"

	"paxos/protocol"
)

func TestANodeWhoseMachineDiffersFromAMajorityEnds(t *testing.T) {
	simulate(t, func(t *testing.T) {
		nodes := newNodes(t, 3)
		odd := nodes[2]
		odd.machine.before = func([]byte) { odd.machine.Digest = 1 }
		startAll(nodes)
		ctx := patient(t)
		// A checksum is sent once, and is lost if a connection is not up yet. The next one is compared again.
		for odd.Err() == nil {
			var all []Pending
			for i := range protocol.ChunkEntries {
				all = append(all, nodes[0].Begin(fmt.Append(nil, i)))
			}
			for _, p := range all {
				if _, err := p.Wait(ctx); err != nil {
					t.Fatalf("the node that differs has not ended: %v", err)
				}
			}
		}
		<-odd.Done()
		if err := odd.Err(); !errors.Is(err, ErrDiverged) {
			t.Errorf("%v, want %v", err, ErrDiverged)
		}
		propose(t, nodes[0], "the others continue")
		propose(t, nodes[1], "the others continue")
	})
}

func TestIdleMachinesAreCompared(t *testing.T) {
	simulate(t, func(t *testing.T) {
		nodes := newNodes(t, 3)
		odd := nodes[2]
		odd.machine.before = func([]byte) { odd.machine.Digest = 1 }
		startAll(nodes)
		propose(t, nodes[0], "the only command")
		select {
		case <-odd.Done():
		case <-patient(t).Done():
		}
		if err := odd.Err(); !errors.Is(err, ErrDiverged) {
			t.Errorf("%v, want %v", err, ErrDiverged)
		}
	})
}
