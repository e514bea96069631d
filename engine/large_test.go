package engine

import (
	"bytes"
	"context"
	"errors"
	"math/rand/v2"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/sync/errgroup"

	"paxos/internal/core/large"
	"paxos/internal/lab/testbed"
)

// longer makes the nodes accept commands of any length.
func longer(nodes []*testNode) []*testNode {
	for _, n := range nodes {
		n.options.CommandBytes = MaxLargeCommand
	}
	return nodes
}

// longCommand returns a command that sets the value of a key.
func longCommand(key byte, bytes int) []byte {
	command := make([]byte, bytes)
	rand.NewChaCha8([32]byte{key}).Read(command)
	command[0] = key
	return command
}

// wantValue checks that the last command for a key was applied as a whole.
func wantValue(t *testing.T, n *testNode, command []byte) {
	t.Helper()
	if got := look(t, n).Values[command[0]]; !bytes.Equal(got, command) {
		t.Errorf("node %d applied %d bytes, not the %d that were proposed", n.ID(), len(got), len(command))
	}
}

func TestLongCommandsAreAppliedOnAllNodesBesideShortOnes(t *testing.T) {
	simulate(t, func(t *testing.T) {
		nodes := longer(often(newNodes(t, 3)))
		startAll(nodes)
		sizes := []int{MaxCommand + 1, 3 * large.DataBytes, 100_000, MaxLargeCommand}
		done, short := make(chan struct{}), 0
		var all sync.WaitGroup
		all.Go(func() {
			for {
				select {
				case <-done:
					return
				default:
					if _, err := nodes[1].Propose(patient(t), []byte("\xffshort")); err != nil {
						t.Error(err)
						return
					}
					short++
				}
			}
		})
		var long sync.WaitGroup
		for i, size := range sizes {
			long.Go(func() {
				if _, err := nodes[i%3].Propose(patient(t), longCommand(byte(i), size)); err != nil {
					t.Errorf("%d bytes: %v", size, err)
				}
			})
		}
		long.Wait()
		close(done)
		all.Wait()
		if short < 5 {
			t.Errorf("only %d short commands were applied meanwhile", short)
		}
		agree(t, nodes, uint64(len(sizes)+short))
		for _, n := range nodes {
			n.stop()
			n.start()
		}
		agree(t, nodes, uint64(len(sizes)+short))
		for i, size := range sizes {
			wantValue(t, nodes[i%3], longCommand(byte(i), size))
		}
	})
}

func TestALongCommandIsNotOvertaken(t *testing.T) {
	simulate(t, func(t *testing.T) {
		n := longer(newNodes(t, 1))[0]
		n.start()
		var pending []Pending
		for i := range 6 {
			p, err := n.BeginContext(patient(t), longCommand(byte(i), []int{100_000, 10}[i%2]))
			must(t, err)
			pending = append(pending, p)
		}
		for i, p := range pending {
			if result, err := p.Wait(patient(t)); err != nil || result != uint64(i+1) {
				t.Errorf("command %d was applied as number %v: %v", i+1, result, err)
			}
		}
	})
}

// begun is a command of which only the data is in the list.
type begun struct {
	command []byte
	indexes []uint64
}

func begin(t *testing.T, n *testNode) begun {
	t.Helper()
	b := begun{command: longCommand(7, 50_000)}
	placed, err := n.node.AppendParts(patient(t), large.Data(b.command, large.DataBytes))
	must(t, err)
	for _, p := range placed {
		b.indexes = append(b.indexes, p.Index)
	}
	return b
}

// finish begins the last part, which must be applied as the command with a number.
func (b begun) finish(t *testing.T, n *testNode, number uint64) {
	t.Helper()
	pending, err := n.node.BeginPart(patient(t), large.Last(b.command, b.indexes))
	must(t, err)
	if result, err := pending.Wait(patient(t)); err != nil || result != number {
		t.Errorf("applied as number %v: %v, want %d", result, err, number)
	}
	wantValue(t, n, b.command)
}

