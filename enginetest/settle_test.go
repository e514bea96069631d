package enginetest

import (
	"context"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"paxos/engine"
)

// try proposes a word with so little time that any outcome is possible.
func try(c *Cluster, i int, word string, limit time.Duration) {
	ctx, cancel := context.WithTimeout(c.t.Context(), limit)
	defer cancel()
	_, _ = c.Node(i).Propose(ctx, []byte(word))
}

// complete follows the manual: it settles a node, and proposes the words again that its machine lacks.
func complete(t *testing.T, c *Cluster, i int, words ...string) {
	t.Helper()
	for _, word := range lacking(t, c, i, words) {
		give(t, c, i, word)
	}
}

// lacking returns the words that a node lacks after Settle.
func lacking(t *testing.T, c *Cluster, i int, words []string) (lacks []string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	if err := c.Node(i).Settle(ctx); err != nil {
		t.Fatalf("node %d: %v", i, err)
	}
	c.Node(i).Look(func() {
		for _, word := range words {
			if c.Machine(i).(*store).words[word] == 0 {
				lacks = append(lacks, word)
			}
		}
	})
	return lacks
}

// Only the old leader has a vote for the command. The next leader does not see that vote, but the one after it does.
func TestACommandFromBeforeARestartIsNotAppliedAfterSettle(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := startStores(t, 3)
		old := c.Leader()
		give(t, c, old, "first")
		wantWords(t, c, "first")
		c.Partition(old)
		words := []string{"late"}
		try(c, old, words[0], 50*time.Millisecond)
		c.Restart(old)
		next := c.Leader()
		c.Heal()
		before := lacking(t, c, old, words)
		c.Crash(next)
		if after := lacking(t, c, old, words); len(after) != len(before) {
			t.Errorf("the machine lacked %q after Settle, and later %q", before, after)
		}
	})
}

// It runs in real time, in which commands take long enough for their limits to end them.
func TestWithSettleEachCommandIsAppliedOnceUnderRandomFaults(t *testing.T) {
	const nodes, rounds = 3, 16
	seed := rand.Uint64()
	t.Logf("seed %d", seed)
	r := rand.New(rand.NewPCG(seed, 0))
	c := startStores(t, nodes)
	faults := []func(int){
		func(int) {},
		func(i int) { c.Partition(i) },
		func(i int) { c.Crash(i); c.Restart(i) },
		c.Restart,
	}
	var all []string
	for round := range rounds {
		at := 1 + r.IntN(nodes)
		var words []string
		for k := range 4 {
			word := fmt.Sprintf("%d.%d", round, k)
			if r.IntN(8) == 0 {
				word += strings.Repeat("x", engine.MaxCommand)
			}
			words = append(words, word)
			try(c, at, word, time.Duration(r.IntN(2000))*time.Microsecond)
			if k%2 == 1 {
				faults[r.IntN(len(faults))](1 + r.IntN(nodes))
			}
		}
		c.Heal()
		complete(t, c, at, words...)
		all = append(all, words...)
	}
	wantWords(t, c, all...)
}
