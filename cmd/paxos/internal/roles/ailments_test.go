package roles

import (
	"context"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"

	"paxos/internal/lab/ailment"
	"paxos/internal/lab/testutil/ensure"
	"paxos/internal/lab/testutil/size"
	"paxos/internal/node"
	"paxos/internal/node/meter"
	"paxos/internal/node/metrics"
	"paxos/internal/node/submit"
	"paxos/internal/node/survey"
	"paxos/internal/transport/memory"
	"paxos/protocol"
)

func TestAilments(t *testing.T) {
	ailment.Check(t, size.Pick(ailment.Sample, ailment.Whole), 0, func(t *testing.T, hosts []*ailment.Host) ailment.Cluster {
		quorum, err := protocol.QuorumOf(len(hosts))
		ensure.NoError(t, err)
		c := &ailingRoles{t: t, hosts: hosts, quorum: quorum, network: memory.NewNetwork(1), running: make([]atomic.Pointer[rolePair], len(hosts))}
		var sides [][]*memory.Member
		for i, h := range hosts {
			h.Isolate = func() func() {
				p := c.running[i].Load()
				sides = append(sides, []*memory.Member{p.acceptor.Transport.(*memory.Member)}, []*memory.Member{p.proposer.Transport.(*memory.Member)})
				c.network.Partition(sides...)
				return c.network.Heal
			}
		}
		return c
	})
}

// ailingRoles implements ailment.Cluster. Each host has a proposer and an acceptor, and shows the signs of the acceptor.
type ailingRoles struct {
	t       *testing.T
	hosts   []*ailment.Host
	quorum  protocol.Quorum
	network *memory.Network
	running []atomic.Pointer[rolePair]
	clients atomic.Uint32 // the last id
}

type rolePair struct{ acceptor, proposer node.Options }

func (c *ailingRoles) options(role protocol.Role, member int) node.Options {
	h := c.hosts[member]
	return node.Options{
		Self: protocol.Peer{Role: role, ID: protocol.NodeID(member + 1)}, Quorum: c.quorum, Transport: c.network.Join(role.Joins()...),
		DataDir: filepath.Join(h.Volume.Dir(), role.String()), Init: true, CheckpointBytes: ailment.CheckpointBytes, Probe: new(meter.Probe),
		Log: hclog.New(&hclog.LoggerOptions{Name: fmt.Sprint(role, member+1), Output: h.Log.Before(c.t.Output())}),
	}
}

func (c *ailingRoles) Run(ctx context.Context, member int) error {
	p := &rolePair{acceptor: c.options(protocol.RoleAcceptor, member), proposer: c.options(protocol.RoleProposer, member)}
	c.running[member].Store(p)
	defer c.running[member].Store(nil)
	ctx, cancel := context.WithCancel(ctx)
	ended := make(chan error)
	go func() { ended <- node.Run(ctx, p.acceptor) }()
	go func() { ended <- node.Run(ctx, p.proposer) }()
	first := <-ended
	cancel()
	return errors.Join(first, <-ended)
}

func (c *ailingRoles) client() protocol.Peer {
	return protocol.Peer{Role: protocol.RoleClient, ID: protocol.NodeID(c.clients.Add(1))}
}

func (c *ailingRoles) status() *Status {
	ctx, cancel := context.WithTimeout(c.t.Context(), 5*time.Second)
	defer cancel()
	member := c.network.Join(protocol.GroupClients, protocol.GroupProposers)
	defer member.Close()
	found, err := survey.Run(ctx, survey.Options{Self: c.client(), Quorum: c.quorum, Transport: member, Log: hclog.NewNullLogger()})
	ensure.NoError(c.t, err)
	return newStatus(found, c.quorum.Members())
}

func (c *ailingRoles) Leads(member int) bool { return c.status().Leader == protocol.NodeID(member+1) }

func (c *ailingRoles) Append(ctx context.Context, _ int, value string) error {
	sent := false
	_, err := submit.Run(ctx, submit.Options{
		Self: c.client(), Acceptors: len(c.hosts), Transport: c.network.Join(protocol.RoleClient.Joins()...), Log: hclog.NewNullLogger(),
		Next: func() ([]byte, error) {
			if sent {
				return nil, io.EOF
			}
			sent = true
			return []byte(value), nil
		},
	})
	return errors.Join(err, ctx.Err())
}

func (c *ailingRoles) Read(ctx context.Context, member int) (string, error) {
	var text []byte
	o := c.options(protocol.RoleLearner, member)
	o.Once = true
	o.Entries = func(_ uint64, _ int, block []byte) error {
		text = append(text, block...)
		return nil
	}
	err := node.Run(ctx, o)
	return string(text), err
}

func (c *ailingRoles) Look() []ailment.Sight {
	sights := make([]ailment.Sight, len(c.hosts))
	for i := range sights {
		if p := c.running[i].Load(); p != nil {
			source := metrics.Source(p.acceptor.Probe.Figures)
			sights[i].Alive = new(source.Health() == nil)
			sights[i].Metrics = ailment.Scrape(metrics.Page(metrics.NewRegistry(source, "test")))
			figures, _ := source()
			sights[i].Condition = figures.Condition
		}
	}
	sights[0].MayFail = &c.status().MayFail
	return sights
}
