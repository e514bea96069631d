package node

import (
	"maps"
	"sync/atomic"
	"testing"
	"time"

	"paxos/internal/core/health"
	"paxos/internal/node/survey"
	"paxos/protocol"
)

func TestASurveyShowsAnAcceptorWhoseCommitHangs(t *testing.T) {
	inSimulatedTime(t, 3, func(t *testing.T, c *testCluster) {
		c.startAll(2, 1, 0)
		var hung atomic.Bool
		o := c.options(protocol.RoleAcceptor, 3)
		o.Transport = c.net.Join(protocol.GroupAcceptors)
		o.environment.watch.Durable = func([]protocol.Record) {
			if hung.Load() {
				<-t.Context().Done()
			}
		}
		ended := make(chan error)
		go func() { ended <- Run(t.Context(), o) }()
		t.Cleanup(func() { must(t, <-ended) })
		c.submit(1, numbered("before", 1))
		hung.Store(true)
		c.submit(2, numbered("after", 1))
		time.Sleep(25 * time.Second)

		surveyor := c.surveyOptions(9)
		defer surveyor.Transport.Close()
		status, err := survey.Run(longContext(t), surveyor)
		must(t, err)
		if want := (map[protocol.NodeID]Condition{1: health.OK, 2: health.OK, 3: health.DiskStalled}); !maps.Equal(status.Conditions, want) {
			t.Errorf("the conditions are %v, want %v", status.Conditions, want)
		}
	})
}
