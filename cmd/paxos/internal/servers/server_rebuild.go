package servers

import (
	"context"
	"errors"
	"time"

	"paxos/cmd/paxos/internal/cli"
	"paxos/engine"
)

// restartPause is the time between the failure of a store and the next start.
const restartPause = 500 * time.Millisecond

// rebuildsFolder reports whether a server that is not in the cluster file may start without a store.
func (f *serverFlags) rebuildsFolder() bool { return f.autoRebuild && f.dataDir != "" }

// serveAndRebuild is startAndServe for --auto-rebuild. If the store fails, it starts the engine again, which rebuilds it.
func (s *listServer) serveAndRebuild(ctx context.Context) error {
	// A start may wait long for a majority. Meanwhile the port must refuse clients, not keep them waiting.
	if err := s.listener.Close(); err != nil {
		return err
	}
	for restarted := false; ; restarted = true {
		life := *s // the goroutines of an earlier life may still use theirs
		life.security = *s.live.now.Load()
		o := life.engineOptions()
		if restarted { // the folder may have been deleted, and these flags are for a first start
			o.Init = false
			o.Join = false
		}
		e, err := engine.Start(ctx, o)
		if err != nil {
			return cli.IgnoreIfStopped(ctx, err)
		}
		if err := life.listenAgain(ctx); err != nil {
			return errors.Join(cli.IgnoreIfStopped(ctx, err), e.Stop())
		}
		err = life.serve(ctx, e)
		if !errors.Is(err, engine.ErrDamaged) && !errors.Is(err, engine.ErrNotVoting) {
			return err
		}
		life.log.Error("the store has failed; starting again to rebuild it", "error", err)
		s.metrics.Close()
		select {
		case <-time.After(restartPause):
		case <-ctx.Done():
			return nil
		}
		if s.metrics, err = s.flags.monitoring.Listen(); err != nil {
			return err
		}
	}
}

// listenAgain takes the server's address back. Another server on this host may hold it while it detects its own line.
func (s *listServer) listenAgain(ctx context.Context) (err error) {
	for end := time.Now().Add(discoverTimeout); ; time.Sleep(discoverPause) {
		if s.listener, err = listenOn(s.self, s.flags.listen); err == nil || ctx.Err() != nil || time.Now().After(end) {
			return err
		}
	}
}
