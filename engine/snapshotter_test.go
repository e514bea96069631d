package engine

import (
	"encoding/gob"
	"errors"
	"io"
	"maps"
	"sync/atomic"
	"testing"
	"time"

	"paxos/internal/lab/testbed"
)

// snapshotter is a registers machine that applies commands while its snapshots are written.
type snapshotter struct {
	*registers
	t       *testing.T
	persist func(view state, w io.Writer) error
	inUse   atomic.Bool // a Snapshot has not been released yet
}

func (m *snapshotter) Snapshot(io.Writer) error {
	m.t.Error("Snapshot was called on a Snapshotter")
	return errBroken
}

func (m *snapshotter) PrepareSnapshot() (Snapshot, error) {
	if m.inUse.Swap(true) {
		m.t.Error("a second snapshot before the first was released")
	}
	view := m.state
	view.Values = maps.Clone(view.Values)
	return &preparedState{m, view}, nil
}

func (m *snapshotter) Restore(from io.Reader) error {
	if m.inUse.Load() {
		m.t.Error("restored before the snapshot was released")
	}
	return m.registers.Restore(from)
}

type preparedState struct {
	m    *snapshotter
	view state
}

func (s *preparedState) Persist(w io.Writer) error {
	if s.view.Count == 0 { // the initial state, which is not for an image
		return encode(s.view, w)
	}
	return s.m.persist(s.view, w)
}

func (s *preparedState) Release() {
	if !s.m.inUse.Swap(false) {
		s.m.t.Error("released twice")
	}
}

func encode(view state, w io.Writer) error { return gob.NewEncoder(w).Encode(view) }

// startSnapshotter starts a node whose snapshots are written by persist.
func startSnapshotter(t *testing.T, n *testNode, persist func(state, io.Writer) error) *snapshotter {
	t.Helper()
	n.machine = &registers{}
	m := &snapshotter{registers: n.machine, t: t, persist: persist}
	n.options.Machine = m
	e, err := Start(patient(t), n.options)
	must(t, err)
	n.Engine = e
	return m
}

// untilItFails writes until a write fails.
func untilItFails(w io.Writer) error {
	for end := time.Now().Add(time.Minute); time.Now().Before(end); time.Sleep(time.Millisecond) {
		if _, err := w.Write(make([]byte, 1024)); err != nil {
			return err
		}
	}
	return errors.New("no write has failed within a minute")
}

func TestCommandsAreAppliedWhileASnapshotIsWritten(t *testing.T) {
	simulate(t, func(t *testing.T) {
		n := often(newNodes(t, 1))[0]
		began, finish := make(chan state, 1), make(chan struct{})
		persist := func(view state, w io.Writer) error {
			began <- view
			<-finish
			return encode(view, w)
		}
		startSnapshotter(t, n, persist)
		overwrite(t, n, 150)
		view := <-began
		overwrite(t, n, 3000)
		if images := n.node.Images(); images.Newest.Index != 0 || images.Kept != 0 {
			t.Errorf("before the image is complete: %+v", images)
		}
		close(finish)
		eventually(t, "there is an image", func() bool { return n.node.Images().Newest.Index > 0 })
		if index := n.node.Images().Newest.Index; index != view.Count {
			t.Errorf("image has index %d, but %d commands", index, view.Count)
		}
		n.stop()
		n.start()
		agree(t, []*testNode{n}, 3150)
		if n.machine.restores.Load() != 1 {
			t.Error("the state was not restored from the image")
		}
	})
}

func TestStopEndsASnapshotInTheBackground(t *testing.T) {
	simulate(t, func(t *testing.T) {
		n := often(newNodes(t, 1))[0]
		began, failed := make(chan struct{}), make(chan error, 1)
		m := startSnapshotter(t, n, func(_ state, w io.Writer) error {
			close(began)
			failed <- untilItFails(w)
			return nil // even if the machine ignores the error
		})
		overwrite(t, n, 150)
		<-began
		n.stop()
		if err := <-failed; !errors.Is(err, ErrStopped) || m.inUse.Load() {
			t.Errorf("the writer returned %v; still in use: %v", err, m.inUse.Load())
		}
		n.options.SnapshotBytes = 1 << 30 // write no further image
		n.start()
		if newest := n.node.Images().Newest; newest.Index != 0 {
			t.Errorf("incomplete image was kept: %+v", newest)
		}
		agree(t, []*testNode{n}, 150)
	})
}

func TestANewerImageEndsASnapshotInTheBackground(t *testing.T) {
	simulate(t, func(t *testing.T) {
		nodes := often(newNodes(t, 3))
		lonely := nodes[2]
		began, ended := make(chan struct{}), make(chan error, 1)
		calls := 0
		startSnapshotter(t, lonely, func(view state, w io.Writer) error {
			if calls++; calls > 1 {
				return encode(view, w)
			}
			close(began)
			err := untilItFails(w)
			ended <- err
			return err
		})
		nodes[0].start()
		nodes[1].start()
		overwrite(t, nodes[0], 1500)
		<-began
		network := testbed.NetworkOf(t)
		network.Partition(lonely.options.Self)
		outrun(t, nodes[:2])
		network.Heal()
		if err := <-ended; !errors.Is(err, ErrStopped) {
			t.Errorf("the writer returned %v", err)
		}
		agree(t, nodes, 9500)
		f, _ := lonely.MachineFigures()
		if f.Restores == 0 || f.ImageFailures != 0 {
			t.Errorf("%+v", f)
		}
		overwrite(t, nodes[0], 1000)
		eventually(t, "it writes images again", func() bool { f, _ := lonely.MachineFigures(); return f.Images > 0 })
	})
}

func TestASnapshotInTheBackgroundThatFailsIsTriedAgain(t *testing.T) {
	simulate(t, func(t *testing.T) {
		n := often(newNodes(t, 1))[0]
		var works atomic.Bool
		m := startSnapshotter(t, n, func(view state, w io.Writer) error {
			if !works.Load() {
				return errBroken
			}
			return encode(view, w)
		})
		failures := func() uint64 { f, _ := n.MachineFigures(); return f.ImageFailures }
		overwrite(t, n, 1000)
		eventually(t, "Persist has failed", func() bool { return failures() > 0 })
		works.Store(true)
		overwrite(t, n, 1000)
		eventually(t, "there is an image", func() bool { return n.node.Images().Newest.Index > 0 && !m.inUse.Load() })
		agree(t, []*testNode{n}, 2000)
	})
}
