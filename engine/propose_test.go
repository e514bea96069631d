package engine

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"sync"
	"testing"
	"time"

	"paxos/internal/lab/testbed"
)

// applying is a machine that only applies commands.
type applying func(command []byte) any

func (f applying) Apply(command []byte) any { return f(command) }
func (applying) Snapshot(io.Writer) error   { return nil }
func (applying) Restore(io.Reader) error    { return nil }

// Each Propose returns the result of its own command, even
// when other callers' contexts end or the engine stops.
func TestEachResultIsThatOfItsCommand(t *testing.T) {
	simulate(t, func(t *testing.T) {
		nodes := newNodes(t, 2) // on one node, a command takes no time
		for _, n := range nodes {
			n.options.Machine = applying(func(command []byte) any { return string(command) })
			must(t, n.startWithOptions())
		}
		e := nodes[0].Engine
		var all sync.WaitGroup
		for caller := range 32 {
			all.Go(func() {
				rng := rand.New(rand.NewPCG(uint64(caller), 1))
				for n := range 100 {
					command := fmt.Sprintf("%d.%d", caller, n)
					brief := time.Duration(rng.IntN(8)) * testbed.Delay // some end at the very moment of their result
					ctx, cancel := context.WithTimeout(patient(t), []time.Duration{brief, time.Hour}[rng.IntN(2)])
					result, err := e.Propose(ctx, []byte(command))
					cancel()
					switch {
					case err == nil && result != command:
						t.Errorf("the result of %s is %v", command, result)
					case err != nil && errors.Is(err, ErrUnknown) == errors.Is(err, ErrNotDone):
						t.Errorf("%s: %v, want either ErrUnknown or ErrNotDone", command, err)
					}
					if caller == 0 && n == 50 {
						go e.Stop()
					}
				}
			})
		}
		all.Wait()
	})
}
