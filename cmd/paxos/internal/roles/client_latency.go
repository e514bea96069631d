package roles

import (
	"bufio"
	"errors"
	"fmt"
	"os"
	"time"
)

// latencyFile records each value's time from its first transmission
// to its acknowledgement. A nil latencyFile records nothing.
type latencyFile struct {
	file    *os.File
	out     *bufio.Writer
	written uint64      // number of acknowledged values
	sentAt  []time.Time // of the values in flight, oldest first
}

// createLatencyFile returns nil if path is empty. The caller must call close.
func createLatencyFile(path string) (*latencyFile, error) {
	if path == "" {
		return nil, nil
	}
	file, err := os.Create(path)
	if err != nil {
		return nil, fmt.Errorf("--latency-file: %w", err)
	}
	return &latencyFile{file: file, out: bufio.NewWriter(file)}, nil
}

// sent is submit.Options.Sent.
func (l *latencyFile) sent(total uint64) {
	if l == nil {
		return
	}
	now := time.Now()
	for l.written+uint64(len(l.sentAt)) < total {
		l.sentAt = append(l.sentAt, now)
	}
}

// acked is submit.Options.Acked.
func (l *latencyFile) acked(total uint64) {
	if l == nil {
		return
	}
	now := time.Now() // once, so that writing a line does not count for the next value
	for ; l.written < total; l.written++ {
		fmt.Fprintln(l.out, now.Sub(l.sentAt[0]).Microseconds()) // an error is sticky; close returns it
		l.sentAt = l.sentAt[1:]
	}
}

func (l *latencyFile) close() error {
	if l == nil {
		return nil
	}
	return errors.Join(l.out.Flush(), l.file.Close())
}
