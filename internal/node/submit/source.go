package submit

import (
	"sync"
	"time"

	"paxos/protocol"
)

// source reads a client's payloads ahead of the event loop, in its
// own goroutine, because the next one may take long to arrive.
type source struct {
	next  func() ([]byte, error)
	pause time.Duration
	wake  func() // wakes the loop

	mu    sync.Mutex
	room  sync.Cond // signals that the block was taken, or stop was called
	block []byte    // payloads read but not taken, encoded as in protocol.Run
	count int
	err   error // io.EOF after the last payload
	quit  bool
}

// sourceAhead bounds how far the source reads ahead, in bytes.
const sourceAhead = 64 << 10

func newSource(next func() ([]byte, error), pause time.Duration, wake func()) *source {
	s := &source{next: next, pause: pause, wake: wake}
	s.room.L = &s.mu
	return s
}

// run reads payloads until the last one, an error, or stop.
func (s *source) run() {
	for {
		payload, err := s.next()
		if !s.put(payload, err) {
			return
		}
		if s.pause > 0 {
			time.Sleep(s.pause)
		}
	}
}

// put adds a payload, or the error that ends them. It reports whether to continue.
func (s *source) put(payload []byte, err error) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	for len(s.block) >= sourceAhead && !s.quit {
		s.room.Wait()
	}
	if err != nil {
		s.err = err
	} else {
		s.block = protocol.AppendPayload(s.block, payload)
		s.count++
	}
	if first := s.count == 1; first || err != nil {
		s.wake() // the loop takes later ones together with the first
	}
	return err == nil && !s.quit
}

// take returns the payloads read so far, and reuses the buffer empty for the next ones.
// It returns an error only with the last payload or after it; io.EOF is the normal end.
func (s *source) take(empty []byte) (block []byte, count int, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	block, count, err = s.block, s.count, s.err
	s.block, s.count = empty[:0], 0
	s.room.Signal()
	return block, count, err
}

// stop makes run return after the payload that it is reading.
func (s *source) stop() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.quit = true
	s.room.Signal()
}
