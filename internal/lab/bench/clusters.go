package bench

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"sync/atomic"
	"time"

	"paxos/internal/lab/bench/load"
	"paxos/internal/lab/local/cluster"
	"paxos/internal/lab/local/process"
	"paxos/internal/lab/local/servers"
	"paxos/protocol"
	"paxos/server/listclient"
)

// TempDir creates a temporary directory in asked, or by default in $TMPDIR or
// /var/tmp. It avoids /tmp, which is often in memory, where an fdatasync costs nothing.
func TempDir(asked string) (string, error) {
	parent, err := filepath.Abs(cmp.Or(asked, os.Getenv("TMPDIR"), "/var/tmp"))
	if err != nil {
		return "", err
	}
	if err := os.MkdirAll(parent, 0o755); err != nil {
		return "", err
	}
	return os.MkdirTemp(parent, "paxos-bench-")
}

// roleCluster is three acceptors and a learner of the multicast roles. A proposer runs only during a load.
type roleCluster struct{ *cluster.Cluster }

func startRoles(ctx context.Context, o cluster.Options) (roleCluster, error) {
	o.NoOutput = true
	c, err := cluster.New(o)
	if err != nil {
		return roleCluster{}, err
	}
	c.Temporary = true
	if err = c.StartAll(0, 0); err == nil {
		_, err = c.Start(protocol.RoleLearner, 1, "--allow-gap") // a policy may overtake it
	}
	if err == nil {
		err = c.WaitStarted(ctx)
	}
	if err != nil {
		c.Close()
	}
	return roleCluster{c}, err
}

// startLeader starts a proposer and waits until it leads.
func (c roleCluster) startLeader(ctx context.Context) (*process.Process, error) {
	if _, err := c.Start(protocol.RoleProposer, 1); err != nil {
		return nil, err
	}
	return c.WaitLeader(ctx, time.Time{})
}

// loadFromLeader starts a proposer that generates the load
// in its own process and exits. It returns a result for each phase.
func (c roleCluster) loadFromLeader(ctx context.Context, phases ...load.Phase) ([]Result, error) {
	text, err := json.Marshal(phases)
	if err != nil {
		return nil, err
	}
	spec := c.Spec(protocol.RoleProposer, 1, "--load", string(text))
	spec.Task = true
	proposer, err := c.Set.Start(spec)
	if err != nil {
		return nil, err
	}
	return reportsOf[Result](ctx, c, proposer, len(phases))
}

// reportsOf waits until a process has ended, and returns the count JSON values that it has printed.
func reportsOf[T any](ctx context.Context, c roleCluster, p *process.Process, count int) ([]T, error) {
	if err := c.Wait(ctx, "the load to end", func() (bool, error) { return p.Ended(), nil }); err != nil {
		return nil, err
	}
	if err := p.Err(); err != nil {
		return nil, err
	}
	f, err := os.Open(p.Output)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	all, d := make([]T, count), json.NewDecoder(f)
	for i := range all {
		if err := d.Decode(&all[i]); err != nil {
			return nil, fmt.Errorf("read report %d of %s: %w", i+1, p, err)
		}
	}
	return all, nil
}

// listCluster is three list servers with a client.
type listCluster struct {
	*servers.Cluster
	client *listclient.Client
	peaks  []int64       // bytes of anonymous memory of each server, as sampled
	values atomic.Uint64 // calls of nextValue
}

// startServers starts the first count of three list servers, and waits until they accept appends.
func startServers(ctx context.Context, o servers.Options, count int) (_ *listCluster, err error) {
	c, err := servers.New(o)
	if err != nil {
		return nil, err
	}
	c.Temporary = true
	defer func() {
		if err != nil {
			c.Close()
		}
	}()
	for i := 1; i <= count; i++ {
		if err := c.Start(i); err != nil {
			return nil, err
		}
	}
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	if err := c.WaitReady(ctx); err != nil {
		return nil, err
	}
	client, err := listclient.New(listclient.Config{Servers: c.Addresses()[:count]})
	return &listCluster{Cluster: c, client: client, peaks: make([]int64, c.Count())}, err
}

// Stop closes the client and shuts down the servers cleanly.
func (c *listCluster) Stop() error {
	c.client.Close()
	return c.Cluster.Stop()
}

// Close closes the client and kills the remaining servers.
func (c *listCluster) Close() {
	c.client.Close()
	c.Cluster.Close()
}
