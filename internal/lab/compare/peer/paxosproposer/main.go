package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"

	"github.com/hashicorp/go-hclog"

	"paxos/internal/lab/bench/load"
	"paxos/internal/lab/compare/replica"
	"paxos/internal/lab/local/cluster"
	"paxos/internal/node"
	"paxos/internal/node/meter"
	"paxos/internal/node/submit"
	"paxos/internal/transport"
	"paxos/protocol"
)

func main() {
	replica.Main(map[string]replica.Open{"paxos-roles": openProposer})
}

// proposer is a proposer with a client in it.
type proposer struct {
	probe     meter.Probe
	transport transport.Transport
	phases    chan submit.Phase
	ended     chan struct{}
}

func openProposer(ctx context.Context, s replica.Spec) (replica.Driver, error) {
	c, err := cluster.LoopbackConfig(s.Config)
	if err != nil {
		return nil, err
	}
	quorum, err := protocol.QuorumOf(c.Acceptors)
	if err != nil {
		return nil, err
	}
	t, err := cluster.Join(c, protocol.RoleProposer)
	if err != nil {
		return nil, err
	}
	p := &proposer{transport: t, phases: make(chan submit.Phase, 1), ended: make(chan struct{})}
	cut := uint64(0)
	go p.run(ctx, node.Options{
		Self: protocol.Peer{Role: protocol.RoleProposer, ID: protocol.NodeID(s.ID)}, Cluster: c.ClusterID(""), Quorum: quorum,
		Transport: t, Log: hclog.New(&hclog.LoggerOptions{Level: hclog.Warn}), DataDir: filepath.Join(s.Dir, "proposer"), Init: true, Probe: &p.probe,
		PortCheck: c.PortCheck,
		Load: &submit.Load{Phases: p.phases, Seed: rand.Uint64(), Payload: func(n int) []byte {
			cut++
			return load.Payload(0, cut, n)
		}},
	})
	return p, nil
}

// run runs the proposer. If it fails, the process exits.
func (p *proposer) run(ctx context.Context, o node.Options) {
	defer close(p.ended)
	if err := node.Run(ctx, o); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func (p *proposer) Ready(context.Context) bool {
	f, ok := p.probe.Figures()
	return ok && f.Leads
}

func (p *proposer) Run(ctx context.Context, at load.Phase) (load.Result, error) {
	if at.InFlight > protocol.SessionWindow {
		return load.Result{}, fmt.Errorf("%d in flight: a session has at most %d", at.InFlight, protocol.SessionWindow)
	}
	ctx, stop := context.WithTimeoutCause(ctx, at.Limit(), errors.New("not all is acknowledged"))
	defer stop()
	done := make(chan submit.LoadReport, 1)
	select {
	case p.phases <- submit.Phase{InFlight: at.InFlight, PayloadBytes: at.Bytes, Warmup: at.Warmup, Duration: at.Duration, Done: func(r submit.LoadReport) { done <- r }}:
		p.transport.Wake()
	case <-ctx.Done():
		return load.Result{}, context.Cause(ctx)
	}
	select {
	case r := <-done:
		return load.NewResult(r.Elapsed, r.Latency, r.All), nil
	case <-ctx.Done():
		return load.Result{}, context.Cause(ctx)
	}
}

// Close waits until the proposer has ended, which it does when the context of openProposer ends.
func (p *proposer) Close() error {
	<-p.ended
	return nil
}
