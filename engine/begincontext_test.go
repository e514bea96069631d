package engine

import (
	"context"
	"encoding/binary"
	"errors"
	"sync"
	"testing"
	"time"

	"paxos/internal/apply"
)

// ordered starts a node whose machine returns the difference between each
// command's number and the previous one. It applies nothing until hold is closed.
func ordered(t *testing.T, hold chan struct{}) *Engine {
	t.Helper()
	last := uint64(0)
	o := newNodes(t, 1)[0].options
	o.Mount, o.Machine = true, applying(func(command []byte) any {
		<-hold
		if len(command) != 8 {
			return nil
		}
		now := binary.BigEndian.Uint64(command)
		step := int64(now - last)
		last = now
		return step
	})
	e, err := Start(patient(t), o)
	must(t, err)
	t.Cleanup(func() { _ = e.Stop() })
	return e
}

func TestBeginContextWaitsInsteadOfRefusing(t *testing.T) {
	simulate(t, func(t *testing.T) {
		hold := make(chan struct{})
		e := ordered(t, hold)
		others := make([]Pending, 3*apply.MaxWaiting) // fill the capacity available without waiting
		for i := range others {
			others[i] = e.Begin([]byte("x"))
		}
		const count = 3 * apply.MaxWaiting
		pending := make(chan Pending, count)
		go func() {
			defer close(pending)
			for n := range uint64(count) {
				p, err := e.BeginContext(patient(t), binary.BigEndian.AppendUint64(nil, n+1))
				if err != nil {
					t.Errorf("command %d: %v", n, err)
					return
				}
				pending <- p
			}
		}()
		time.Sleep(time.Second)
		over, cancel := context.WithCancel(patient(t))
		cancel()
		refused := 0
		for _, p := range others {
			if _, err := p.Wait(over); errors.Is(err, ErrBusy) {
				refused++
			}
		}
		if begun := len(pending); refused == 0 || begun == count {
			t.Errorf("%d other commands refused, %d of %d commands begun; want some refused and some still waiting", refused, begun, count)
		}
		close(hold)
		n := 0
		for p := range pending {
			if step, err := p.Wait(patient(t)); err != nil || step != int64(1) {
				t.Fatalf("command %d: difference %v from the previous command, want 1: %v", n, step, err)
			}
			n++
		}
	})
}

// fillQueue begins commands until one has to wait, and returns them with the error of that one.
func fillQueue(t *testing.T, e *Engine) (begun []Pending, _ error) {
	command := make([]byte, MaxCommand)
	for {
		ctx, cancel := context.WithTimeout(patient(t), 300*time.Millisecond)
		p, err := e.BeginContext(ctx, command)
		cancel()
		if err != nil {
			return begun, err
		}
		begun = append(begun, p)
	}
}

func TestBeginContextWaitsAsLongAsItsContext(t *testing.T) {
	simulate(t, func(t *testing.T) {
		hold := make(chan struct{})
		e := ordered(t, hold)
		if _, err := fillQueue(t, e); !errors.Is(err, ErrNotDone) || !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("queue full: %v", err)
		}
		if _, err := e.BeginContext(patient(t), make([]byte, MaxCommand+1)); !errors.Is(err, ErrNotDone) || !errors.Is(err, ErrTooLong) {
			t.Errorf("too long: %v", err)
		}
		waiting := make(chan error)
		go func() {
			_, err := e.BeginContext(patient(t), make([]byte, MaxCommand))
			waiting <- err
		}()
		e.node.Fail(errBroken)
		if err := <-waiting; !errors.Is(err, ErrNotDone) || !errors.Is(err, ErrStopped) {
			t.Errorf("after the engine failed: %v", err)
		}
		close(hold)
	})
}

// Without a majority, callers cancel commands that are waiting. Their space must be freed.
func TestACommandThatIsWithdrawnMakesRoom(t *testing.T) {
	simulate(t, func(t *testing.T) {
		nodes := newNodes(t, 3)
		nodes[0].start()
		// Commands in flight keep their share, so others must fill the window first.
		ctx, cancel := context.WithCancel(patient(t))
		cancel()
		for full := false; !full; {
			p := nodes[0].Begin(make([]byte, MaxCommand))
			nodes[0].Status()
			waiting := nodes[0].Status().Waiting // after a whole turn of the loop
			_, _ = p.Wait(ctx)
			nodes[0].Status()
			full = nodes[0].Status().Waiting < waiting
		}
		fill := func() {
			var pending []Pending
			for range 50 {
				p, err := nodes[0].BeginContext(patient(t), make([]byte, MaxCommand))
				must(t, err)
				pending = append(pending, p)
			}
			rest, _ := fillQueue(t, nodes[0].Engine)
			pending = append(pending, rest...)
			for _, p := range pending {
				if _, err := p.Wait(ctx); err == nil {
					t.Error("command decided without a majority")
				}
			}
		}
		for range 4 {
			fill()
		}
		nodes[1].start()
		var callers sync.WaitGroup
		for range 8 {
			callers.Go(func() {
				for range 125 {
					p, err := nodes[0].BeginContext(patient(t), make([]byte, MaxCommand))
					if err == nil {
						_, err = p.Wait(patient(t))
					}
					if err != nil {
						t.Error(err)
						return
					}
				}
			})
		}
		callers.Wait()
	})
}

// Rule 8: the results of decided commands wait in memory.
func TestBeginRefusesCommandsWhileTheMachineIsFarBehind(t *testing.T) {
	simulate(t, func(t *testing.T) {
		hold := make(chan struct{})
		defer close(hold)
		e := ordered(t, hold)
		for range apply.MaxWaiting/1000 + 2 { // in steps, so that no queue before the list is full
			for range 1000 {
				e.Begin(nil)
			}
			time.Sleep(time.Second)
		}
		if _, err := e.Begin(nil).Wait(patient(t)); !errors.Is(err, ErrBusy) || !errors.Is(err, ErrNotDone) {
			t.Errorf("%v, want ErrBusy", err)
		}
	})
}