func wantNoImage(t *testing.T, n *testNode) {
	t.Helper()
	if newest := n.node.Images().Newest; newest.Index != 0 {
		t.Errorf("an image replaces the first %d entries, with a part of an incomplete command", newest.Index)
	}
}

func wantImage(t *testing.T, n *testNode) {
	t.Helper()
	eventually(t, "there is an image", func() bool { return n.node.Images().Newest.Index > 0 })
}

func TestARestartInTheMiddleOfALongCommandLosesNothing(t *testing.T) {
	simulate(t, func(t *testing.T) {
		nodes := often(newNodes(t, 3))
		startAll(nodes)
		b := begin(t, nodes[0])
		overwrite(t, nodes[0], 1500) // so that the data is in a closed chunk
		agree(t, nodes, 1500)
		for _, n := range nodes {
			wantNoImage(t, n)
			n.stop()
		}
		startAll(nodes)
		b.finish(t, nodes[1], 1501)
		overwrite(t, nodes[1], 200)
		agree(t, nodes, 1701)
		for _, n := range nodes {
			wantImage(t, n)
		}
	})
}

// After the restart, the machine's reader begins behind the data.
func TestADurableMachineRestartsInTheMiddleOfALongCommand(t *testing.T) {
	simulate(t, func(t *testing.T) {
		n := startKept(t, 10)
		b := begin(t, n)
		overwrite(t, n, 300)
		wantNoImage(t, n)
		n.stop()
		n.start()
		overwrite(t, n, 300)
		agree(t, []*testNode{n}, 610)
		wantNoImage(t, n)
		b.finish(t, n, 611)
		overwrite(t, n, 100)
		wantImage(t, n)
	})
}

func TestALongCommandWithoutAMajorityIsNotDone(t *testing.T) {
	simulate(t, func(t *testing.T) {
		n := longer(newNodes(t, 3))[0]
		n.start()
		ctx, cancel := context.WithTimeout(t.Context(), 200*time.Millisecond)
		defer cancel()
		_, err := n.Propose(ctx, longCommand(1, 100_000))
		if !errors.Is(err, ErrNotDone) || errors.Is(err, ErrUnknown) || !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("%v, want ErrNotDone", err)
		}
	})
}

func TestALogBelowTheLowestLimitIsRefused(t *testing.T) {
	simulate(t, func(t *testing.T) {
		n := newNodes(t, 1)[0]
		n.options.LogBytes = 32<<20 - 1
		if err := n.tryStart(); err == nil || !strings.Contains(err.Error(), "Options.LogBytes") {
			t.Fatalf("got %v", err)
		}
		n.options.LogBytes++
		n.start()
	})
}

func TestOnlyCommandsWithinTheLimitsAreAccepted(t *testing.T) {
	simulate(t, func(t *testing.T) {
		n := newNodes(t, 1)[0]
		for _, bytes := range []int{-1, MaxCommand - 1, MaxLargeCommand + 1} {
			n.options.CommandBytes = bytes
			if err := n.tryStart(); err == nil {
				t.Fatalf("CommandBytes %d was accepted", bytes)
			}
		}
		n.options.CommandBytes = 50_000
		bare := n.options
		bare.Machine = nil
		if _, err := Start(patient(t), bare); err == nil || !strings.Contains(err.Error(), "without a Machine") {
			t.Fatalf("CommandBytes without a machine: %v", err)
		}
		n.start()
		if _, err := n.Propose(patient(t), make([]byte, 50_000)); err != nil {
			t.Error(err)
		}
		if _, err := n.Propose(patient(t), make([]byte, 50_001)); !errors.Is(err, ErrTooLong) || !errors.Is(err, ErrNotDone) {
			t.Errorf("50,001 bytes: %v", err)
		}
		if _, err := n.Begin(make([]byte, MaxCommand+1)).Wait(patient(t)); !errors.Is(err, ErrTooLong) {
			t.Errorf("Begin: %v", err)
		}
	})
}

