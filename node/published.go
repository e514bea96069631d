package node

import (
	"sync"
	"sync/atomic"

	"paxos/list"
	"paxos/protocol"
)

// published is the part of the machine's state that other goroutines may read without the loop.
type published struct {
	view    atomic.Pointer[publishedView]
	full    atomic.Pointer[error] // wraps ErrFull; nil: no disk is nearly full
	gone    atomic.Bool           // removed from the cluster
	witness bool                  // this server has no list; never changes
	step    atomic.Int64          // Machine.caughtUpAt

	mu   sync.Mutex
	next chan struct{} // closed at the next change; nil: no goroutine waits
}

type publishedView struct {
	list.View
	applied protocol.Instance
	members list.Members
	front   list.Front // as values, also of a list without entries
	values  uint64
}

// refuses returns why commands are refused now, or nil if they are not.
func (s *published) refuses() error {
	switch {
	case s.witness:
		return ErrWitness
	case s.gone.Load():
		return ErrRemoved
	}
	if full := s.full.Load(); full != nil {
		return *full
	}
	return nil
}

// publish publishes the current list, if it has changed.
func (s *published) publish(m *Machine) {
	s.full.Store(m.fullError())
	s.step.Store(int64(m.caughtUpAt))
	if m.newMembers || s.view.Load() == nil {
		s.gone.Store(m.removed())
	}
	last := s.view.Load()
	if last != nil && last.applied == m.List.Applied() {
		return
	}
	s.view.Store(&publishedView{View: m.List.View(), applied: m.List.Applied(), members: m.List.Members(), front: m.List.Front(), values: m.List.Values()})
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.next != nil {
		close(s.next)
		s.next = nil
	}
}

func (s *published) changed() <-chan struct{} {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.next == nil {
		s.next = make(chan struct{})
	}
	return s.next
}
