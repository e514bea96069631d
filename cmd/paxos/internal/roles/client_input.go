package roles

import (
	"errors"
	"io"
	"sync"
)

// watchedInput notes how far a client has read its input. The input is read in a goroutine of its own.
type watchedInput struct {
	source func() ([]byte, error)

	mu    sync.Mutex
	read  uint64 // number of values
	ended bool   // all have been read
}

// next is submit.Options.Next.
func (in *watchedInput) next() ([]byte, error) {
	payload, err := in.source()
	in.mu.Lock()
	defer in.mu.Unlock()
	if in.ended = errors.Is(err, io.EOF); err != nil {
		return nil, err
	}
	in.read++
	return payload, nil
}

// sentAll reports whether the input had no more than the submitted values.
func (in *watchedInput) sentAll(submitted uint64) bool {
	in.mu.Lock()
	defer in.mu.Unlock()
	return in.ended && in.read == submitted
}
