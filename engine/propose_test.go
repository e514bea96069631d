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
)

// applying is a machine that only applies commands.
type applying func(command []byte) any

func (f applying) Apply(command []byte) any { return f(command) }
func (applying) Snapshot(io.Writer) error   { return nil }
func (applying) Restore(io.Reader) error    { return nil }

// Each Propose returns the result of its own command, even
// when other callers' contexts end or the engine stops.
func TestEachResultIsThatOfItsCommand(t *testing.T) {
	o := newNodes(t, 1)[0].options
	o.Mount, o.Machine = true, applying(func(command []byte) any { return string(command) })
	e, err := Start(patient(t), o)
	must(t, err)
	t.Cleanup(func() { _ = e.Stop() })
	var all sync.WaitGroup
	for caller := range 32 {
		all.Go(func() {
			rng := rand.New(rand.NewPCG(uint64(caller), 1))
			for n := range 100 {
				command := fmt.Sprintf("%d.%d", caller, n)
				ctx, cancel := context.WithTimeout(patient(t), []time.Duration{time.Duration(rng.IntN(2000)) * time.Microsecond, time.Hour}[rng.IntN(2)])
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
}
