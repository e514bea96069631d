package main

import (
	"slices"
	"sync"
)

// streamBytes is the maximum amount of data that is not stored by all replicas yet.
const streamBytes = 8 << 20

// stream holds the end of an endless sequence of bytes in memory. One goroutine
// writes to it; any number read from it.
type stream struct {
	mu      sync.Mutex
	moved   sync.Cond
	data    [streamBytes]byte // the byte at position p is at index p modulo the length
	end     int64
	copies  []int64        // how much each replica has stored
	durable int64          // how much a majority of the voters has stored
	report  func(to int64) // called when that grows
}

func newStream(replicas int) *stream {
	s := &stream{copies: make([]int64, replicas), report: func(int64) {}}
	s.moved.L = &s.mu
	return s
}

// free returns free space after the end. It waits until there is some.
func (s *stream) free() []byte {
	s.mu.Lock()
	defer s.mu.Unlock()
	for s.end == slices.Min(s.copies)+streamBytes {
		s.moved.Wait()
	}
	at := s.end % streamBytes
	return s.data[at:min(streamBytes, at+slices.Min(s.copies)+streamBytes-s.end)]
}

// grow appends the first n bytes of what free returned. It returns the new end.
func (s *stream) grow(n int) int64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.end += int64(n)
	s.moved.Broadcast()
	return s.end
}

// write appends b and returns the end.
func (s *stream) write(b []byte) (end int64) {
	for len(b) > 0 {
		n := copy(s.free(), b)
		b, end = b[n:], s.grow(n)
	}
	return end
}

// after returns data from a position on. It waits until there is some.
func (s *stream) after(at int64) []byte {
	s.mu.Lock()
	defer s.mu.Unlock()
	for s.end == at {
		s.moved.Wait()
	}
	from := at % streamBytes
	return s.data[from:min(streamBytes, from+s.end-at)]
}

// maxVoters is the number of replicas whose copies count. Further ones are like learners.
const maxVoters = 3

// stored records that a replica has stored everything up to a position.
func (s *stream) stored(replica int, to int64) {
	s.mu.Lock()
	s.copies[replica] = max(s.copies[replica], to)
	var sorted [maxVoters]int64
	voters := sorted[:copy(sorted[:], s.copies)]
	slices.Sort(voters)
	durable, report := voters[(len(voters)-1)/2], s.report
	grew := durable > s.durable
	s.durable = durable
	s.moved.Broadcast()
	s.mu.Unlock()
	if grew {
		report(durable)
	}
}

// onDurable sets a function that is called, not always in order, with how much a majority has stored.
func (s *stream) onDurable(report func(to int64)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.report = report
}

// await waits until a majority has stored everything up to a position.
func (s *stream) await(to int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for s.durable < to {
		s.moved.Wait()
	}
}
