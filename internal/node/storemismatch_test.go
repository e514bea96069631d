package node

import (
	"bytes"
	"context"
	"errors"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"

	"paxos/acceptor"
	"paxos/internal/transport"
	"paxos/protocol"
)

func acceptorPeer(id protocol.NodeID) protocol.Sender {
	return protocol.Sender{Peer: protocol.Peer{Role: protocol.RoleAcceptor, ID: id}, Store: protocol.StoreID(id)}
}

// Rule 10: an acceptor whose store was wiped has forgotten
// its promises. It must not vote, and must report the reason.
func TestAWipedAcceptorIsStopped(t *testing.T) {
	c := newTestCluster(t, 3)
	spy := c.net.Join(protocol.GroupProposers)
	all := c.startAll(3, 1, 1)
	first := numbered("first", 100)
	c.submit(1, first)
	until(t, "the proposer knows the store", func() bool {
		return slices.ContainsFunc(spy.Poll(nil), func(d transport.Datagram) bool {
			from, _, err := protocol.Peek(c.cluster, d.Data)
			return err == nil && from.Peer == acceptorPeer(3).Peer
		})
	})
	all[2].stop()
	must(t, os.RemoveAll(c.options(protocol.RoleAcceptor, 3).DataDir))
	wiped := c.start(protocol.RoleAcceptor, 3)
	select {
	case err := <-wiped.done:
		if !errors.Is(err, acceptor.ErrStoreMismatch) {
			t.Errorf("the wiped acceptor stopped with %v", err)
		}
	case <-time.After(testTimeout):
		t.Error("the wiped acceptor still runs")
	}
	second := numbered("second", 100)
	c.submit(2, second) // the other two are a majority
	checkAll(t, all[3].output.wait(t, 200), first, second)
}

// logBuffer is a log that is safe for concurrent use.
type logBuffer struct {
	mu  sync.Mutex
	buf bytes.Buffer
}

func (b *logBuffer) Write(p []byte) (int, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.buf.Write(p)
}

func (b *logBuffer) String() string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.buf.String()
}

func TestARoleThatHearsOnlyOtherClustersReportsIt(t *testing.T) {
	c := newTestCluster(t, 1)
	log := new(logBuffer)
	o := c.options(protocol.RoleAcceptor, 1)
	o.Log = hclog.New(&hclog.LoggerOptions{Output: log})
	o.Transport = c.net.Join(protocol.RoleAcceptor.Joins()...)
	r, err := openLoop(o)
	must(t, err)
	r.start() // without announce, the first turn checks already
	if err := r.stop(c.awaitDiagnosis(protocol.GroupAcceptors, log, r.run)); err != nil {
		t.Error(err)
	}
}

// awaitDiagnosis runs a loop that receives a message
// of another cluster, until the warning is logged.
func (c *testCluster) awaitDiagnosis(group protocol.Group, log *logBuffer, loop func(context.Context) error) error {
	c.t.Helper()
	from := protocol.Sender{Peer: protocol.Peer{Role: protocol.RoleProposer, ID: 1}, Store: 1}
	data := protocol.AppendMessage(nil, c.cluster+1, from, &protocol.PreVote{Round: 1})
	c.net.Join().Send([]transport.Datagram{{Group: group, Data: data}})
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	ended := make(chan error, 1)
	go func() { ended <- loop(ctx) }()
	until(c.t, "the log has the warning", func() bool {
		return strings.Contains(log.String(), "received only datagrams of other clusters")
	})
	cancel()
	return <-ended
}
