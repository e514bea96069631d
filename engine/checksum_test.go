package engine

import (
	"errors"
	"fmt"
	"slices"
	"testing"

	"github.com/hashicorp/go-hclog"

	"paxos/internal/large"
	"paxos/list"
	"paxos/protocol"
)

func TestANodeWhoseMachineDiffersFromAMajorityEnds(t *testing.T) {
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
}

// emptyList is the node of a reader that needs none of its entries.
type emptyList struct{ followed }

func (emptyList) View() list.View { return list.View{} }

// All nodes must report the same positions, whether a command is complete there or not.
func TestTheChecksumIsReportedInTheMiddleOfALargeCommand(t *testing.T) {
	r := follow(&registers{}, 1<<20, 1<<10, hclog.NewNullLogger())
	r.node = emptyList{}
	var reported []uint64
	r.report = func(index, _ uint64) { reported = append(reported, index) }
	block := protocol.AppendPayload(nil, []byte("short"))
	block = protocol.AppendPart(block, large.Data([]byte("long"), large.DataBytes)[0])
	block = protocol.AppendPayload(block, []byte("short"))
	must(t, r.applyAll(t.Context(), protocol.ChunkEntries-2, block))
	if want := []uint64{protocol.ChunkEntries}; !slices.Equal(reported, want) {
		t.Errorf("reported the state after %d entries, want %d", reported, want)
	}
}
