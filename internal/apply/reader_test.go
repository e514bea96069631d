package apply

import (
	"bytes"
	"context"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"

	"paxos/internal/core/large"
	"paxos/internal/lab/testutil/ensure"
	"paxos/list"
	"paxos/protocol"
)

// row returns a block of count commands, encoded as in the list.
func row(count int) (block []byte) {
	for i := range count {
		block = protocol.AppendPayload(block, fmt.Append(nil, i))
	}
	return block
}

// newReader returns a Reader of a machine that only applies commands.
func newReader(apply func(index uint64, command []byte) any) *Reader {
	return New(Options{Machine: Machine{Apply: apply}, Log: hclog.NewNullLogger()})
}

func TestLookWaitsForOneCommandAndNotForABlock(t *testing.T) {
	var r *Reader
	var looked atomic.Bool
	r = newReader(func(index uint64, _ []byte) any {
		if index == 0 {
			go r.Look(context.Background(), func() { looked.Store(true) })
		}
		if !looked.Load() {
			time.Sleep(time.Millisecond) // the block lasts a minute unless Look gets its turn
		}
		if index == 59_999 && !looked.Load() {
			t.Error("Look waits for the end of the block")
		}
		return nil
	})
	ensure.NoError(t, r.applyAll(t.Context(), 0, row(60_000)))
}

func TestAPanicOfTheMachineNamesItsCommand(t *testing.T) {
	var log bytes.Buffer
	r := newReader(func(_ uint64, command []byte) any {
		if string(command) == "2" {
			panic("invalid command 2")
		}
		return nil
	})
	r.log = hclog.New(&hclog.LoggerOptions{Output: &log})
	defer func() {
		if recover() == nil || !strings.Contains(log.String(), "index=102") {
			t.Errorf("no panic, or the log does not name the command: %s", &log)
		}
	}()
	r.applyAll(t.Context(), 100, row(5))
}

// emptyList is the node of a reader that needs none of its entries.
type emptyList struct{ Source }

func (emptyList) View() list.View { return list.View{} }

// All nodes must report the same positions, whether a command is complete there or not.
func TestTheChecksumIsReportedInTheMiddleOfALargeCommand(t *testing.T) {
	r := newReader(func(uint64, []byte) any { return nil })
	r.machine.Checksum = func() uint64 { return 1 }
	r.node = emptyList{}
	var reported []uint64
	r.report = func(index, _ uint64) { reported = append(reported, index) }
	block := protocol.AppendPayload(nil, []byte("short"))
	block = protocol.AppendPart(block, large.Data([]byte("long"), large.DataBytes)[0])
	block = protocol.AppendPayload(block, []byte("short"))
	ensure.NoError(t, r.applyAll(t.Context(), protocol.ChunkEntries-2, block))
	if want := []uint64{protocol.ChunkEntries}; !slices.Equal(reported, want) {
		t.Errorf("reported the state after %d entries, want %d", reported, want)
	}
}
