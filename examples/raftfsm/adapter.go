package raftfsm

import (
	"bytes"
	"errors"
	"io"

	"github.com/hashicorp/raft"

	"paxos/engine"
)

// Machine is an engine.Batcher and an engine.Snapshotter.
type Machine struct {
	FSM  raft.FSM
	Base uint64 // the last index of the old cluster; the same on all nodes, for ever
}

func (m Machine) ApplyBatch(entries []engine.Entry) {
	for i, e := range entries {
		data := bytes.Clone(e.Command) // an FSM may keep it
		entries[i].Result = m.FSM.Apply(&raft.Log{Index: m.Base + e.Index + 1, Data: data, AppendedAt: e.Time})
	}
}

func (m Machine) Apply([]byte) any          { panic("the engine calls ApplyBatch") }
func (m Machine) Restore(r io.Reader) error { return m.FSM.Restore(io.NopCloser(r)) }

func (m Machine) PrepareSnapshot() (engine.Snapshot, error) {
	s, err := m.FSM.Snapshot()
	return snapshot{s}, err
}

func (m Machine) Snapshot(w io.Writer) error {
	s, err := m.PrepareSnapshot()
	if err != nil {
		return err
	}
	defer s.Release()
	return s.Persist(w)
}

type snapshot struct{ raft.FSMSnapshot }

func (s snapshot) Persist(w io.Writer) error {
	to := &sink{Writer: w}
	err := s.FSMSnapshot.Persist(to)
	return errors.Join(err, to.err)
}

type sink struct {
	io.Writer
	err error
}

func (s *sink) ID() string    { return "image" }
func (s *sink) Close() error  { return nil }
func (s *sink) Cancel() error { s.err = errors.New("the FSM cancelled its snapshot"); return nil }
