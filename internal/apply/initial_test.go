package apply

import (
	"context"
	"errors"
	"testing"

	"paxos/internal/node"
)

func TestStopEndsOnlyALargeSample(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	w := sampleWriter{ctx: ctx, sample: &sample{data: new(spool)}}
	if _, err := w.Write(make([]byte, spoolMemory)); err != nil || len(w.data.rest) != spoolMemory {
		t.Fatalf("%v, with %d bytes", err, len(w.data.rest))
	}
	_, _ = w.Write([]byte{1})
	if _, err := w.Write([]byte{1}); !errors.Is(err, node.ErrStopped) || len(w.data.rest) > 0 {
		t.Errorf("%v, with %d bytes", err, len(w.data.rest))
	}
}
