package engine

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"paxos/internal/recovery"
	"paxos/internal/sys/config"
)

// restoreGroup stops a node, and replaces its store by a backup, as paxos restore --new-cluster --cluster-name does.
func restoreGroup(t *testing.T, n *testNode, name string) {
	t.Helper()
	file, err := os.Create(filepath.Join(t.TempDir(), "backup"))
	must(t, err)
	dir := n.Engine.options.Dir
	must(t, errors.Join(n.Backup(patient(t), file), file.Close(), n.Stop(), os.RemoveAll(dir)))
	source, err := recovery.OpenBackup(file.Name())
	must(t, err)
	defer source.Close()
	folder, err := recovery.Take(dir)
	must(t, err)
	defer folder.Close()
	found := recovery.Foundation{Folder: folder, Address: n.Address(), Name: name, Cluster: config.Servers(nil).ClusterID(name), Source: source, Now: time.Now()}
	plan := &recovery.Plan{}
	must(t, found.Plan(t.Context(), plan, nil))
	must(t, plan.Do(t.Context(), t.Logf))
}

func TestAGroupIsRestoredUnderItsOwnName(t *testing.T) {
	simulate(t, func(t *testing.T) {
		hosts := startHosts(t, 3)
		start := func(h *Host, o Options) *testNode {
			machine := &registers{}
			e, err := h.Start(patient(t), "apples", machine, o)
			must(t, err)
			return &testNode{t: t, Engine: e, machine: machine}
		}
		old := startGroup(t, hosts[:2], "apples") // its second node keeps running
		first := old[0]
		propose(t, first, "a")
		seen := map[ClusterID]bool{first.Status().Cluster: true}
		for range 2 {
			restoreGroup(t, first, "apples")
			first = start(hosts[0], Options{})
			id := first.Status().Cluster
			if seen[id] {
				t.Fatalf("cluster %s again: old members could join it", id)
			}
			seen[id] = true
			propose(t, first, "b")
		}
		founder, err := hosts[2].Start(patient(t), "apples", nil, Options{Init: true, Peers: addressesOf([]*Host{hosts[0], hosts[2]})})
		must(t, err)
		eventually(t, "a node that would found the group again ends", func() bool { return errors.Is(founder.Err(), ErrWrongStore) })
		must(t, os.RemoveAll(founder.options.Dir))

		must(t, first.AddMember(patient(t), hosts[2].options.Self))
		joining := Options{Join: true, Peers: addressesOf(hosts[:1])}
		start(hosts[2], joining).stop()
		agree(t, []*testNode{first, start(hosts[2], joining)}, 3)
		if members := old[1].members.FindOnce(patient(t)); members != nil || old[1].Status().Length > 1 {
			t.Errorf("an old member has found %v, and has %d commands", members, old[1].Status().Length)
		}

		restoreGroup(t, first, "pears")
		if _, err := hosts[0].Start(patient(t), "apples", &registers{}, Options{}); !errors.Is(err, ErrWrongStore) || !strings.Contains(err.Error(), "--cluster-name apples") {
			t.Errorf("a store with another name: %v", err)
		}
	})
}
