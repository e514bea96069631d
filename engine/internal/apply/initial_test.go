package apply

import (
	"context"
	"errors"
	"testing"

	"paxos/node"
)

func TestStopEndsOnlyASampleThatIsTooLargeToKeep(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	w := sampleWriter{ctx: ctx, sample: new(sample)}
	if _, err := w.Write(make([]byte, maxInitial)); err != nil || len(w.data) != maxInitial {
		t.Fatalf("%v, with %d bytes", err, len(w.data))
	}
	_, _ = w.Write([]byte{1})
	if _, err := w.Write([]byte{1}); !errors.Is(err, node.ErrStopped) || w.data != nil {
		t.Errorf("%v, with %d bytes", err, len(w.data))
	}
}
