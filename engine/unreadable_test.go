package engine

import (
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/hashicorp/go-hclog"

	"paxos/internal/folder/datadir"
	"paxos/internal/lab/testutil/baddisk"
	"paxos/storage"
)

// restartWithBadJournal replaces a host of the group "g" by one on a copy of its folder, whose journal cannot be read.
func restartWithBadJournal(t *testing.T, old *Host) (h *Host, heal func()) {
	dir := volumeOf(old.options.Dir).Copy().Dir()
	must(t, old.Stop())
	heal = baddisk.Hide(t, filepath.Join(dir, storage.JournalName, "copies", "*.wal"))
	h, err := StartHost(HostOptions{Dir: dir, Self: old.options.Self})
	must(t, err)
	t.Cleanup(func() { must(t, h.Stop()) })
	return h, heal
}

func TestGroupsReturnWithTheJournalsOfTheirHosts(t *testing.T) {
	simulate(t, func(t *testing.T) {
		hosts := startHosts(t, 3)
		propose(t, startGroup(t, hosts, "g")[0], "acknowledged")
		heals := make([]func(), len(hosts))
		for i := range hosts {
			hosts[i], heals[i] = restartWithBadJournal(t, hosts[i])
		}
		nodes := startGroup(t, hosts, "g")
		for _, n := range nodes {
			if i := n.Status().Integrity; !i.Recovering || !strings.Contains(i.Problem, "could not be read") {
				t.Errorf("%+v", i)
			}
		}
		for _, heal := range heals[:2] { // the third has a bad sector
			heal()
		}
		agree(t, nodes, 1)
		for _, n := range nodes {
			eventually(t, "the node has recovered", func() bool { return !n.Status().Integrity.Recovering })
		}
	})
}

func TestABadJournalDoesNotPreventARebuild(t *testing.T) {
	simulate(t, func(t *testing.T) {
		hosts, nodes, o := startRebuildingGroup(t)
		h, _ := restartWithBadJournal(t, hosts[2])
		must(t, os.Remove(filepath.Join(h.options.Dir, "g", datadir.Database)))
		n := nodes[2]
		n.machine = &registers{}
		var err error
		n.Engine, err = h.Start(patient(t), "g", n.machine, o)
		must(t, err)
		agree(t, nodes, 1)
	})
}

func TestALoneNodeWhoseStoreIsReadableAgainNeedsNoRebuild(t *testing.T) {
	simulate(t, func(t *testing.T) {
		n := startCluster(t, 1)[0]
		propose(t, n, "x")
		n.stop()
		n.mark(datadir.Failed) // as after a bad block in a checkpoint
		n.options.AutoRebuild = true
		n.start()
		agree(t, []*testNode{n}, 1)
	})
}

// stoppedWithHeadsInLogs returns three stopped nodes with 200 commands: so many that each head refers to its log.
func stoppedWithHeadsInLogs(t *testing.T) []*testNode {
	nodes := startCluster(t, 3)
	overwrite(t, nodes[0], 200)
	agree(t, nodes, 200)
	stopAll(nodes)
	return nodes
}

func TestAStartThatWaitsForAHeadReadsItsDiskAgain(t *testing.T) {
	simulate(t, func(t *testing.T) {
		nodes := stoppedWithHeadsInLogs(t)
		n := nodes[0]
		heal := baddisk.Hide(t, filepath.Join(n.options.Dir, datadir.Log, "*.wal"))
		n.options.Log = hclog.New(&hclog.LoggerOptions{Output: cancelAt{"the head of the list is damaged", sync.OnceFunc(heal)}})
		startAll(nodes)
		agree(t, nodes, 200)
	})
}
