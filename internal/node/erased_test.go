package node

import (
	"errors"
	"testing"

	"github.com/hashicorp/go-hclog"

	"paxos/list"
	"paxos/protocol"
)

func TestErasedEntriesAreAGapInTheOutput(t *testing.T) {
	kept := protocol.AppendPayload(nil, []byte("kept"))
	block := append(protocol.AppendPayload(nil, []byte("trimmed")), kept...)
	block = list.AppendErased(nil, 0, block, func(e list.Entry) bool { return e.Index == 0 })
	f := &feed{log: hclog.NewNullLogger(), begun: true, position: feedPosition{begun: true}}
	f.entries = func(first uint64, count int, block []byte) error {
		if first != 1 || count != 1 || string(block) != string(kept) {
			t.Errorf("%d entries from %d on: %q", count, first, block)
		}
		return nil
	}
	if err := f.deliverStored(0, 2, block); !errors.Is(err, list.ErrTrimmed) {
		t.Errorf("without AllowGap: %v", err)
	}
	f.allowGap = true
	if err := f.deliverStored(0, 2, block); err != nil || f.next != 2 {
		t.Errorf("with AllowGap: the next entry is %d, %v", f.next, err)
	}
}
