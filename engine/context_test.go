package engine

import (
	"context"
	"errors"
	"testing"
	"time"
)

func TestNobodyWaitsLongerThanItsContextForABusyMachine(t *testing.T) {
	simulate(t, func(t *testing.T) {
		n := newNodes(t, 1)[0]
		applying, hold := make(chan struct{}), make(chan struct{})
		n.machine.before = func(command []byte) {
			if string(command) == "slow" {
				close(applying)
				<-hold
			}
		}
		n.start()
		slow := n.Begin([]byte("slow"))
		<-applying
		ctx, cancel := context.WithTimeout(patient(t), 10*time.Millisecond)
		defer cancel()
		never := func() { t.Error("the machine was read while it applied a command") }
		if err := n.LookContext(ctx, never); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("during a command: %v", err)
		}
		if err := n.LookContext(ctx, never); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("with a context that has ended: %v", err)
		}
		looked := make(chan error)
		seen := uint64(0)
		go func() { looked <- n.LookContext(patient(t), func() { seen = n.machine.Count }) }()
		close(hold)
		if err := <-looked; err != nil {
			t.Error(err)
		}
		if _, err := slow.Wait(patient(t)); err != nil {
			t.Error(err)
		}
		if err := n.LookContext(patient(t), func() { seen = n.machine.Count }); err != nil || seen != 1 {
			t.Errorf("after the command: %d commands, %v", seen, err)
		}
	})
}

func TestStatusHasALimitAndAnEnd(t *testing.T) {
	simulate(t, func(t *testing.T) {
		n := startCluster(t, 1)[0]
		if st, err := n.StatusContext(patient(t)); err != nil || len(st.Members) != 1 {
			t.Errorf("got %+v, %v", st, err)
		}
		n.stop()
		if _, err := n.StatusContext(patient(t)); !errors.Is(err, ErrStopped) {
			t.Errorf("after Stop: %v", err)
		}
	})
}
