package node

import (
	"errors"
	"path/filepath"
	"syscall"
	"testing"

	"paxos/internal/folder/datadir"
	"paxos/internal/node/messages"
	"paxos/protocol"
	"paxos/storage"
	"paxos/vfs"
)

func TestALearnerFailsUnlessALeaderConfirmsTheEndOfTheList(t *testing.T) {
	inSimulatedTime(t, 1, func(t *testing.T, c *testCluster) {
		all := c.startAll(1, 1, 1)
		values := numbered("v", 10)
		c.submit(1, values)
		all[1].output.wait(t, len(values))
		for _, r := range all {
			r.stop()
		}
		c.tune = func(o *Options) { o.Once = true }
		once := c.start(protocol.RoleLearner, 1)

		// Neither a leader that has not recovered the list nor the answer to an earlier run confirms anything.
		leader := messages.Outbox{Transport: c.net.Join(), Cluster: c.cluster, Self: protocol.Sender{Peer: protocol.Peer{Role: protocol.RoleProposer, ID: 2}}}
		defer leader.Transport.Close()
		var out protocol.Output
		out.Send(protocol.GroupAcceptors, &protocol.Heartbeat{Ballot: protocol.Ballot{Round: 9, Proposer: 2}})
		out.Send(protocol.GroupLearners, &protocol.ReadAt{Target: protocol.Peer{Role: protocol.RoleLearner, ID: 1}, ID: 1})
		leader.Send(out.Now)

		if err := <-once.done; !errors.Is(err, errUnconfirmed) {
			t.Errorf("it ended with %v", err)
		}
		checkAll(t, once.output.copy(), values)
	})
}

// unreadableOutput is a volume that does not answer when the position of the output is read.
type unreadableOutput struct{ vfs.FS }

func (u unreadableOutput) OpenRead(path string) (vfs.File, error) {
	if filepath.Base(path) == datadir.Output {
		return nil, syscall.ESTALE
	}
	return u.FS.OpenRead(path)
}

func TestALearnerDoesNotStartWithoutThePositionOfItsOutput(t *testing.T) {
	c := newTestCluster(t, 1)
	o := c.options(protocol.RoleLearner, 1)
	o.Transport = c.net.Join()
	defer o.Transport.Close()
	o.FS = unreadableOutput{vfs.OS{}}
	o.Entries = new(output).take
	o.Flush = func(uint64) bool { return true }
	if _, err := open(o); !errors.Is(err, syscall.ESTALE) || errors.Is(err, storage.ErrCorrupt) {
		t.Errorf("the start returned %v", err)
	}
}
