package input

import (
	"cmp"
	"context"
	"io"
	"time"

	"paxos/internal/sys/system"
)

const (
	// gatherTime is how long the text of a pipe waits for more before it is flushed.
	gatherTime = 25 * time.Millisecond
	// signalTime is how far a signal and the last output of the pipe's writer may be apart.
	signalTime = 200 * time.Millisecond
)

// Pipe reads lines from a writer that may be silent for any time.
type Pipe struct {
	// Flush, if not nil, is called within Read once text that Read
	// has returned is gatherTime old. Its error ends the pipe.
	Flush func() error

	ctx    context.Context
	in     io.Reader
	buffer []byte // not the caller's, because a read of in may outlast Read
	inLine bool   // the last byte was not a newline
	err    error  // that has ended the pipe

	flushDue <-chan time.Time // nil: all text was flushed
	endDue   <-chan time.Time // nil: Read has not seen the end of ctx
}

// NewPipe returns a reader of in. When ctx ends, it returns what the writer has left
// in the pipe, and then the error of ctx. One read of in may still be waiting then.
func NewPipe(ctx context.Context, in io.Reader) *Pipe {
	return &Pipe{ctx: ctx, in: in, buffer: make([]byte, 64<<10)}
}

func (p *Pipe) Read(to []byte) (int, error) {
	if p.err != nil {
		return 0, p.err
	}
	read := make(chan readResult, 1)
	go func() {
		n, err := p.in.Read(p.buffer[:min(len(to), len(p.buffer))])
		read <- readResult{text: p.buffer[:n], err: err}
	}()
	r := p.await(read)
	if len(r.text) > 0 {
		p.inLine = r.text[len(r.text)-1] != '\n'
		if p.flushDue == nil {
			p.flushDue = time.After(gatherTime)
		}
	}
	p.err = r.err
	if r.err == io.EOF {
		p.err = p.causeOfEOF()
	}
	return copy(to, r.text), p.err
}

type readResult struct {
	text []byte
	err  error
}

// await returns the result of a read, or the error that ends the wait for it.
func (p *Pipe) await(read <-chan readResult) readResult {
	for p.endDue == nil {
		select {
		case r := <-read:
			return r
		case <-p.flushDue:
			p.flushDue = nil
			if p.Flush == nil {
				continue
			}
			if err := p.Flush(); err != nil {
				return readResult{err: err}
			}
		case <-p.ctx.Done():
			p.endDue = time.After(signalTime)
		}
	}
	select {
	case r := <-read:
		return r
	case <-p.endDue:
		return readResult{err: p.ctx.Err()}
	}
}

// causeOfEOF returns io.EOF if the writer has finished. Ctrl-C ends the writer, too, and
// the end of the pipe can overtake the signal. Half a line would then pass for the last one.
func (p *Pipe) causeOfEOF() error {
	if p.inLine {
		_ = system.Sleep(p.ctx, signalTime)
	}
	return cmp.Or(p.ctx.Err(), io.EOF)
}
