package engine

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"paxos/internal/discovery"
	"paxos/internal/folder/datadir"
	"paxos/internal/lab/testbed"
	"paxos/internal/recovery"
	"paxos/internal/sys/platform"
	"paxos/storage"
	"paxos/wal"
)

// startHosts returns running hosts with journals, which are stopped when the test ends.
func startHosts(t *testing.T, count int) []*Host {
	return startHostsAt(t, freeAddresses(t, count), true)
}

func startHostsAt(t testing.TB, addresses []string, journal bool) (hosts []*Host) {
	t.Helper()
	for _, self := range addresses {
		dir := t.TempDir()
		if network, simulated := platform.Of(dir).(*testbed.Volume); simulated {
			network.Mount(t, dir)
		}
		h, err := StartHost(HostOptions{Dir: dir, Self: self, Journal: journal})
		must(t, err)
		t.Cleanup(func() {
			if err := h.Stop(); err != nil {
				t.Errorf("stop host %s: %v", self, err)
			}
		})
		hosts = append(hosts, h)
	}
	return hosts
}

func addressesOf(hosts []*Host) (all []string) {
	for _, h := range hosts {
		all = append(all, h.options.Self)
	}
	return all
}

// startGroup starts a new group with a node on each host.
func startGroup(t testing.TB, hosts []*Host, name string) []*testNode {
	t.Helper()
	return startGroupWith(t, hosts, name, Options{})
}

// startGroupWith is startGroup with further options.
func startGroupWith(t testing.TB, hosts []*Host, name string, o Options) (nodes []*testNode) {
	t.Helper()
	o.Peers, o.Init = addressesOf(hosts), true
	for _, h := range hosts {
		n := &testNode{machine: &registers{}}
		var err error
		n.Engine, err = h.Start(t.Context(), name, n.machine, o)
		must(t, err)
		nodes = append(nodes, n)
	}
	return nodes
}

func TestTheGroupsOfAHostAreSeparate(t *testing.T) {
	t.Parallel()
	t.Run("own syncs", simulated(func(t *testing.T) { areSeparate(t, startHostsAt(t, freeAddresses(t, 3), false)) }))
	t.Run("journal", simulated(func(t *testing.T) { areSeparate(t, startHosts(t, 3)) }))
}

func areSeparate(t *testing.T, hosts []*Host) {
	groups := make(map[string][]*testNode)
	for i := range 4 {
		name := fmt.Sprintf("g%d", i)
		groups[name] = startGroup(t, hosts, name)
		for n := range i + 1 {
			if got := propose(t, groups[name][n%3], name); got != uint64(n+1) {
				t.Errorf("group %s: result %d of command %d", name, got, n+1)
			}
		}
	}
	for i := range 4 {
		agree(t, groups[fmt.Sprintf("g%d", i)], uint64(i+1))
	}
	if _, err := hosts[0].Start(patient(t), "g1", &registers{}, Options{}); err == nil {
		t.Error("a group started twice on a host")
	}
	must(t, groups["g1"][0].Stop())
	machine := &registers{}
	again, err := hosts[0].Start(patient(t), "g1", machine, Options{Peers: addressesOf(hosts)})
	must(t, err)
	agree(t, []*testNode{{Engine: again, machine: machine}, groups["g1"][1]}, 2)
}

func TestOptionsOfAHostAreRefusedForAGroup(t *testing.T) {
	simulate(t, func(t *testing.T) {
		host := startHosts(t, 1)[0]
		for _, c := range []struct {
			group, want string
			options     Options
		}{
			{"", "name", Options{}},
			{"..", "name", Options{}},
			{"a/b", "name", Options{}},
			{"a b", "name", Options{}},
			{"a", "HostOptions", Options{Dir: "x"}},
			{"a", "HostOptions", Options{Self: "127.0.0.1:1"}},
			{"a", "HostOptions", Options{Logger: slog.New(slog.DiscardHandler)}},
			{"a", "must not be set", Options{Cluster: "b"}},
			{"a", "no store", Options{}},
		} {
			if _, err := host.Start(patient(t), c.group, nil, c.options); err == nil || !strings.Contains(err.Error(), c.want) {
				t.Errorf("group %q with %+v: %v, want an error about %q", c.group, c.options, err, c.want)
			}
		}
		must(t, host.Stop())
		if _, err := host.Start(patient(t), "a", nil, Options{Init: true}); !errors.Is(err, ErrStopped) {
			t.Errorf("Start after Stop: %v", err)
		}
	})
}

