package logger

import (
	"bytes"
	"io"

	"github.com/hashicorp/go-hclog"
)

// Output is a writer that never waits, for the stderr of a process. Each write counts as a line.
type Output struct {
	to    io.Writer
	queue queue
}

// NewOutput returns an Output before o.Output, and a logger that writes to it. The logger
// formats each line during the call, so the line has the time of the call.
func NewOutput(o hclog.LoggerOptions) (*Output, hclog.Logger) {
	out := &Output{to: o.Output}
	loggerTo := func(w io.Writer) hclog.Logger {
		redirected := o
		redirected.Output = w
		return hclog.New(&redirected)
	}
	out.queue.report = func(dropped uint64) error {
		var text bytes.Buffer // hclog would hide the error of the write
		reportGap(loggerTo(&text), dropped)
		_, err := text.WriteTo(out.to)
		return err
	}
	return out, &front{Logger: loggerTo(out), queue: &out.queue, toOutput: true}
}

// Write queues a copy of p. It never fails.
func (o *Output) Write(p []byte) (int, error) {
	text := bytes.Clone(p)
	o.queue.add(len(text), func() error {
		_, err := o.to.Write(text)
		return err
	})
	return len(p), nil
}

// Unwrap returns the destination, which may be a terminal.
func (o *Output) Unwrap() io.Writer { return o.to }

// Finish waits up to 2 s for the queued lines, before the process exits. A reader
// that is behind gets only the last ones, which have the reason for the exit.
func (o *Output) Finish() { o.queue.drain() }
