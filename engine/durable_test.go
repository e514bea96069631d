package engine

import (
	"errors"
	"io"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"paxos/internal/folder/datadir"
	"paxos/internal/folder/format"
)

// kept is a machine whose state outlives the engine.
type kept struct {
	registers
	position uint64
	stale    bool // its mistake: Restore does not replace the position
	resets   bool // Restore leaves the position at 0, as it may
}

func (k *kept) Applied() uint64 { return k.position }

func (k *kept) ApplyAt(index uint64, command []byte) any {
	result := k.Apply(command)
	k.position = index + 1
	return result
}

func (k *kept) Restore(from io.Reader) error {
	err := k.registers.Restore(from)
	if !k.stale {
		k.position = k.Count
	}
	if k.resets {
		k.position = 0
	}
	return err
}

// copy returns the state as an older one that a crash brings back.
func (k *kept) copy() *kept {
	older := &kept{position: k.position}
	older.state = k.state
	older.Values = maps.Clone(k.Values)
	return older
}

// startKept starts a node with a Durable machine, which applies so many commands.
func startKept(t *testing.T, count int) *testNode {
	t.Helper()
	n := often(newNodes(t, 1))[0]
	n.kept = &kept{}
	n.start()
	overwrite(t, n, count)
	return n
}

// wantRestarted restarts a node with a machine, which must come to the state that the node had,
// and be restored from an image or not.
func wantRestarted(t *testing.T, n *testNode, k *kept, restores int64) {
	t.Helper()
	want := look(t, n)
	n.stop()
	n.kept = k
	n.start()
	if got := look(t, n); got.Count != want.Count || got.Digest != want.Digest {
		t.Errorf("%d commands with digest %x, want %d with %x", got.Count, got.Digest, want.Count, want.Digest)
	}
	if got := k.restores.Load(); got != restores {
		t.Errorf("restored %d times, want %d", got, restores)
	}
}

func TestADurableMachineContinuesWhereItWas(t *testing.T) {
	simulate(t, func(t *testing.T) {
		n := startKept(t, 100)
		older := n.kept.copy()
		overwrite(t, n, 200)
		eventually(t, "there is an image", func() bool { return n.node.Images().Newest.Index > 0 })
		wantRestarted(t, n, n.kept, 0)
		wantRestarted(t, n, older, 0)
	})
}

func TestADurableMachineThatLacksDroppedCommandsIsRestored(t *testing.T) {
	simulate(t, func(t *testing.T) {
		n := startKept(t, 100)
		older := n.kept.copy()
		overwrite(t, n, 3000)
		dropped(t, n, 1024)
		wantRestarted(t, n, older, 1)
	})
}

func TestTheStateOfAnotherClusterIsRefused(t *testing.T) {
	simulate(t, func(t *testing.T) {
		n := newNodes(t, 1)[0]
		n.kept = &kept{position: 1000}
		if err := n.tryStart(); !errors.Is(err, ErrMachine) {
			t.Fatalf("Start on a new store: %v", err)
		}
		n.kept = &kept{}
		n.start()
		propose(t, n, "x")
		_, err := n.AddMemberAs(patient(t), "127.0.0.1:1", KindLearner) // with a peer, Start does not wait for the check
		must(t, err)
		n.stop()
		n.kept = &kept{position: 1000}
		n.start()
		<-n.Done()
		if err := n.Err(); !errors.Is(err, ErrMachine) {
			t.Errorf("a machine that is ahead of the cluster: %v", err)
		}
	})
}

func TestRestoreMustReplaceThePosition(t *testing.T) {
	simulate(t, func(t *testing.T) {
		n := startKept(t, 100)
		older := n.kept.copy()
		older.stale = true
		overwrite(t, n, 3000)
		dropped(t, n, 1024)
		n.stop()
		n.kept = older
		if err := n.tryStart(); !errors.Is(err, ErrMachine) {
			t.Errorf("Start: %v", err)
		}
	})
}

func TestARestoredStateNeverGetsTheFirstCommandAgain(t *testing.T) {
	simulate(t, func(t *testing.T) {
		n := newNodes(t, 1)[0]
		n.kept = &kept{}
		n.start()
		overwrite(t, n, 10)
		err := n.TakeImage(t.Context())
		must(t, err)
		wantRestarted(t, n, &kept{resets: true}, 1)
		wantRestarted(t, n, n.kept, 2)
		n.stop()

		flipAll(t, n, format.BucketImages)
		if err = n.tryStart(); err == nil { // Start does not wait for a repair
			if n.reader.Look(t.Context(), func() {}) == nil {
				t.Error("the state can be read")
			}
			_ = n.Read(t.Context()) // Stop returns the reason
			err = n.Stop()
		}
		marker := filepath.Join(n.options.Dir, datadir.Restored)
		if !errors.Is(err, ErrMachine) || !strings.Contains(err.Error(), marker) || n.kept.Count != 10 {
			t.Fatalf("the state has %d of 10 commands, and the error is %v", n.kept.Count, err)
		}

		must(t, os.WriteFile(marker, []byte("damaged"), 0o600))
		if err := n.tryStart(); !errors.Is(err, ErrMachine) {
			t.Fatalf("with a damaged file: %v", err)
		}

		must(t, os.WriteFile(marker, []byte("7\n7\n"), 0o600)) // that of another store is as good as none
		n.kept = &kept{}
		n.start()
		if got := look(t, n).Count; got != 10 {
			t.Errorf("after the remedy, the state has %d of 10 commands", got)
		}
	})
}

// Each life is too short for an image.
func TestANodeThatIsOftenRestartedWritesImages(t *testing.T) {
	simulate(t, func(t *testing.T) {
		n := startKept(t, 20)
		for range 8 {
			n.stop()
			n.start()
			overwrite(t, n, 20)
		}
		eventually(t, "there is an image", func() bool { return n.node.Images().Newest.Index > 0 })
	})
}

// Otherwise a program that proposes at each start would lengthen the list until the position exists.
func TestTheOnlyMemberDoesNotStartWithAMachineThatIsAhead(t *testing.T) {
	simulate(t, func(t *testing.T) {
		n := startKept(t, 3)
		n.stop()
		n.options.Machine = &kept{position: 4}
		if err := n.startWithOptions(); !errors.Is(err, ErrMachine) {
			t.Error(err)
		}
	})
}