func TestTheStopOfAHostEndsAStartInProgress(t *testing.T) {
	simulate(t, func(t *testing.T) {
		host := startHosts(t, 1)[0]
		silent := listen(t, "127.0.0.1:0")
		failed := make(chan error, 1)
		go func() { // it waits to become a member
			_, err := host.Start(t.Context(), "g", nil, Options{Peers: []string{silent.Addr().String()}, Join: true})
			failed <- err
			silent.Close()
		}()
		asks, err := silent.Accept()
		must(t, err)
		defer asks.Close()
		must(t, host.Stop())
		if err := <-failed; !errors.Is(err, ErrStopped) {
			t.Errorf("Start: %v, want %v", err, ErrStopped)
		}
	})
}

func TestOnlyNodesLearnWhichGroupsAHostHas(t *testing.T) {
	simulate(t, func(t *testing.T) {
		host := startHosts(t, 1)[0]
		group := startGroup(t, []*Host{host}, "g")[0]
		host.options.ServeTLS = &tls.Config{ClientCAs: x509.NewCertPool()}
		for _, cluster := range []string{group.Status().Cluster.String(), "another"} {
			request := httptest.NewRequest(http.MethodGet, PeerPath+"?"+discovery.Query, nil)
			request.Header.Set(discovery.ClusterHeader, cluster)
			answer := httptest.NewRecorder()
			host.servePeer(answer, request)
			if answer.Code != http.StatusForbidden {
				t.Errorf("cluster %s: status %d without a certificate, want %d", cluster, answer.Code, http.StatusForbidden)
			}
		}
	})
}

func TestTheLoggerOfAHostReceivesTheLinesOfItsGroups(t *testing.T) {
	simulate(t, func(t *testing.T) {
		var log strings.Builder
		host, err := StartHost(HostOptions{Dir: t.TempDir(), Self: freeAddresses(t, 1)[0], Logger: slog.New(slog.NewTextHandler(&log, nil))})
		must(t, err)
		_, err = host.Start(patient(t), "orders", nil, Options{Init: true})
		must(t, errors.Join(err, host.Stop()))
		if !strings.Contains(log.String(), "logger=orders.server-1") {
			t.Errorf("logged %q", log.String())
		}
	})
}

func TestAnIdleGroupSleepsAndKeepsItsLeader(t *testing.T) {
	simulate(t, func(t *testing.T) {
		nodes := startGroup(t, startHosts(t, 3), "g")
		propose(t, nodes[0], "a")
		ballot := nodes[0].Status().Ballot
		for _, n := range nodes { // each wakes the group once
			awaitSleep(t, nodes)
			before := n.Status().Uptime
			wantSilence(t, nodes)
			if st := n.Status(); st.Uptime != before || st.Stale < 0 || st.Stale > time.Second {
				t.Errorf("node %d: its clock has gone on for %v, and it is stale for %v", n.ID(), st.Uptime-before, st.Stale)
			}
			propose(t, n, "b")
			if st := n.Status(); st.Ballot != ballot || st.Uptime-before > time.Second {
				t.Errorf("the ballot went from %v to %v, and the clock has jumped by %v", ballot, st.Ballot, st.Uptime-before)
			}
		}
		agree(t, nodes, 4)
	})
}

func TestASleepingGroupSurvivesItsLeader(t *testing.T) {
	simulate(t, func(t *testing.T) {
		hosts := startHosts(t, 3)
		nodes := startGroup(t, hosts, "g")
		propose(t, nodes[0], "a")
		leader := awaitSleep(t, nodes)
		must(t, hosts[leader].connections.Close()) // as if the process had died
		<-nodes[leader].Done()
		others := slices.Delete(slices.Clone(nodes), leader, leader+1)
		eventually(t, "the others have a new leader", func() bool {
			now := others[0].Status().Leader
			return now != 0 && int(now) != leader+1
		})
		propose(t, others[1], "b")
		agree(t, others, 2)
	})
}

func TestALearnerSleepsWithItsGroupAndIsNotLeftBehind(t *testing.T) {
	simulate(t, func(t *testing.T) {
		hosts := startHosts(t, 4)
		startGroup(t, hosts, "other") // keeps the hosts connected, so that the others do not notice when the learner stops
		nodes := startGroup(t, hosts[:3], "g")
		propose(t, nodes[0], "a")
		_, err := nodes[0].AddMemberAs(patient(t), hosts[3].options.Self, KindLearner)
		must(t, err)
		learner := new(testNode)
		start := func(o Options) {
			t.Helper()
			learner.machine, o.Peers = &registers{}, addressesOf(hosts[:3])
			var err error
			if learner.Engine, err = hosts[3].Start(patient(t), "g", learner.machine, o); err != nil {
				t.Fatal(err)
			}
		}
		start(Options{Join: true})
		all := append(nodes, learner)
		agree(t, all, 1)
		wantSilence(t, all)
		must(t, learner.Stop())
		start(Options{})
		eventually(t, "the learner hears the leader", func() bool { return learner.Status().Leader != 0 })
		wantSilence(t, all)
	})
}

