package engine

import (
	"errors"
	"io"
	"sync"
	"testing"

	"paxos/list"
	"paxos/storage"
)

// restored is a machine whose Restore is defined by the test.
type restored struct {
	restore func(call int, e *Engine, from io.Reader) error
	started chan *Engine
	engine  *Engine
	calls   int
	whole   bool // set by the test; guarded like any machine's state
}

func (m *restored) Apply([]byte) any         { return nil }
func (m *restored) Snapshot(io.Writer) error { return nil }
func (m *restored) Restore(from io.Reader) error {
	if m.engine == nil {
		m.engine = <-m.started
	}
	m.calls++
	m.whole = false
	return m.restore(m.calls, m.engine, from)
}

// startRestoring starts a node whose store has an image and a few later entries.
func startRestoring(t *testing.T, m *restored) *Engine {
	t.Helper()
	n := often(newNodes(t, 1))[0]
	n.start()
	overwrite(t, n, 200)
	for range 4 {
		propose(t, n, "short")
	}
	n.stop()
	m.started = make(chan *Engine, 1)
	n.options.Machine = m
	e, err := launch(patient(t), n.options)
	must(t, err)
	t.Cleanup(func() { _ = e.Stop() })
	m.started <- e
	return e
}

// replaceImages writes two newer images, so that the older ones are dropped.
func replaceImages(t *testing.T, e *Engine) {
	for range 2 {
		w, err := e.node.BeginImage()
		if err == nil {
			err = w.Put(storage.Piece{Data: list.EncodePiece(nil, []byte("newer")), Bytes: 5})
		}
		if err == nil {
			err = w.Finish(e.node.Images().Newest.Index + 1)
		}
		if err != nil {
			t.Error(err)
		}
	}
}

// The machine also ignores the error of reading the image.
func TestAnImageThatIsReplacedWhileItIsReadIsNotSeen(t *testing.T) {
	simulate(t, func(t *testing.T) {
		var looks sync.WaitGroup
		m := &restored{}
		m.restore = func(call int, e *Engine, from io.Reader) error {
			if call == 1 {
				looks.Go(func() {
					e.Look(func() {
						if !m.whole {
							t.Error("Look saw a partially restored machine")
						}
					})
				})
				replaceImages(t, e)
			}
			data, err := io.ReadAll(from)
			m.whole = string(data) == "newer"
			if m.whole != (call == 2) || m.whole != (err == nil) {
				t.Errorf("Restore %d read %d bytes: %v", call, len(data), err)
			}
			return nil
		}
		e := startRestoring(t, m)
		err := e.Query(patient(t), func() {
			if !m.whole {
				t.Error("Query saw a partially restored machine")
			}
		})
		looks.Wait()
		if err != nil || m.calls != 2 {
			t.Errorf("after %d calls of Restore: %v", m.calls, err)
		}
	})
}

func TestNobodyLooksAtAMachineThatCouldNotBeRestored(t *testing.T) {
	simulate(t, func(t *testing.T) {
		var looks sync.WaitGroup
		never := func() { t.Error("a machine that could not be restored was read") }
		m := &restored{}
		m.restore = func(_ int, e *Engine, _ io.Reader) error {
			looks.Go(func() { e.Look(never) })
			looks.Go(func() {
				if err := e.Query(patient(t), never); err == nil {
					t.Error("Query succeeded, want an error")
				}
			})
			return errBroken
		}
		e := startRestoring(t, m)
		<-e.Done()
		looks.Wait()
		e.Look(never)
		// A Query whose Read has already succeeded gets this error.
		if err := e.look(patient(t), never); !errors.Is(err, ErrMachine) || !errors.Is(err, errBroken) {
			t.Errorf("look: %v", err)
		}
	})
}

func TestStopDoesNotWaitForARestore(t *testing.T) {
	simulate(t, func(t *testing.T) {
		m := &restored{}
		m.restore = func(_ int, e *Engine, from io.Reader) error {
			e.cancel() // the first step of Stop
			data, err := io.ReadAll(from)
			if len(data) > 0 || !errors.Is(err, ErrStopped) {
				t.Errorf("Restore read %d bytes: %v", len(data), err)
			}
			return err
		}
		e := startRestoring(t, m)
		_ = e.reader.Wait(patient(t), e.node, 1)
		if err := e.Stop(); err != nil {
			t.Errorf("Stop: %v", err)
		}
		if err := e.look(patient(t), func() { t.Error("the machine was read after Stop") }); !errors.Is(err, ErrStopped) {
			t.Errorf("look: %v, want ErrStopped", err)
		}
	})
}

func TestStopReturnsTheErrorOfARestoreThatFailsMeanwhile(t *testing.T) {
	simulate(t, func(t *testing.T) {
		stopped := make(chan error)
		m := &restored{}
		m.restore = func(_ int, e *Engine, _ io.Reader) error {
			stopping, cancel := make(chan struct{}), e.cancel
			e.cancel = func() { cancel(); close(stopping) }
			go func() { stopped <- e.Stop() }()
			<-stopping
			return errBroken
		}
		startRestoring(t, m)
		if err := <-stopped; !errors.Is(err, errBroken) {
			t.Errorf("Stop: %v", err)
		}
	})
}
