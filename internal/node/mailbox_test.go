package node

import (
	"errors"
	"testing"

	"paxos/internal/node/frontend"
	"paxos/protocol"
)

func TestAFullMailboxTakesAdmittedCalls(t *testing.T) {
	b := &mailbox{wake: func() {}, bytes: frontend.MaxBytes}
	c, _ := new(frontend.Proposals).Begin([]byte("x"), nil)
	if err := b.submit(request{append: c}, c.Size()); !errors.Is(err, ErrBusy) {
		t.Errorf("a call that was not admitted: %v", err)
	}
	c, _, err := frontend.NewAdmission(nil).Begin(t.Context(), []byte("x"))
	must(t, err)
	if err := b.submit(request{append: c}, c.Size()); err != nil {
		t.Errorf("an admitted call: %v", err)
	}
}

// Health checks continue, each with a timeout, while a disk blocks the event loop.
func TestQuestionsDoNotPileUpWhileTheLoopIsBlocked(t *testing.T) {
	b, nothing := &mailbox{wake: func() {}}, func(protocol.Time) {}
	for range frontend.MaxCalls {
		must(t, b.ask(nothing))
	}
	if err := b.ask(nothing); !errors.Is(err, ErrBusy) {
		t.Errorf("one too many: %v, want %v", err, ErrBusy)
	}
	b.take()
	must(t, b.ask(nothing))
	b.take()
	b.close()
	if err := b.ask(nothing); !errors.Is(err, ErrStopped) {
		t.Errorf("after the end: %v, want %v", err, ErrStopped)
	}
	if b.do(nothing); !b.empty() {
		t.Error("a request was kept after the end")
	}
}

func TestAVoteWakesTheLoopOnlyIfItIsForThisServer(t *testing.T) {
	self := protocol.Peer{Role: protocol.RoleServer, ID: 1}
	other := protocol.Peer{Role: protocol.RoleServer, ID: 2}
	for to, want := range map[protocol.Peer]int{self: 1, {}: 1, other: 0} {
		wakes := 0
		b := &mailbox{wake: func() { wakes++ }}
		b.put(protocol.Sender{Peer: self}, []protocol.Send{{Only: to, Msg: &protocol.Accepted{}}})
		if wakes != want {
			t.Errorf("a vote for %v: %d wake-ups, want %d", to, wakes, want)
		}
	}
}
