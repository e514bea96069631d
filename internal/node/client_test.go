package node

import (
	"bytes"
	"context"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"

	"paxos/internal/node/submit"
	"paxos/protocol"
)

func TestAClientWithoutAMajorityPointsToTheStatus(t *testing.T) {
	for name, c := range map[string]struct{ lostAt, warnings int }{"from the start": {1, 1}, "later": {3, 1}, "never": {100, 0}} {
		t.Run(name, func(t *testing.T) {
			inSimulatedTime(t, 1, func(t *testing.T, cluster *testCluster) {
				acceptor := cluster.startAll(1, 1, 0)[0]
				ctx, cancel := context.WithTimeout(t.Context(), 10*statusEvery)
				defer cancel()
				var log bytes.Buffer
				values := 0
				_, _ = submit.Run(ctx, submit.Options{
					Self: protocol.Peer{Role: protocol.RoleClient, ID: 1}, Cluster: cluster.cluster, Acceptors: 1, Pause: statusEvery + time.Second,
					Transport: cluster.net.Join(protocol.RoleClient.Joins()...), Log: hclog.New(&hclog.LoggerOptions{Output: &log}),
					Next: func() ([]byte, error) {
						if values++; values == c.lostAt {
							acceptor.stop()
						}
						return []byte("x"), nil
					},
				})
				for _, text := range []string{"[WARN]", "lack a leader or a majority", "paxos status"} {
					if strings.Count(log.String(), text) != c.warnings {
						t.Errorf("want %q %d times in:\n%s", text, c.warnings, &log)
					}
				}
			})
		})
	}
}
