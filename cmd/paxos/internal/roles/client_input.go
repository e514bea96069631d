package roles

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"os"
	"sync"
	"time"
)

// watchedInput notes how far a client has read its input, and when. The input is read in a goroutine of its own.
type watchedInput struct {
	source    func() ([]byte, error)
	file      *os.File      // for the latencies; nil: they are not measured
	latencies *bufio.Writer // of file

	mu     sync.Mutex
	read   uint64      // number of values
	ended  bool        // all have been read
	readAt []time.Time // of the values without an acknowledgement, if there is a file
}

// watchInput creates latencyFile, unless it is empty. The caller must call close.
func watchInput(source func() ([]byte, error), latencyFile string) (*watchedInput, error) {
	in := &watchedInput{source: source}
	if latencyFile == "" {
		return in, nil
	}
	file, err := os.Create(latencyFile)
	if err != nil {
		return nil, fmt.Errorf("--latency-file: %w", err)
	}
	in.file, in.latencies = file, bufio.NewWriter(file)
	return in, nil
}

// next is node.ClientOptions.Next.
func (in *watchedInput) next() ([]byte, error) {
	payload, err := in.source()
	in.mu.Lock()
	defer in.mu.Unlock()
	if in.ended = errors.Is(err, io.EOF); err != nil {
		return nil, err
	}
	if in.read++; in.file != nil {
		in.readAt = append(in.readAt, time.Now())
	}
	return payload, nil
}

// acked is node.ClientOptions.Acked.
func (in *watchedInput) acked(total uint64) {
	in.mu.Lock()
	defer in.mu.Unlock()
	for uint64(len(in.readAt)) > in.read-total {
		fmt.Fprintln(in.latencies, time.Since(in.readAt[0]).Microseconds()) // an error is sticky; close returns it
		in.readAt = in.readAt[1:]
	}
}

// sentAll reports whether the input had no more than the submitted values.
func (in *watchedInput) sentAll(submitted uint64) bool {
	in.mu.Lock()
	defer in.mu.Unlock()
	return in.ended && in.read == submitted
}

func (in *watchedInput) close() error {
	if in.file == nil {
		return nil
	}
	return errors.Join(in.latencies.Flush(), in.file.Close())
}
