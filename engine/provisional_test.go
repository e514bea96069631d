package engine

import (
	"testing"

	"paxos/internal/core/large"
)

// advance appends parts that count as a fraction of large.Reach. They are short, but each part
// counts as the longest one. They are last parts without data, so they leave nothing incomplete.
func advance(t *testing.T, n *testNode, quarters int) {
	t.Helper()
	parts := make([][]byte, large.Reach/4/MaxCommand)
	for i := range parts {
		parts[i] = large.Last(nil, nil)
	}
	for range quarters {
		_, err := n.node.AppendParts(patient(t), parts)
		must(t, err)
	}
}

// overlap abandons commands so that some are incomplete for longer than large.Reach, and
// then makes an image due. It returns the last command, which can still be completed.
func overlap(t *testing.T, n *testNode) begun {
	t.Helper()
	begin(t, n)
	advance(t, n, 3)
	b := begin(t, n)
	advance(t, n, 2)
	overwrite(t, n, 1) // images are taken only after a command
	return b
}

func TestAbandonedCommandsDoNotPreventImages(t *testing.T) {
	simulate(t, func(t *testing.T) {
		n := often(newNodes(t, 1))[0]
		n.start()
		overlap(t, n)
		wantNoImage(t, n)
		b := begin(t, n) // after the image, and incomplete when the image becomes valid
		for range 3 {
			advance(t, n, 1)
			overwrite(t, n, 1)
		}
		wantImage(t, n)
		n.stop()
		n.start()
		b.finish(t, n, 5)
		if got := n.machine.restores.Load(); got != 1 {
			t.Errorf("%d restores, want 1", got)
		}
	})
}

func TestAnImageIsDiscardedIfACommandCompletesAcrossIt(t *testing.T) {
	simulate(t, func(t *testing.T) {
		n := often(newNodes(t, 1))[0]
		n.start()
		b := overlap(t, n)
		b.finish(t, n, 2)
		overwrite(t, n, 1) // the reader has decided about the image before it applies this
		if got := n.machine.snapshots.Load(); got != 2 {
			t.Errorf("%d snapshots, want one of the initial state and one for an image", got)
		}
		wantNoImage(t, n)
		overwrite(t, n, 300)
		wantImage(t, n)
		n.stop()
		n.start()
		agree(t, []*testNode{n}, 303)
	})
}
