// These tests run in one goroutine: see manualCluster.

//go:build !race

package node

import (
	"slices"
	"testing"

	"paxos/internal/node/meter"
	"paxos/learner"
	"paxos/protocol"
)

// A caller whose context ends returns while the event loop may still read its call.
func TestPayloadsMayBeReusedWhileTheirCallIsPending(t *testing.T) {
	w := newManualCluster(t, 1, 1)
	h := w.servers(1)[0]
	open := h.process.OpenSession(protocol.Nonce{1})
	w.until("the session is open", open.Done)
	for _, begin := range []func([][]byte) *Call{
		h.process.Append,
		func(p [][]byte) *Call { return h.process.AppendIn(open.Session(), 1, p) },
	} {
		reused := payloads("one", "two")
		c := begin(reused)
		copy(reused[0], "###")
		reused[1] = []byte("another")
		w.until("the append is answered", c.Done)
		must(t, c.Err())
	}
	if got, want := h.entries(), []string{"one", "two", "one", "two"}; !slices.Equal(got, want) {
		t.Errorf("the list has %q, want %q", got, want)
	}
}

// The last answer of the event loop is returned again when the loop hangs or has ended.
func TestCallersOfFiguresShareNoMemory(t *testing.T) {
	var p meter.Probe
	p.Attach(func() {}, func(*Figures) {}, Figures{
		Status:  Status{Members: []Member{{ID: 1}}, First: []Member{{ID: 1}}, Drops: map[string]uint64{"foreign": 1}},
		Learner: &learner.Stats{Answered: 1},
	})
	p.Detach()
	f, _ := p.Figures()
	f.Members[0].ID, f.First[0].ID, f.Drops["foreign"], f.Learner.Answered = 2, 2, 2, 2
	if f, _ = p.Figures(); f.Members[0].ID != 1 || f.First[0].ID != 1 || f.Drops["foreign"] != 1 || f.Learner.Answered != 1 {
		t.Errorf("the second caller sees the changes of the first: %v %v %v %v", f.Members, f.First, f.Drops, f.Learner.Answered)
	}
}
