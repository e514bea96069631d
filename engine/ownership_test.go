package engine

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"

	"paxos/list"
)

// appender is a machine that appends to each command, as one does to add a terminator.
type appender struct{ commands []string }

func (a *appender) Apply(command []byte) any {
	a.commands = append(a.commands, string(command))
	return string(append(command, "\x0a#"...)) // 0x0a is the length of the short commands, so that their block stays valid
}

func (*appender) Snapshot(io.Writer) error { return nil }
func (*appender) Restore(io.Reader) error  { return nil }

func TestAnAppendInApplyDoesNotChangeTheNextCommand(t *testing.T) {
	simulate(t, func(t *testing.T) {
		var want []string
		var payloads [][]byte
		for i := range 1100 { // so that the restart reads a chunk from the disk
			want = append(want, fmt.Sprintf("set k %04d", i))
			payloads = append(payloads, []byte(want[i]))
		}
		n := newNodes(t, 1)[0]
		for _, added := range [][][]byte{payloads, nil} {
			machine := &appender{}
			n.options.Machine = machine
			must(t, n.startWithOptions())
			_, err := n.List().Append(patient(t), added)
			must(t, err)
			must(t, n.Read(patient(t)))
			n.stop()
			if !slices.Equal(machine.commands, want) {
				t.Fatalf("the machine got %d commands, beginning with %q", len(machine.commands), machine.commands[:3])
			}
		}
	})
}

func TestTheSlicesOfAViewHaveNoSpareCapacity(t *testing.T) {
	simulate(t, func(t *testing.T) {
		n := newNodes(t, 1)[0]
		must(t, n.startWithOptions())
		// The list copies short blocks, but refers to the value of a long one. Lengths from 128 on have another encoding.
		payloads := append(slices.Repeat([][]byte{[]byte("short")}, 1100), []byte(strings.Repeat("x", 5000)), nil)
		_, err := n.List().Append(patient(t), payloads)
		must(t, err)
		n.stop() // writes the first chunk to the disk
		must(t, n.startWithOptions())
		_, err = n.List().Append(patient(t), payloads[1100:])
		must(t, err)
		entries := 0
		must(t, n.List().View().Read(0, n.List(), func(first uint64, _ int, block []byte) error {
			if cap(block) > len(block) {
				t.Errorf("the block at %d has %d bytes and a capacity of %d", first, len(block), cap(block))
			}
			for index, payload := range list.Entries(first, block) {
				if entries++; cap(payload) > len(payload) {
					return fmt.Errorf("entry %d has %d bytes and a capacity of %d", index, len(payload), cap(payload))
				}
			}
			return nil
		}))
		if want := len(payloads) + 2; entries != want {
			t.Errorf("read %d entries, want %d", entries, want)
		}
	})
}
