package node

import (
	"context"
	"testing"
	"time"

	"paxos/internal/node/messages"
	"paxos/protocol"
)

func TestASurveyIgnoresAnswersFromBeforeItsStart(t *testing.T) {
	inSimulatedTime(t, 3, func(t *testing.T, c *testCluster) {
		o := c.options(protocol.RoleClient, 1)
		o.Transport = c.net.Join(protocol.GroupClients, protocol.GroupProposers)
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
		status, err := Survey(ctx, o)
		if err != nil || status.Followers != nil {
			t.Errorf("answers %v, error %v; want neither", status.Followers, err)
		}
	})
}