// Its pre-votes would wake the group again and again.
func TestANodeThatWasRemovedWhileItWasDownLeavesItsGroupAlone(t *testing.T) {
	simulate(t, func(t *testing.T) {
		hosts := startHosts(t, 3)
		nodes := startGroup(t, hosts, "g")
		propose(t, nodes[0], "a")
		if err := nodes[2].Stop(); err != nil {
			t.Fatal(err)
		}
		if err := nodes[0].RemoveMember(patient(t), nodes[2].ID()); err != nil {
			t.Fatal(err)
		}
		gone, err := hosts[2].Start(patient(t), "g", &registers{}, Options{Peers: addressesOf(hosts)})
		if err != nil {
			t.Fatal(err)
		}
		eventually(t, "it has left the group", func() bool { return gone.Status().Removed && len(gone.Peers()) == 0 })
		wantSilence(t, nodes[:2])
	})
}

func TestAGroupMovesToAnotherHost(t *testing.T) {
	simulate(t, func(t *testing.T) {
		hosts := startHosts(t, 4)
		nodes := startGroup(t, hosts[:3], "g")
		propose(t, nodes[0], "a")
		must(t, nodes[1].AddMember(patient(t), hosts[3].options.Self))
		added := &testNode{machine: &registers{}}
		var err error
		added.Engine, err = hosts[3].Start(patient(t), "g", added.machine, Options{Peers: addressesOf(hosts[:3]), Join: true})
		must(t, err)
		must(t, nodes[1].ReplaceMember(patient(t), nodes[0].ID(), hosts[3].options.Self))
		must(t, nodes[0].Stop())
		propose(t, added, "b")
		agree(t, []*testNode{nodes[1], nodes[2], added}, 2)
	})
}

func TestAGroupTakesLargeCommands(t *testing.T) {
	simulate(t, func(t *testing.T) {
		nodes := startGroupWith(t, startHosts(t, 3), "g", Options{CommandBytes: MaxLargeCommand})
		propose(t, nodes[0], "a")
		for i, n := range nodes {
			eventually(t, "the other hosts are connected", func() bool {
				return !slices.ContainsFunc(n.Peers(), func(p PeerStatus) bool { return !p.Heard })
			})
			command := longCommand(byte(i), 100_000)
			if _, err := n.Propose(patient(t), command); err != nil {
				t.Fatal(err)
			}
			wantValue(t, nodes[(i+1)%3], command)
		}
	})
}

func TestTheStoreOfARunningGroupIsReadWithoutItsJournal(t *testing.T) {
	simulate(t, func(t *testing.T) {
		n := startGroup(t, startHosts(t, 1), "g")[0]
		propose(t, n, "first")
		store, err := recovery.OpenStopped(n.Engine.options.Dir)
		must(t, err)
		if _, last, _, err := store.Last(); err != nil || string(last) != "first" {
			t.Errorf("the last entry is %q: %v", last, err)
		}
		must(t, store.Close())
	})
}

func TestAHostRecoversWhatOnlyItsJournalHas(t *testing.T) {
	simulate(t, func(t *testing.T) {
		hosts := startHosts(t, 1)
		n := startGroup(t, hosts, "g")[0]
		propose(t, n, "first")
		segment := wal.SegmentPath(filepath.Join("g", datadir.Log), 1)
		old, err := os.ReadFile(filepath.Join(hosts[0].options.Dir, segment))
		must(t, err)
		propose(t, n, "second")
		dir := volumeOf(hosts[0].options.Dir).Copy().Dir()
		self := hosts[0].options.Self
		must(t, os.WriteFile(filepath.Join(dir, segment), old, 0o644)) // as a power failure may leave it
		must(t, hosts[0].Stop())

		if _, err := storage.OpenSaved(storage.Options{Dir: filepath.Join(dir, "g")}); !errors.Is(err, wal.ErrLinked) {
			t.Errorf("a tool opens the store before the replay: %v", err)
		}
		aside := filepath.Join(t.TempDir(), "g")
		must(t, os.Rename(filepath.Join(dir, "g"), aside))
		if _, err := StartHost(HostOptions{Dir: dir, Self: self}); !errors.Is(err, os.ErrNotExist) {
			t.Fatalf("a host that lacks a store of its journal: %v", err)
		}
		alone, err := recovery.OpenStopped(aside)
		must(t, err)
		if l, err := alone.Log(nil); err != nil || l.Damage == nil {
			t.Errorf("a store without its journal counts as whole: %v", err)
		}
		must(t, alone.Close())
		must(t, os.Rename(aside, filepath.Join(dir, "g")))

		h, err := StartHost(HostOptions{Dir: dir, Self: self})
		must(t, err)
		defer h.Stop()
		agree(t, startGroup(t, []*Host{h}, "g"), 2)
	})
}
