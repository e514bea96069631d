package node

import (
	"cmp"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"

	"paxos/internal/node/machine"
	"paxos/list"
	"paxos/protocol"
)

// published is the part of the machine's state that other goroutines may read without the loop.
type published struct {
	view     atomic.Pointer[publishedView]
	full     atomic.Pointer[error] // wraps ErrFull; nil: commands have room
	stranded atomic.Bool           // space.Limiter.Stranded
	gone     atomic.Bool           // removed from the cluster
	witness  bool                  // this server has no list; never changes
	step     atomic.Int64          // Machine.FreshAt

	founding atomic.Uint64 // Machine.Founding
	bindings atomic.Pointer[[]protocol.StoreBinding]

	mu   sync.Mutex
	next chan struct{} // closed at the next change; nil: no goroutine waits
}

type publishedView struct {
	list.View
	applied    protocol.Instance
	checkpoint protocol.Instance
	members    list.Members
	front      list.Front // as values, also of a list without entries
	values     uint64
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

// refusesReads is refuses for calls that need no space, as long as this server follows the list.
func (s *published) refusesReads() error {
	switch {
	case s.gone.Load():
		return ErrRemoved
	case s.stranded.Load():
		return ErrFullHere
	}
	return nil
}

// publish publishes the current list, if it has changed.
func (s *published) publish(m *machine.Machine) {
	s.publishFounding(m)
	s.full.Store(fullError(m))
	s.stranded.Store(m.Space.Stranded())
	defer s.step.Store(int64(m.FreshAt())) // after the view, or a reader could take an old list for a fresh one
	if m.MembersChanged() || s.view.Load() == nil {
		s.gone.Store(m.Removed())
	}
	last := s.view.Load()
	sameList := last != nil && last.applied == m.List.Applied()
	// A view from before a checkpoint would keep its chunks in memory for as long as the list is idle.
	if sameList && last.checkpoint == m.Checkpoints.Last() {
		return
	}
	s.view.Store(&publishedView{View: m.List.View(), applied: m.List.Applied(), checkpoint: m.Checkpoints.Last(), members: m.List.Members(), front: m.List.Front(), values: m.List.Values()})
	if sameList {
		return
	}
	// Readers are woken after the view is stored, or they would find the old one and wait again.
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

// fullError returns nil, or ErrFull with the servers whose disks are known to be nearly full.
func fullError(m *machine.Machine) *error {
	if !m.Space.Full() {
		if m.Space.Low() {
			return &ErrFullHere
		}
		return nil
	}
	var names []string
	for _, x := range m.LowDisks() {
		names = append(names, fmt.Sprintf("server %s (%s)", x.ID, x.Address))
	}
	return new(fmt.Errorf("%w on %s", ErrFull, cmp.Or(strings.Join(names, " and "), "another server, which the leader's status names (paxos status; Engine.Status)")))
}
