package main

import (
	"os"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"paxos/internal/local/servers"
	"paxos/internal/testutil/needs"
	"paxos/internal/testutil/race"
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

// The others notice the closed connections. An election after a timeout takes at least
// 500 ms, so one fast failover shows it, however busy the machine is at other times.
func TestAKilledLeaderIsReplacedWithoutATimeout(t *testing.T) {
	var took []time.Duration
	for len(took) < 10 {
		s := serve(t, servers.Options{})
		leader, err := s.WaitLeader(s.ctx)
		ok(t, err)
		l := s.load(16, s.others(leader)...)
		l.await(100)
		s.Process(leader).Kill()
		before, began := l.acked.Load(), time.Now()
		for l.acked.Load() < before+100 { // a few were decided already
			time.Sleep(time.Millisecond)
			ok(t, s.ctx.Err())
		}
		if took = append(took, time.Since(began)); took[len(took)-1] < 500*time.Millisecond {
			return
		}
		l.stop()
		s.Close()
	}
	t.Errorf("the next values took %v", took)
}

// As above, one failover below the shortest timeout shows that the roles did not wait for it.
func TestWithThePortCheckAKilledProposerIsReplacedWithoutATimeout(t *testing.T) {
	r := prepared(t, "port_check on\nkey_file paxos.key\n")
	ok(t, r.StartAll(2, 0))
	var took []time.Duration
	for len(took) < 10 {
		ok(t, r.WaitStarted(r.ctx))
		r.submit("before\n")
		leader, err := r.WaitLeader(r.ctx, time.Time{})
		ok(t, err)
		time.Sleep(200 * time.Millisecond) // for heartbeats to reach a proposer that has just started
		leader.Kill()
		began := time.Now()
		r.submit("after\n")
		if took = append(took, time.Since(began)); took[len(took)-1] < 400*time.Millisecond {
			return
		}
		_, err = r.Restart(leader)
		ok(t, err)
	}
	t.Errorf("the next value took %v", took)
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

var candidaciesTotal = regexp.MustCompile(`(?m)^paxos_candidacies_total(?:{.*})? (\d+)$`)

// candidacies returns how many times the servers have stood for election.
func (s serving) candidacies() (n int) {
	s.t.Helper()
	for i := 1; i <= s.Count(); i++ {
		_, page := newScraper(s.t).get(s.URL(i, "/metrics"))
		found := candidaciesTotal.FindStringSubmatch(page)
		if found == nil {
			s.t.Fatalf("server %d does not count candidacies:\n%s", i, page)
		}
		one, err := strconv.Atoi(found[1])
		ok(s.t, err)
		n += one
	}
	return n
}

// With the race detector, two pauses are enough: of the leader, and of another server.
func TestAPauseOf200msUnderLoadCostsNoElection(t *testing.T) {
	needs.LongRun(t)
	s := serve(t, servers.Options{})
	l := s.load(16, 1, 2, 3)
	l.await(100)
	leader, err := s.WaitLeader(s.ctx)
	ok(t, err)
	paused, elected, want := 0, 0, 6/race.Stride(3)
	for tries := 0; paused < want && tries < 60; tries++ {
		victim := leader
		if paused%2 == 1 {
			victim = s.others(leader)[paused/2%2]
		}
		before, began := s.candidacies(), time.Now()
		ok(t, s.Process(victim).Pause())
		time.Sleep(200 * time.Millisecond)
		ok(t, s.Process(victim).Resume())
		took := time.Since(began)
		time.Sleep(600 * time.Millisecond) // an election would have begun by now
		after := s.candidacies()
		if after == before {
			paused++
			continue
		}
		// A busy machine may itself pause a process for longer, during the pause or after it. One
		// such election proves nothing, but a fault would cause one at each pause of the leader.
		if took < 300*time.Millisecond {
			if elected++; elected == 2 {
				t.Fatalf("server %d was paused for %v, the leader is %d: %d elections", victim, took, leader, after-before)
			}
			paused = 0
		}
		leader, err = s.WaitLeader(s.ctx)
		ok(t, err)
	}
	if paused < want {
		t.Errorf("only %d of %d pauses were short enough", paused, want)
	}
}
