package listload

import (
	"context"
	"fmt"
	"io"

	"golang.org/x/sync/errgroup"

	"paxos/internal/lab/bench/load"
)

// Generator runs phases on one list, one at a time. The zero value is ready for use.
// Reads need the Generator that ran the Fill.
type Generator struct {
	first       uint64                      // index of the first value of the Fill
	readers     *readers                    // between StartReaders and StopReaders
	stopAppends func() (load.Result, error) // between StartAppends and StopAppends
}

// Run runs a phase. Readers and appends that it starts end with ctx at the latest.
func (g *Generator) Run(ctx context.Context, p load.Phase, s Server) (result load.Result, err error) {
	bounded, cancel := context.WithTimeoutCause(ctx, p.Limit(), fmt.Errorf("%s: not done within %s", p.Op, p.Limit()))
	defer cancel()
	switch {
	case p.Op == load.Fill:
		g.first, err = s.Fill(bounded, p.Entries, valuesOf(p))
	case p.Op == load.Verify:
		err = verify(bounded, p, s, g.first)
	case p.Op.ReadsEntries():
		result, err = read(bounded, p, s, g.first)
	case p.Op == load.Single:
		result, err = appendSingly(bounded, p, s)
	case p.Op == load.Watched:
		result, err = appendWatched(bounded, p, s)
	case p.Op == load.StartReaders && g.readers == nil:
		g.readers, err = startReaders(ctx, p, s)
	case p.Op == load.StopReaders && g.readers != nil:
		result.ReadersPerSecond, err = g.readers.stop()
		g.readers = nil
	case p.Op == load.StartAppends && g.stopAppends == nil:
		g.stopAppends, err = startAppends(ctx, p, s)
	case p.Op == load.StopAppends && g.stopAppends != nil:
		result, err = g.stopAppends()
		g.stopAppends = nil
	default:
		err = fmt.Errorf("unexpected operation %q", p.Op)
	}
	return result, err
}

// connectsAtOnce limits the connections that are being opened, so that no server's backlog overflows.
const connectsAtOnce = 32

// openAll opens a reader or writer for each caller, before the phase's time begins.
// The caller must call closeAll unless there is an error.
func openAll[C io.Closer](ctx context.Context, callers int, open func(context.Context) (C, error)) ([]C, error) {
	all := make([]C, callers)
	var opening errgroup.Group
	opening.SetLimit(connectsAtOnce)
	for i := range all {
		opening.Go(func() error {
			c, err := open(ctx)
			if err == nil {
				all[i] = c
			}
			return err
		})
	}
	if err := opening.Wait(); err != nil {
		closeAll(all)
		return nil, fmt.Errorf("connect %d callers: %w", callers, err)
	}
	return all, nil
}

// closeAll closes what openAll has opened. The measurement has ended, so errors do not matter.
func closeAll[C io.Closer](all []C) {
	for _, c := range all {
		if io.Closer(c) != nil {
			_ = c.Close()
		}
	}
}
