package lines

import (
	"errors"
	"fmt"
	"io"
	"sync"

	"paxos/internal/sys/terminal"
	"paxos/protocol"
)

// maxPending limits the bytes that wait for the output; at the limit, Print blocks.
const maxPending = 1 << 20

// ErrAbandoned is returned by Print and Close after Abandon.
var ErrAbandoned = errors.New("the reader of the learned values is gone")

// Printer writes values, one per line, in the background.
type Printer struct {
	out    io.Writer
	onFail func(error)

	mu      sync.Mutex
	changed *sync.Cond // signals a change of the fields below
	pending []byte
	writing bool // a batch has left pending, and is not written yet
	closing bool
	drained bool  // closing, and everything is written
	err     error // first failed write; nothing is written after it
}

// NewPrinter returns a Printer that writes to out. onFail is called once,
// from another goroutine, when a write fails. Without it, a learner with
// nothing to print would not notice that the reader of its output is gone.
func NewPrinter(out io.Writer, onFail func(error)) *Printer {
	p := &Printer{out: out, onFail: onFail}
	p.changed = sync.NewCond(&p.mu)
	go p.run()
	return p
}

// Print queues the count values of a block (see protocol.Run). It blocks while too much output
// is pending. The block may be reused afterwards. Print returns the error of an earlier write.
func (p *Printer) Print(count int, block []byte) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if err := p.waitForSpace(); err != nil {
		return err
	}
	var err error
	p.pending, err = appendLines(p.pending, count, block)
	p.changed.Broadcast()
	return err
}

// appendLines appends the count values of a block to text.
func appendLines(text []byte, count int, block []byte) ([]byte, error) {
	for range count {
		value, rest, err := protocol.NextPayload(block)
		if err != nil {
			return text, fmt.Errorf("print %s: %w", terminal.Count(count, "value", "values"), err)
		}
		text = append(append(text, value...), '\n')
		block = rest
	}
	return text, nil
}

// PrintLine is Print for one value, which may be longer than a block allows.
func (p *Printer) PrintLine(value []byte) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if err := p.waitForSpace(); err != nil {
		return err
	}
	p.pending = append(append(p.pending, value...), '\n')
	p.changed.Broadcast()
	return nil
}

// waitForSpace waits until more output may be queued, or a write has failed. p.mu must be held.
func (p *Printer) waitForSpace() error {
	for len(p.pending) >= maxPending && p.err == nil {
		p.changed.Wait()
	}
	return p.err
}

// Flush waits until all pending output is written, and returns the first error of any write.
func (p *Printer) Flush() error {
	p.mu.Lock()
	defer p.mu.Unlock()
	for (p.writing || len(p.pending) > 0) && p.err == nil {
		p.changed.Wait()
	}
	return p.err
}

// Close writes all pending output and returns the first error of any write.
func (p *Printer) Close() error {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.closing = true
	p.changed.Broadcast()
	for !p.drained && p.err == nil {
		p.changed.Wait()
	}
	return p.err
}

// Abandon discards the pending output: Print and Close return [ErrAbandoned] immediately,
// even if they wait for a write that never ends, to a pipe whose reader does not read.
func (p *Printer) Abandon() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.setError(ErrAbandoned)
}

// setError keeps the first error. p.mu must be held.
func (p *Printer) setError(err error) {
	if p.err == nil && !p.drained {
		p.err = err
		p.changed.Broadcast()
	}
}

// run writes, each time, all output that has accumulated during the previous write.
func (p *Printer) run() {
	var spare []byte
	for {
		batch, ok := p.take(spare)
		if !ok {
			return
		}
		if _, err := p.out.Write(batch); err != nil {
			p.fail(fmt.Errorf("write the learned values: %w", err))
			return
		}
		spare = batch
	}
}

// take waits for pending output and swaps it with the spare buffer.
func (p *Printer) take(spare []byte) (batch []byte, ok bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.writing = false
	p.changed.Broadcast()
	for len(p.pending) == 0 && !p.closing && p.err == nil {
		p.changed.Wait()
	}
	if len(p.pending) == 0 || p.err != nil {
		p.drained = p.err == nil
		p.changed.Broadcast()
		return nil, false
	}
	batch, p.pending = p.pending, spare[:0]
	p.writing = true
	p.changed.Broadcast()
	return batch, true
}

func (p *Printer) fail(err error) {
	p.mu.Lock()
	p.setError(err)
	p.mu.Unlock()
	if p.onFail != nil {
		p.onFail(err)
	}
}
