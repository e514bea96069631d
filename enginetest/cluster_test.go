package enginetest

import (
	"context"
	"fmt"
	"os"
	"runtime"
	"testing"
	"testing/synctest"
	"time"

	"paxos/engine"
	"paxos/internal/lab/testutil/needs"
)

func startStores(t *testing.T, count int) *Cluster {
	return Start(t, count, func() engine.Machine { return &store{words: map[string]int{}} })
}

// give proposes a word at a node, which must succeed.
func give(t *testing.T, c *Cluster, i int, word string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	if _, err := c.Node(i).Propose(ctx, []byte(word)); err != nil {
		t.Fatalf("propose %s at node %d: %v", word, i, err)
	}
}

// wantWords checks with linearizable reads that all nodes have these words, each once.
func wantWords(t *testing.T, c *Cluster, words ...string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	for i := range c.nodes {
		err := c.Node(i+1).Query(ctx, func() {
			for _, word := range words {
				if has := c.Machine(i + 1).(*store).words; has[word] != 1 {
					t.Errorf("node %d has %v, want %q once", i+1, has, word)
				}
			}
		})
		if err != nil {
			t.Fatalf("query node %d: %v", i+1, err)
		}
	}
}

func TestValuesSurvivePowerCuts(t *testing.T) {
	c := startStores(t, 3)
	give(t, c, 1, "before")
	c.Crash(2)
	give(t, c, 3, "without 2")
	c.Restart(2)
	wantWords(t, c, "before", "without 2")
	give(t, c, 2, "with all")
	for i := range 3 {
		c.Crash(i + 1)
	}
	for i := range 3 {
		c.Restart(i + 1)
	}
	wantWords(t, c, "before", "without 2", "with all")
}

// After a power cut, a node does not know which commands were decided. A machine that has kept
// them must not get them twice.
func TestADurableMachineIsAheadOfItsNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		kept := &durable{store: store{words: map[string]int{}}}
		c := Start(t, 1, func() engine.Machine { return kept })
		for i := range 3 {
			give(t, c, 1, fmt.Sprint("word ", i))
			c.Crash(1)
			c.Restart(1)
		}
		ctx, cancel := context.WithTimeout(t.Context(), patience)
		defer cancel()
		err := c.Node(1).Query(ctx, func() {
			if kept.total != 3 || kept.position != 3 {
				t.Errorf("%d commands were applied, up to position %d, want 3", kept.total, kept.position)
			}
		})
		if err != nil {
			t.Error(err)
		}
	})
}

func TestALeadersPowerCut(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := startStores(t, 3)
		for _, word := range []string{"first", "second", "third"} {
			leader := c.Leader()
			c.Crash(leader)
			give(t, c, c.Leader(), word)
			c.Restart(leader)
		}
		wantWords(t, c, "first", "second", "third")
	})
}

func TestAMinorityThatIsCutOffAcceptsNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := startStores(t, 3)
		alone := c.Leader()
		give(t, c, alone, "before")
		c.Partition(alone)
		ctx, cancel := context.WithTimeout(t.Context(), 500*time.Millisecond)
		defer cancel()
		if result, err := c.Node(alone).Propose(ctx, []byte("alone")); err == nil {
			t.Errorf("a node without a majority returned %v", result)
		}
		leader := c.Leader()
		if leader == alone {
			t.Fatalf("node %d leads, and is cut off", leader)
		}
		give(t, c, leader, "majority")
		c.Node(alone).Look(func() {
			if words := c.Machine(alone).(*store).words; len(words) != 1 {
				t.Errorf("the node that is cut off has %v", words)
			}
		})
		c.Partition(leader) // replaces the other partition
		give(t, c, alone, "other majority")
		c.Heal()
		wantWords(t, c, "before", "majority", "other majority")
	})
}

func TestNothingIsLeftOfACluster(t *testing.T) {
	needs.Linux(t, "/proc lists the open files")
	t.Chdir(t.TempDir())
	goroutines, files := runtime.NumGoroutine(), openFiles(t)
	t.Run("cluster", func(t *testing.T) {
		c := startStores(t, 3)
		give(t, c, 1, "word")
		c.Crash(2)
		c.Restart(2)
		c.Crash(3)
	})
	for end := time.Now().Add(patience); runtime.NumGoroutine() > goroutines || openFiles(t) > files; time.Sleep(pollEvery) {
		if time.Now().After(end) {
			all := make([]byte, 1<<20)
			t.Fatalf("%d open files, %d before; goroutines:\n%s", openFiles(t), files, all[:runtime.Stack(all, true)])
		}
	}
	if left, err := os.ReadDir("."); err != nil || len(left) > 0 {
		t.Errorf("the cluster has left files: %v, %v", left, err)
	}
}

func openFiles(t *testing.T) int {
	files, err := os.ReadDir("/proc/self/fd")
	if err != nil {
		t.Fatal(err)
	}
	return len(files)
}
