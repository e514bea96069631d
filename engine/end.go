package engine

import (
	"context"
	"errors"
	"fmt"
)

// end ends everything. Further calls return at once. reason is the error that
// caused it, if there is one besides the node's own.
func (e *Engine) end(reason error) {
	if e.ending.Swap(true) {
		return
	}
	e.cancel()
	e.logFailure(reason)
	e.goroutines.Wait() // they use the node and set failure, and joinLater's goroutine may still start the node
	err := errors.Join(reason, e.failure)
	if e.hasJoined() {
		err = errors.Join(err, e.node.Stop())
		err = errors.Join(err, e.rebuilder.noteEnd(err))
	}
	err = errors.Join(err, e.peers.close())
	e.logFailure(err)
	e.peers.wait()
	e.leaders.set(Leader{})
	e.leaders.close()
	e.memberList.close()
	e.options.endLog()
	e.mu.Lock()
	e.err = e.options.rewordEnd(err)
	e.mu.Unlock()
	close(e.ended)
	e.options.host.remove(e)
}

// Stop shuts the node down cleanly: the machine finishes its current command, a leader
// transfers its leadership, and buffered data is made durable. It returns the error
// that ended the engine, or nil if Stop did. Commands in flight fail with ErrUnknown.
func (e *Engine) Stop() error { return e.Shutdown(context.Background()) }

// Shutdown is Stop with a limit: if ctx ends first, it returns ctx's error. The engine continues to
// stop, but may wait for ever for a machine that hangs. The process can then exit: nothing that was
// acknowledged is lost.
func (e *Engine) Shutdown(ctx context.Context) error {
	go e.end(nil)
	select {
	case <-e.ended:
	case <-ctx.Done():
		select {
		case <-e.ended:
		default:
			return fmt.Errorf("stop: the node is still stopping: %w", context.Cause(ctx))
		}
	}
	return e.Err()
}

// Done returns a channel that is closed when the engine has ended, by Stop or by an error.
func (e *Engine) Done() <-chan struct{} { return e.ended }

// Err returns the error that ended the engine, such as a disk failure. It is
// nil after a clean Stop, and until Done is closed.
func (e *Engine) Err() error {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.err
}
