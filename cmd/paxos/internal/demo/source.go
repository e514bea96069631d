package demo

import (
	"bufio"
	"context"
	"fmt"
	"math/rand/v2"

	"golang.org/x/sync/errgroup"

	"paxos/internal/lab/local/process"
)

// maxNumber is the largest value. The clients of the harness
// use the same range, which produces many equal values.
const maxNumber = 32767

// clientInput is a client and the values that it sends.
type clientInput struct {
	process *process.Process
	in      *bufio.Writer
	given   int
	sent    [maxNumber + 1]int // how often each value was sent
}

// give writes values until the given number is
// written in total. It blocks while the client accepts no more.
func (s *clientInput) give(until int) error {
	for ; s.given < until; s.given++ {
		n := rand.IntN(maxNumber + 1)
		s.sent[n]++
		fmt.Fprintln(s.in, n) // an error appears in Flush
	}
	if err := s.in.Flush(); err != nil {
		return fmt.Errorf("hand values to %s: %w", s.process, err)
	}
	return nil
}

// finish closes the client's input and waits until all values are acknowledged.
func (s *clientInput) finish(ctx context.Context) error {
	if err := s.process.Stdin.Close(); err != nil {
		return fmt.Errorf("end the input of %s: %w", s.process, err)
	}
	select {
	case <-s.process.Done():
		return s.process.Err()
	case <-ctx.Done():
		return fmt.Errorf("wait for %s to have all its values acknowledged: %w", s.process, context.Cause(ctx))
	}
}

// eachClient calls do for all clients concurrently.
func (d *demo) eachClient(do func(*clientInput) error) error {
	var all errgroup.Group
	for _, s := range d.sources {
		all.Go(func() error { return do(s) })
	}
	return all.Wait()
}

// give writes values to the clients until the given share (0 to 1) of all values is written.
func (d *demo) give(share float64) error {
	return d.eachClient(func(s *clientInput) error { return s.give(int(share * float64(d.Values))) })
}

// given returns the number of values written to the clients so far. All get the same number.
func (d *demo) given() int { return d.Clients * d.sources[0].given }

// sent returns how often each value was written, for all clients together.
func (d *demo) sent() *[maxNumber + 1]int {
	var sum [maxNumber + 1]int
	for _, s := range d.sources {
		for n, times := range s.sent {
			sum[n] += times
		}
	}
	return &sum
}
