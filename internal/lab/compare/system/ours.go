package system

import (
	"context"
	"path/filepath"
	"time"

	"paxos/internal/lab/compare/replica"
	"paxos/internal/lab/local/cluster"
	"paxos/internal/lab/local/process"
	"paxos/internal/lab/local/servers"
)

// startRoles starts three acceptors, a learner, and a proposer that generates load.
func startRoles(ctx context.Context, r *Running, h Host) error {
	c, err := r.roles(ctx, h, 0)
	if err != nil {
		return err
	}
	var proposers []*process.Process
	for id := range h.proposers() {
		p, err := r.child(h, paxosProposer, replica.Spec{System: r.Name, ID: id + 1, Config: c.ConfigPath()})
		if err != nil {
			return err
		}
		proposers = append(proposers, p)
	}
	r.Replicas = append(r.Replicas, proposers...)
	return r.loads(ctx, proposers...)
}

// startRolesUDP starts three acceptors, a learner, a proposer and a client.
func startRolesUDP(ctx context.Context, r *Running, h Host) error {
	c, err := r.roles(ctx, h, h.proposers())
	if err != nil {
		return err
	}
	r.leader = func(ctx context.Context) (*process.Process, error) { return c.WaitLeader(ctx, time.Time{}) }
	return r.client(ctx, h, paxosClient, replica.Spec{System: "roles-client", Config: c.ConfigPath()})
}

// proposers returns the number of proposers of the multicast roles.
func (h Host) proposers() int {
	if h.Spare {
		return 2
	}
	return 1
}

// roles starts three acceptors, a learner and the given number of proposers.
func (r *Running) roles(ctx context.Context, h Host, proposers int) (*cluster.Cluster, error) {
	c, err := cluster.New(cluster.Options{
		Dir: filepath.Join(r.dir, "cluster"), Binary: filepath.Join(h.Programs, "paxos"), Acceptors: replicas, NoOutput: true, PortCheck: true,
	})
	if err != nil {
		return nil, err
	}
	c.Temporary = true
	r.sets = append(r.sets, c.Set)
	if err := c.StartAll(proposers, 1); err != nil {
		return nil, err
	}
	r.Replicas = c.Living()
	return c, c.WaitStarted(ctx)
}

// startServers starts three list servers and a client.
func startServers(ctx context.Context, r *Running, h Host) error {
	c, err := servers.New(servers.Options{Dir: filepath.Join(r.dir, "cluster"), Count: replicas, Binary: filepath.Join(h.Programs, "paxos")})
	if err != nil {
		return err
	}
	c.Temporary = true
	r.sets = append(r.sets, c.Set)
	r.members = listMembers{c}
	r.ClusterFile = c.File()
	if err := c.StartAll(); err != nil {
		return err
	}
	for i := 1; i <= replicas; i++ {
		r.Replicas = append(r.Replicas, c.Process(i))
	}
	if err := c.WaitReady(ctx); err != nil {
		return err
	}
	r.leader = func(ctx context.Context) (*process.Process, error) {
		i, err := c.WaitLeader(ctx)
		if err != nil {
			return nil, err
		}
		return c.Process(i), nil
	}
	return r.client(ctx, h, paxosClient, replica.Spec{System: "list-client", Clients: c.Addresses()})
}
