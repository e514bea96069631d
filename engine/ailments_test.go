package engine_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"sync/atomic"
	"testing"

	"github.com/prometheus/client_golang/prometheus"

	"paxos/engine"
	"paxos/engine/metrics"
	"paxos/internal/lab/ailment"
	"paxos/internal/lab/testutil/size"
	nodemetrics "paxos/internal/node/metrics"
)

func TestAilments(t *testing.T) {
	t.Parallel()
	ailment.Check(t, size.Pick(ailment.Sample, ailment.Whole), ailment.Reserve|ailment.StateMachine|ailment.Connections, func(t *testing.T, hosts []*ailment.Host) ailment.Cluster {
		return &ailingNodes{t: t, hosts: hosts, running: make([]atomic.Pointer[ailingNode], len(hosts))}
	})
}

// ailingNodes implements ailment.Cluster and ailment.Shrinker.
type ailingNodes struct {
	t       *testing.T
	hosts   []*ailment.Host
	running []atomic.Pointer[ailingNode] // the latest start of each
}

// ailingNode is a node and its machine, which concatenates the commands.
type ailingNode struct {
	engine *engine.Engine
	gate   *ailment.Gate
	text   []byte
}

func (n *ailingNode) Apply(command []byte) any {
	n.gate.Pass()
	n.text = append(n.text, command...)
	return nil
}

func (n *ailingNode) Snapshot(w io.Writer) error {
	_, err := w.Write(n.text)
	return err
}

func (n *ailingNode) Restore(r io.Reader) (err error) {
	n.text, err = io.ReadAll(r)
	return err
}

func (c *ailingNodes) Run(ctx context.Context, member int) (err error) {
	h := c.hosts[member]
	n := &ailingNode{gate: &h.Machine}
	o := engine.Options{
		Dir: h.Volume.Dir(), Self: h.Address, Init: true, Machine: n,
		ReserveBytes: ailment.ReserveBytes, CheckpointBytes: ailment.CheckpointBytes,
		Logger: slog.New(slog.NewTextHandler(h.Log.Before(c.t.Output()), nil)).With("at", member+1),
	}
	for _, peer := range c.hosts {
		o.Peers = append(o.Peers, peer.Address)
	}
	if n.engine, err = engine.Start(ctx, o); err != nil {
		return err
	}
	c.running[member].Store(n)
	select {
	case <-ctx.Done():
	case <-n.engine.Done():
	}
	return n.engine.Stop()
}

func (c *ailingNodes) Leads(member int) bool { return c.running[member].Load().engine.Leader().Leads }

func (c *ailingNodes) Append(ctx context.Context, member int, value string) error {
	_, err := c.running[member].Load().engine.Propose(ctx, []byte(value))
	return err
}

func (c *ailingNodes) Read(ctx context.Context, member int) (text string, err error) {
	n := c.running[member].Load()
	err = n.engine.Query(ctx, func() { text = string(n.text) })
	return text, err
}

func (c *ailingNodes) RefusesRemoval(ctx context.Context, at, member int) error {
	if err := c.running[at].Load().engine.RemoveMember(ctx, engine.NodeID(member+1)); !errors.Is(err, engine.ErrConflict) {
		return fmt.Errorf("got %v, want ErrConflict", err)
	}
	return nil
}

func (c *ailingNodes) Look() []ailment.Sight {
	sights := make([]ailment.Sight, len(c.hosts))
	for i := range sights {
		e := c.running[i].Load().engine
		select {
		case <-e.Done():
		default:
			registry := prometheus.NewRegistry()
			registry.MustRegister(metrics.NewCollector(e, "test"))
			sights[i].Metrics = ailment.Scrape(nodemetrics.Page(registry))
			sights[i].Condition = e.Status().Condition
		}
	}
	return sights
}
