package maelstrom

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"

	"paxos/protocol"
)

// block encodes commands as the engine passes entries.
func block(t *testing.T, commands ...command) (b []byte) {
	t.Helper()
	for _, c := range commands {
		entry, err := encodeText(c)
		must(t, err)
		b = protocol.AppendPayload(b, entry)
	}
	return b
}

func TestAReadWaitsForTheEntriesBeforeIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newReplica("me")
		look := ops(t, `[{"do":"r","key":1}]`)
		ctx, cancel := context.WithCancelCause(t.Context())
		cancel(errNoPeer)
		if _, err := r.read(ctx, 1, look); !errors.Is(err, errNoPeer) {
			t.Errorf("a read of a missing entry: %v", err)
		}
		read := make(chan answer, 1)
		go func() {
			a, err := r.read(t.Context(), 2, look)
			if err != nil {
				t.Error(err)
			}
			read <- a
		}()
		for value, text := range []string{`[{"do":"w","key":1,"value":1}]`, `[{"do":"w","key":1,"value":2}]`} {
			synctest.Wait() // a read that wrongly does not wait has returned
			must(t, r.entries(uint64(value), 1, block(t, command{"other", 1, ops(t, text)})))
		}
		if got := (<-read).show(); got != "2" {
			t.Errorf("read %s, want 2", got)
		}
	})
}

// The result of a command depends on its position in the list, whatever follows it.
func TestWhoWaitsHearsTheResultAtItsPlace(t *testing.T) {
	r := newReplica("me")
	swap := ops(t, `[{"do":"cas","key":1,"from":1,"value":2}]`)
	first, firstDone := r.command(swap)
	second, secondDone := r.command(swap)
	third, thirdDone := r.command(swap)
	r.forget(third)
	other := command{"other", first.Seq, ops(t, `[{"do":"w","key":1,"value":1}]`)}
	must(t, r.entries(0, 5, block(t, other, second, third, first, other)))
	if a := <-secondDone; a.failure != nil {
		t.Errorf("first command in the list: %v", a.failure)
	}
	if a := <-firstDone; a.failure == nil || a.failure.code != codePrecondition {
		t.Errorf("later command: %+v", a)
	}
	if len(thirdDone) != 0 || len(r.waiting) != 0 {
		t.Error("a forgotten command was answered or is still waiting")
	}
}

func TestAnEntryThatIsNoCommandEndsTheNode(t *testing.T) {
	r := newReplica("me")
	if err := r.entries(0, 1, protocol.AppendPayload(nil, []byte("x"))); err == nil {
		t.Error("the entry was accepted")
	}
}
