package bench

import (
	"context"
	"errors"

	"github.com/hashicorp/go-hclog"

	"paxos/internal/lab/local/cluster"
	"paxos/internal/node"
	"paxos/internal/sys/config"
	"paxos/protocol"
	"paxos/server/listclient"
)

func (c *listCluster) retain(ctx context.Context, policy listclient.Retention) error {
	return c.client.SetRetention(ctx, policy)
}

// retain sets the policy through an observer, with a leader that runs only for that.
func (c roleCluster) retain(ctx context.Context, policy listclient.Retention) error {
	leader, err := c.startLeader(ctx)
	if err != nil {
		return err
	}
	conf, err := config.Load(nil, c.ConfigPath())
	if err != nil {
		return err
	}
	quorum, err := protocol.QuorumOf(conf.Acceptors)
	if err != nil {
		return err
	}
	t, err := cluster.Join(conf, protocol.RoleLearner)
	if err != nil {
		return err
	}
	o, err := node.StartObserver(node.Options{
		Self:    protocol.Peer{Role: protocol.RoleLearner, ID: 2}, // the cluster has only learner 1
		Cluster: conf.ClusterID(""), Quorum: quorum, Transport: t, Log: hclog.NewNullLogger(),
	})
	if err != nil {
		return err
	}
	return errors.Join(o.SetRetention(ctx, protocol.Retention(policy)), o.Stop(), leader.Stop())
}

// largestStore returns the size of the largest store at the end of a sample, in bytes.
func largestStore(s *Sample) float64 {
	most := int64(0)
	for _, f := range s.Processes {
		most = max(most, f.Disk)
	}
	return float64(most)
}