// The clients of incomplete commands may have died, so others wait for a limited time.
func TestLongCommandsLeaveRoomForImages(t *testing.T) {
	synctest.Test(t, func(t *testing.T) { // its clock moves only while all wait
		var s sender
		var overlap atomic.Uint64
		wait := func() time.Duration {
			began := time.Now()
			must(t, s.letComplete(t.Context(), overlap.Load))
			return time.Since(began)
		}
		overlap.Store(completeEvery)
		if d := wait(); d != 0 {
			t.Errorf("waited %v, although little has overlapped", d)
		}
		overlap.Store(completeEvery + 1)
		if d := wait(); d < completeWait || d > completeWait+completePoll {
			t.Errorf("waited %v, want %v", d, completeWait)
		}
		if d := wait(); d != 0 {
			t.Errorf("waited %v again", d)
		}
		overlap.Store(0)
		if wait(); s.waived.Load() != 0 {
			t.Error("the next overlap will not count from its beginning")
		}
	})
}

func TestAValueThatCannotBeStoredIsNotDone(t *testing.T) {
	simulate(t, func(t *testing.T) {
		n := newNodes(t, 3)[0] // without a majority
		must(t, n.startWithOptions())
		refused := func(ctx context.Context, want error) {
			t.Helper()
			if _, err := n.List().StoreValue(ctx, make([]byte, 20_000)); !errors.Is(err, want) || !errors.Is(err, ErrNotDone) || errors.Is(err, ErrUnknown) {
				t.Errorf("%v, want %v", err, want)
			}
		}
		brief, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
		defer cancel()
		refused(brief, context.DeadlineExceeded)
	})
}

func TestAValueIsNotBegunShortlyBeforeItsDeadline(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSender()
		must(t, s.awaitTurn(t.Context(), valueData, aheadBytes))
		time.AfterFunc(9*time.Second, func() { s.ahead.Release(aheadBytes) })
		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
		defer cancel()
		if err := s.awaitTurn(ctx, valueData, 1); !errors.Is(err, ErrBusy) {
			t.Errorf("%v, want ErrBusy", err)
		}
	})
}

func TestAnAbandonedCommandDoesNotBlockTakeImage(t *testing.T) {
	simulate(t, func(t *testing.T) {
		nodes := longer(newNodes(t, 2))
		startAll(nodes)
		command := longCommand(1, 3*MaxCommand)
		indexes, err := nodes[1].storeData(patient(t), commandData, command)
		must(t, err)
		propose(t, nodes[0], "a")
		ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
		defer cancel()
		must(t, nodes[0].TakeImage(ctx))
		nodes[0].stop()
		nodes[0].start()

		// If its sender was only slow, no node applies the command.
		if _, err := nodes[1].proposeNote(patient(t), large.Last(command, indexes)); !errors.Is(err, ErrNotDone) || !errors.Is(err, ErrBusy) {
			t.Errorf("the last part: %v", err)
		}
		agree(t, nodes, 1)
	})
}

// Allocations stand for the work, because they do not depend on the load of the machine.
func TestAReplayDoesNotDecodeAChunkForEachLargeCommand(t *testing.T) {
	testbed.Test(t, func(t *testing.T) {
		const senders, each, bytes = 80, 10, 20_000 // many commands cross the end of a chunk together
		n := newNodes(t, 1)[0]
		n.options.CommandBytes = bytes
		n.start()
		var all errgroup.Group
		for range senders {
			all.Go(func() (err error) {
				for i := 0; i < each && err == nil; i++ {
					_, err = n.Propose(patient(t), make([]byte, bytes))
				}
				return err
			})
		}
		must(t, all.Wait())
		n.stop()
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		n.start()
		runtime.ReadMemStats(&after)
		agree(t, []*testNode{n}, senders*each)
		if factor := (after.TotalAlloc - before.TotalAlloc) / (senders * each * bytes); factor > 25 {
			t.Errorf("the replay has allocated %d times the size of its commands", factor)
		}
	})
}
