package bench

import (
	"context"
	"io"

	"golang.org/x/sync/errgroup"

	"paxos/internal/lab/bench/load"
	"paxos/internal/lab/local/cluster"
	"paxos/internal/node/submit"
	"paxos/internal/sys/config"
	"paxos/protocol"
	"paxos/server/listclient"
	"paxos/server/value"
)

// load generates the load in the leader's process, so there is no leader between two loads.
func (c roleCluster) load(ctx context.Context, o *GrowthOptions, commands uint64) ([]Result, Readings, error) {
	stopSampling := SampleUsage(SampleOptions{Processes: c.Living, Every: sampleEvery, Stores: true})
	results, err := c.loadFromLeader(ctx, o.phases(commands)...)
	return results, stopSampling(), err
}

// phases returns one phase per sample of a run.
func (o *GrowthOptions) phases(commands uint64) (all []load.Phase) {
	for left := commands; left > 0; left -= min(left, o.Every) {
		all = append(all, load.Phase{InFlight: o.InFlight, Bytes: o.Bytes, Commands: min(left, o.Every)})
	}
	all[0].Warmup = warmup
	return all
}

// Each additional session submits sessionValues values, sessionWindow of them in flight,
// and sessionsAtOnce sessions run concurrently. This scatters a session's values over
// the list, as with many clients, so that the session takes space in every checkpoint.
const (
	sessionValues  = protocol.SessionWindow
	sessionsAtOnce = 16
	sessionWindow  = 64
)

// open runs one client per session, which submits its values and ends.
func (c roleCluster) open(ctx context.Context, o *GrowthOptions, sessions int) error {
	if sessions == 0 {
		return nil
	}
	p, err := c.startLeader(ctx)
	if err != nil {
		return err
	}
	conf, err := config.Load(nil, c.ConfigPath())
	if err != nil {
		return err
	}
	if err := runSeveral(ctx, sessions, func(ctx context.Context) error { return runClient(ctx, conf, o.Bytes) }); err != nil {
		return err
	}
	return p.Stop()
}

// runSeveral calls do count times, sessionsAtOnce at a time, until one fails.
func runSeveral(ctx context.Context, count int, do func(context.Context) error) error {
	calls, ctx := errgroup.WithContext(ctx)
	calls.SetLimit(sessionsAtOnce)
	for range count {
		calls.Go(func() error {
			if ctx.Err() != nil {
				return ctx.Err()
			}
			return do(ctx)
		})
	}
	return calls.Wait()
}

// runClient runs a client that submits sessionValues values of the given size.
func runClient(ctx context.Context, c config.Config, size int) error {
	o, err := cluster.Client(c)
	if err != nil {
		return err
	}
	payload, left := make([]byte, size), sessionValues
	o.Window = sessionWindow
	o.Next = func() ([]byte, error) {
		if left--; left < 0 {
			return nil, io.EOF
		}
		return payload, nil
	}
	_, err = submit.Run(ctx, o)
	return err
}

// open runs one client per session, which appends its values and ends.
func (c *listCluster) open(ctx context.Context, o *GrowthOptions, sessions int) error {
	return runSeveral(ctx, sessions, func(ctx context.Context) error { return c.fillSession(ctx, o.Bytes) })
}

// fillSession opens a session and appends to it, sessionWindow values at a time.
func (c *listCluster) fillSession(ctx context.Context, size int) error {
	client, err := listclient.New(listclient.Config{Servers: c.Addresses()})
	if err != nil {
		return err
	}
	defer client.Close()
	for range sessionValues / sessionWindow {
		some := make([]value.Value, sessionWindow)
		for i := range some {
			some[i] = c.nextValue(size)
		}
		if _, err := client.AppendAll(ctx, some); err != nil {
			return err
		}
	}
	return nil
}

// load appends values through one Go client, with one caller per command in flight.
func (c *listCluster) load(ctx context.Context, o *GrowthOptions, commands uint64) ([]Result, Readings, error) {
	stopSampling := SampleUsage(SampleOptions{Processes: c.Living, Every: sampleEvery, Stores: true})
	var results []Result
	for _, p := range o.phases(commands) {
		p.Warmup = 0 // only a proposer is new at each load
		r, err := load.Run(ctx, p, func(ctx context.Context, _ int, _ []byte) error {
			_, err := c.client.Append(ctx, c.nextValue(o.Bytes))
			return err
		})
		if err != nil {
			return nil, stopSampling(), err
		}
		results = append(results, resultOf(r))
	}
	return results, stopSampling(), nil
}

// nextValue returns a random value of the given size. It is safe for concurrent use.
func (c *listCluster) nextValue(size int) value.Value {
	return value.String(string(load.Payload(0, c.values.Add(1), size)))
}
