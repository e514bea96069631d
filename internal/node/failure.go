package node

import "context"

// failure is the first error of any goroutine of a process, which ends
// the process (rule 9). It wakes the event loop, wherever that waits.
type failure struct {
	context.Context // done when there is an error
	cancel          context.CancelCauseFunc
	wake            func()
}

func newFailure(wake func()) *failure {
	ctx, cancel := context.WithCancelCause(context.Background())
	return &failure{ctx, cancel, wake}
}

func (f *failure) fail(err error) {
	f.cancel(err)
	f.wake()
}

// reason returns the error, or nil if there is none.
func (f *failure) reason() error { return context.Cause(f) }
