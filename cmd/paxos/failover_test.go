package main

import (
	"os"
	"strings"
	"testing"
	"time"

	"paxos/internal/lab/local/servers"
	"paxos/protocol"
)

// others returns all servers but one, or all for 0.
func (s serving) others(than int) (all []int) {
	for i := 1; i <= s.Count(); i++ {
		if i != than {
			all = append(all, i)
		}
	}
	return all
}

// The other servers would time out only after an hour, so they must notice the closed connections.
// The tests of package node show in simulated time how soon they do.
func TestAKilledLeaderIsReplacedWithoutATimeout(t *testing.T) {
	s := serveProcesses(t, servers.Options{}).withPatientFollowers()
	for _, i := range s.others(1) {
		l := s.load(1, i) // a server that passes on an append has heard from its leader
		l.await(10)
		l.stop()
	}
	s.Process(1).Kill()
	s.load(16, s.others(1)...).await(100)
}

// The second proposer would time out only after an hour, so it must notice the closed port.
func TestWithThePortCheckAKilledProposerIsReplacedWithoutATimeout(t *testing.T) {
	r := prepared(t, "port_check on\nkey_file paxos.key\n")
	ok(t, r.StartAll(1, 0))
	leader, err := r.WaitLeader(r.ctx, time.Time{})
	ok(t, err)
	_, err = r.Start(protocol.RoleProposer, 2, "--election-timeout", "1h", "--metrics", "0")
	ok(t, err)

	// The check begins with the second heartbeat. In an idle cluster, the standby receives little else.
	s := newScraper(t)
	s.check = r.Check
	log := func() string { return readFile(t, r.LogPath(protocol.RoleProposer, 2)) }
	standby := "http://" + s.listening(log)
	const received = "paxos_network_received_messages_total"
	before := figure(s.waitFor(standby, "paxos_leader_id 1"), received)
	waitOutput(t, "heartbeats at the standby", func() bool {
		return figure(s.scrape(standby+"/metrics"), received) >= before+30
	}, r.Check)

	leader.Kill()
	r.submit("after\n")
	contains(t, log(), "leader's port is closed")
}

func TestRolesCheckNoPortByDefault(t *testing.T) {
	r := prepared(t, "")
	ok(t, r.StartAll(2, 0))
	r.submit("before\n")
	leader, err := r.WaitLeader(r.ctx, time.Time{})
	ok(t, err)
	leader.Kill()
	r.submit("after\n")
	for id := 1; id <= 3; id++ {
		log, err := os.ReadFile(r.LogPath(protocol.RoleAcceptor, id))
		if ok(t, err); strings.Contains(string(log), "leader's port") {
			t.Errorf("acceptor %d has sent a datagram outside the groups:\n%s", id, log)
		}
	}
}
