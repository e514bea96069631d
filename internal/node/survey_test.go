package node

import (
	"context"
	"testing"
	"time"

	"paxos/internal/node/messages"
	"paxos/internal/node/survey"
	"paxos/protocol"
)

func TestASurveyIgnoresAnswersFromBeforeItsStart(t *testing.T) {
	inSimulatedTime(t, 3, func(t *testing.T, c *testCluster) {
		o := c.surveyOptions(1)
		defer o.Transport.Close()
		acceptor := messages.Outbox{
			Transport: c.net.Join(protocol.GroupAcceptors),
			Cluster:   c.cluster,
			Self:      protocol.Sender{Peer: protocol.Peer{Role: protocol.RoleAcceptor, ID: 1}, Store: 1},
		}
		acceptor.Send([]protocol.Send{{To: protocol.GroupClients, Msg: &protocol.Trimmed{Trim: 5, Applied: 7}}})
		must(t, acceptor.Transport.Close())

		ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
		defer cancel()
		status, err := survey.Run(ctx, o)
		if err != nil || status.Followers != nil {
			t.Errorf("answers %v, error %v; want neither", status.Followers, err)
		}
	})
}

func (c *testCluster) surveyOptions(id protocol.NodeID) survey.Options {
	o := c.options(protocol.RoleClient, id)
	return survey.Options{Self: o.Self, Cluster: o.Cluster, Quorum: o.Quorum, Log: o.Log, Transport: c.net.Join(protocol.GroupClients, protocol.GroupProposers)}
}
