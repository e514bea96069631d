package process

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"syscall"
	"time"
)

// Simulation runs programs inside this process, so that they can run in simulated time.
type Simulation interface {
	// Run runs the program of a spec, and returns its exit code. The end of ctx stands for SIGTERM.
	Run(ctx context.Context, spec Spec, stdout, stderr io.Writer) int
	// Kill keeps a program from cleaning up, and meanwhile calls stop, which returns when the program has ended.
	Kill(spec Spec, stop func())
}

// ErrFailed matches the error of a simulated process whose exit code is not 0.
var ErrFailed = errors.New("exit status")

// NewSimulatedSet returns an empty Set whose processes run inside this one. They have no ID, and can only be stopped or killed.
// The caller must call Close.
func NewSimulatedSet(simulation Simulation) *Set {
	s := NewSet()
	s.pollEvery = 20 * time.Millisecond // simulated waiting is free, but each poll is not
	s.start = func(spec Spec) (*Process, error) { return simulate(spec, simulation) }
	return s
}

func simulate(spec Spec, simulation Simulation) (*Process, error) {
	stdout, stderr, err := spec.openOutputs()
	if err != nil {
		return nil, err
	}
	ctx, terminate := context.WithCancel(context.Background())
	p := &Process{Spec: spec, began: time.Now(), done: make(chan struct{})}
	spec.Args = spec.arguments()
	p.signal = func(signal os.Signal) error {
		switch {
		case p.Ended():
			return os.ErrProcessDone
		case signal == syscall.SIGTERM:
			terminate()
		case signal == os.Kill:
			simulation.Kill(spec, func() {
				terminate()
				<-p.done
			})
		default:
			return errors.ErrUnsupported
		}
		return nil
	}
	go func() {
		defer close(p.done)
		defer terminate()
		defer stdout.Close()
		defer stderr.Close()
		if p.code = simulation.Run(ctx, spec, stdout, stderr); p.code != 0 {
			p.err = fmt.Errorf("%w %d", ErrFailed, p.code)
		}
	}()
	return p, nil
}
