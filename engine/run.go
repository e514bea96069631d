package engine

import (
	"context"
	"errors"
	"slices"

	"github.com/hashicorp/go-hclog"

	"paxos/internal/apply"
)

// onMembers is called by the node's loop when the members or the seeds have changed.
func (e *Engine) onMembers(members []Member) {
	e.transport.SetPeers(e.identity.Peers(members))
	if !slices.Equal(members, e.memberList.get()) {
		e.memberList.set(members)
	}
}

// run starts the goroutines around the node.
func (e *Engine) run() {
	e.joining.Lock() // waits for lookBeforeJoin: the goroutines below change the machine
	close(e.joined)
	e.joining.Unlock()
	ctx := e.life
	e.goroutines.Go(func() { e.members.Run(ctx) })
	if e.reader != nil {
		e.goroutines.Go(func() { e.applyCommands(ctx) })
	}
	if e.rebuilder != nil {
		e.goroutines.Go(func() { e.rebuilder.watch(ctx) })
	}
	if e.clock != nil {
		e.goroutines.Go(func() { e.startClock(ctx) })
	}
	go func() {
		<-e.node.Failed()
		e.logFailure(e.node.Stop()) // at once: end waits for the machine, which may hang
		e.end(nil)                  // callers must not wait for a failed node
	}()
	e.options.host.add(e)
}

// servePeers accepts the connections of other nodes, unless the caller or a Host does.
func (e *Engine) servePeers(log hclog.Logger) {
	if e.peers == nil {
		return
	}
	go func() {
		if err := e.peers.serve(e.PeerHandler(), log); err != nil {
			e.end(err)
		}
	}()
}

// applyCommands passes the list to the machine, and ends the engine if that fails.
func (e *Engine) applyCommands(ctx context.Context) {
	err := apply.ErrExited // unless Run returns
	defer func() { e.readerEnded(err) }()
	err = e.reader.Run(ctx, e.node)
}

// readerEnded ends the engine, unless the reader has ended because of that.
func (e *Engine) readerEnded(err error) {
	switch {
	case errors.Is(err, ErrMachine):
		e.failure = err
		go e.end(nil) // end waits for this goroutine
	case !errors.Is(err, ErrStopped):
		e.node.Fail(err) // like every failure of the store (rule 9)
	}
}

// inBackground runs write while applyCommands continues. An error ends the node (rule 9).
func (e *Engine) inBackground(write func() error) (wait func()) {
	done := make(chan struct{})
	e.goroutines.Go(func() {
		defer close(done)
		err := apply.ErrExited // unless write returns
		defer func() {
			if err != nil {
				e.node.Fail(err)
			}
		}()
		err = write()
	})
	return func() { <-done }
}
