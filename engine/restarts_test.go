package engine

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"paxos/internal/lab/testutil/size"
)

// A supervisor that does not wait for Done starts the engine again and again, with a slow machine, or with the wrong database.
func TestRandomRestartsInOneProcessApplyEachCommandOnce(t *testing.T) {
	for seed := range size.Among[uint64](6, 20, 60) {
		t.Run(fmt.Sprint(seed), simulated(func(t *testing.T) {
			r := rand.New(rand.NewPCG(seed, 0))
			n := newNodes(t, 1)[0]
			database := &kept{}
			n.machine = &database.registers
			n.machine.before = func([]byte) { time.Sleep(100 * time.Millisecond) }
			n.options.Machine = []Machine{database, n.machine}[seed%2]
			n.options.Mount = true
			for range 6 {
				e := startEagerly(t, n.options)
				for range r.IntN(4) {
					e.Begin([]byte("a"))
				}
				time.Sleep(time.Duration(r.IntN(400)) * time.Millisecond)
				switch r.IntN(3) {
				case 0:
					e.node.Fail(errBroken)
				case 1:
					ctx, cancel := context.WithTimeout(t.Context(), time.Millisecond)
					_ = e.Shutdown(ctx)
					cancel()
				default:
					must(t, e.Stop())
					wrong := n.options
					wrong.Machine = &kept{position: 100}
					if e, err := Start(patient(t), wrong); err == nil {
						t.Errorf("a database that is ahead of the list has started, and ends with: %v", e.Stop())
					} else if !errors.Is(err, ErrMachine) {
						t.Error(err)
					}
				}
			}
			n.Engine = startEagerly(t, n.options)
			must(t, n.Read(patient(t)))
			agree(t, []*testNode{n}, n.node.View().Length())
		}))
	}
}

func startEagerly(t *testing.T, o Options) *Engine {
	for ctx := patient(t); ; time.Sleep(10 * time.Millisecond) {
		e, err := Start(ctx, o)
		if ctx.Err() != nil || !errors.Is(err, ErrMachine) && !errors.Is(err, ErrLocked) {
			must(t, err)
			t.Cleanup(func() { _ = e.Stop() })
			return e
		}
	}
}
