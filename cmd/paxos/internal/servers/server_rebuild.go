package servers

import (
	"context"
	"errors"
	"time"

	"paxos/cmd/paxos/internal/cli"
	"paxos/engine"
	"paxos/internal/sys/system"
)

// restartPause is the time between the failure of a store and the next start.
const restartPause = 500 * time.Millisecond

// holdLine is how long a starting server keeps the port of the line that it has detected.
// Otherwise another server that starts on this host would take that line for its own.
const holdLine = 5 * time.Second

// awaitsStore reports whether a server that is not in the cluster file may start without a store.
func (f *serverFlags) awaitsStore() bool { return (f.autoRebuild || f.initAll) && f.dataDir != "" }

// serveAndRebuild is startAndServe for --auto-rebuild. If the store fails, it starts the engine again, which rebuilds it.
func (s *listServer) serveAndRebuild(ctx context.Context) error {
	for {
		life := *s // the goroutines of an earlier life may still use theirs
		e, err := life.start(ctx)
		if err != nil {
			return cli.IgnoreIfStopped(ctx, err)
		}
		s.listener = nil // serve closes it
		err = life.serve(ctx, e)
		if !errors.Is(err, engine.ErrDamaged) && !errors.Is(err, engine.ErrNotVoting) {
			return err
		}
		life.log.Error("the store has failed; starting again to rebuild it", "error", err)
		s.metrics.Close()
		if system.Sleep(ctx, restartPause) != nil {
			return nil
		}
		if s.metrics, err = s.flags.monitoring.Listen(); err != nil {
			return err
		}
	}
}

// start starts the engine. That may wait long for a majority, so the port refuses clients meanwhile, instead of keeping them waiting.
func (s *listServer) start(ctx context.Context) (*engine.Engine, error) {
	keep := func() bool { return false }
	if held := s.listener; held != nil {
		var delay time.Duration
		if s.flags.node == "" {
			delay = holdLine
		}
		keep = time.AfterFunc(delay, func() { _ = held.Close() }).Stop
	}
	e, err := engine.Start(ctx, s.engineOptions())
	if err != nil || keep() {
		return e, err
	}
	if err := s.listenAgain(ctx); err != nil {
		return nil, errors.Join(err, e.Stop())
	}
	return e, nil
}

// listenAgain takes the server's address back. Another server on this host may hold it while it detects its own line.
func (s *listServer) listenAgain(ctx context.Context) (err error) {
	for end := time.Now().Add(discoverTimeout); ; time.Sleep(discoverPause) {
		if s.listener, err = s.listen(); err == nil || ctx.Err() != nil || time.Now().After(end) {
			return err
		}
	}
}
