package inspect

import (
	"slices"
	"testing"
)

func TestAReplayReadsMoreVotesThanFitInMemory(t *testing.T) {
	const instances = 30
	all := storesOf(t, 2, func(_ int, m *maker) {
		m.size = 8 << 10 // so that the log has several segments
		for range instances {
			m.decide(m.values(1))
		}
		m.checkpoint() // so that only the logs have the votes
	})
	r, err := newReplay(all, wholeLog, func(*Folder) bool { return false })
	must(t, err)
	r.votes.maxBytes = 40 << 10
	for r.step() {
		if n := len(r.votes.window); n > 5 {
			t.Fatalf("%d instances are in memory", n)
		}
	}
	if r.list.Values() != instances || r.guessed {
		t.Errorf("%d values, guessed: %t", r.list.Values(), r.guessed)
	}
	r.votes.maxBytes = 1 // a window has at least one instance
	if got := slices.Collect(r.votes.after(0)); len(got) != 1+instances || !slices.IsSorted(got) {
		t.Errorf("instances with votes: %v", got)
	}
}
