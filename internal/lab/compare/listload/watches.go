package listload

import (
	"context"
	"errors"
	"fmt"
	"sync"
)

// watches is a group of running watches. The first that fails ends all.
type watches struct {
	server  Server
	ctx     context.Context
	cancel  context.CancelCauseFunc
	running sync.WaitGroup
	// starting has an element for each watch that is not established yet.
	starting chan struct{}
}

var (
	errStopped  = errors.New("watches stopped")
	errReplayed = errors.New("list replayed")
)

// newWatches returns an empty group. The caller must call stop.
func newWatches(ctx context.Context, s Server) *watches {
	w := &watches{server: s, starting: make(chan struct{}, connectsAtOnce)}
	w.ctx, w.cancel = context.WithCancelCause(ctx)
	return w
}

// watchEnd starts a watch at the end of the list.
func (w *watches) watchEnd(deliver func(value []byte) error) {
	w.start(func(established func()) error {
		return w.server.Watch(w.ctx, Watch{Established: established, Deliver: deliver})
	})
}

// replay starts a reader that watches the list from its start, and begins again after
// the given number of values of the given size. It calls received for each of them.
func (w *watches) replay(entries, size int, received func()) {
	w.start(func(established func()) error {
		for w.ctx.Err() == nil {
			left := entries
			err := w.server.Watch(w.ctx, Watch{FromStart: true, Established: established, Deliver: func(value []byte) error {
				if len(value) != size {
					return nil // it tested the system's start
				}
				received()
				if left--; left == 0 {
					return errReplayed
				}
				return nil
			}})
			if !errors.Is(err, errReplayed) {
				return err
			}
		}
		return nil
	})
}

// start runs a reader in the background. It blocks while too many are not established.
func (w *watches) start(reader func(established func()) error) {
	if !w.addStarting() {
		return
	}
	established := sync.OnceFunc(func() { <-w.starting })
	w.running.Go(func() {
		if err := reader(established); err != nil {
			w.cancel(fmt.Errorf("watch the list: %w", err))
		}
	})
}

// addStarting adds an element to w.starting, and reports false if the group ends first.
func (w *watches) addStarting() bool {
	select {
	case w.starting <- struct{}{}:
		return true
	case <-w.ctx.Done():
		return false
	}
}

// waitEstablished waits until all watches are established. No watch may be started after it.
func (w *watches) waitEstablished() error {
	// The channel can be filled only once every watch has removed its element.
	for range cap(w.starting) {
		w.addStarting()
	}
	return context.Cause(w.ctx)
}

// stop ends all watches, and returns the error of one that failed earlier.
func (w *watches) stop() error {
	w.cancel(errStopped)
	w.running.Wait()
	if err := context.Cause(w.ctx); !errors.Is(err, errStopped) {
		return err
	}
	return nil
}
