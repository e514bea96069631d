//go:build integration

package main

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"paxos/cmd/paxos/internal/cli"
	servercmd "paxos/cmd/paxos/internal/servers"
	"paxos/internal/lab/local/process"
	"paxos/internal/lab/local/servers"
	"paxos/internal/lab/testutil/compat"
	"paxos/internal/lab/testutil/needs"
)

// add adds servers to the cluster, which are started later.
func (s serving) add(count int) {
	s.t.Helper()
	for range count {
		_, err := s.Add()
		ok(s.t, err)
	}
}

// startOther starts a server that is not one of the cluster's, or not with its flags.
func (s serving) startOther(file, address, dir string, flags ...string) *process.Process {
	s.t.Helper()
	p, err := s.Set.Start(process.Spec{
		Name:  "the server of " + dir,
		Args:  append([]string{"server", "--cluster", file, "--node", address, "--data-dir", dir, "--reserve", "0"}, flags...),
		Store: dir,
		Log:   filepath.Join(s.t.TempDir(), "log"),
	})
	ok(s.t, err)
	return p
}

// naming creates a cluster file that names only some servers.
func (s serving) naming(named ...int) string {
	s.t.Helper()
	path := filepath.Join(s.t.TempDir(), "servers")
	var text strings.Builder
	for _, i := range named {
		fmt.Fprintln(&text, s.Address(i))
	}
	writeFile(s.t, path, text.String())
	return path
}

// whileKilling calls do while one of some servers is killed
// and restarted. About half of the time, this is the leader.
func (s serving) whileKilling(random *rand.Rand, some []int, do func()) {
	s.t.Helper()
	done := make(chan struct{})
	go func() {
		defer close(done)
		victim := some[random.IntN(len(some))]
		if leader := s.Leader(s.ctx); slices.Contains(some, leader) && random.IntN(2) == 0 {
			victim = leader
		}
		time.Sleep(time.Duration(random.IntN(30)) * time.Millisecond)
		s.Process(victim).Kill()
		time.Sleep(time.Duration(random.IntN(1000)) * time.Millisecond)
		if err := s.Start(victim); err != nil {
			s.t.Error(err)
		}
	}()
	do()
	<-done
}

// member repeats a member command until it succeeds. If a server is
// killed, its response may be lost, and repeating a change is harmless.
func (s serving) member(args ...string) {
	s.t.Helper()
	last := ""
	err := s.Wait(s.ctx, fmt.Sprintf("paxos member %v", args), func() bool {
		code, stdout, stderr := call(s.t, "", slices.Concat([]string{"member", args[0], s.naming(s.others(0)...)}, args[1:], []string{"--timeout", "5"})...)
		last = stdout + stderr
		return code == cli.ExitOK
	})
	if err != nil {
		s.t.Fatalf("%v; last: %s", err, last)
	}
}

func TestMembersChangeWhileServersAreKilledAndClientsAppend(t *testing.T) {
	needs.LongRun(t)
	simulate(t, func(t *testing.T) {
		s := serve(t, servers.Options{Args: []string{"--checkpoint-bytes", "65536"}})
		s.add(3)
		w := s.write()
		random := rand.New(rand.NewPCG(1, 1))
		for old := 1; old <= 3; old++ {
			members, added := []int{old, old + 1, old + 2}, old+3
			w.waitMore()
			s.whileKilling(random, members, func() { s.member("add", s.Address(added)) })
			ok(t, s.Start(added))
			if random.IntN(2) == 0 { // replace either after it can vote, or before
				s.settled(s.naming(added), old, old+1, old+2, added)
			}
			s.whileKilling(random, append(members, added), func() {
				s.member("replace", fmt.Sprint(old), s.Address(added))
			})
			s.settled(s.naming(added), old+1, old+2, added)
			s.whileKilling(random, []int{old + 1, old + 2, added}, w.waitMore)
		}
		for _, i := range []int{4, 5, 6} {
			ok(t, s.Wait(s.ctx, fmt.Sprintf("server %d to have caught up", i), func() bool { return s.Ready(s.ctx, i) }))
		}
		w.judge(5)
		ok(t, s.Check())
	})
}

func TestAllServersAreReplacedOneAfterTheOther(t *testing.T) {
	needs.LongRun(t)
	simulate(t, func(t *testing.T) {
		s := serve(t, servers.Options{})
		s.add(4)
		w := s.write()
		for i := 1; i <= 3; i++ {
			members := []int{1, 2, 3, 4, 5, 6}[i-1 : i+2]
			file := s.naming(members...)
			ok(t, s.Start(i+3, "--cluster", file))
			s.paxos("member", "replace", file, fmt.Sprint(i), s.Address(i+3), "--timeout", "60")
			s.settled(s.naming(i+3), i+1, i+2, i+3)
			w.waitMore()
			s.saysThatItWasRemoved(i)
			ok(t, s.Restart(i+3)) // with its own directory, without --join, and with the old cluster file
			w.waitMore()
		}
		// The removed servers restart and stop again, without ever standing for election.
		for i := 1; i <= 3; i++ {
			ok(t, s.Restart(i))
			s.saysThatItWasRemoved(i)
			w.waitMore()
			ok(t, s.Process(i).Stop())
			last := s.log(i)[strings.LastIndex(s.log(i), "started:"):]
			if !strings.Contains(last, " stopped: ") || strings.Contains(last, " candidacies=") || strings.Contains(last, " leading: ") {
				t.Errorf("removed server %d stood for election:\n%s", i, last)
			}
		}
		for i := 4; i <= 6; i++ { // no other server is needed
			s.Process(i).Kill()
		}
		for i := 4; i <= 6; i++ {
			ok(t, s.Start(i))
		}
		w.waitMore()
		file := s.naming(4, 5, 6)
		s.paxos("member", "add", file, s.Address(7))
		ok(t, s.Start(7, "--cluster", file))
		s.settled(s.naming(7), 4, 5, 6, 7)
		w.waitMore()
		w.judge(7)
		ok(t, s.Check())
	})
}

// saysThatItWasRemoved checks all places where a removed server reports its removal.
func (s serving) saysThatItWasRemoved(i int) {
	s.t.Helper()
	ok(s.t, s.Wait(s.ctx, fmt.Sprintf("server %d to know that it was removed", i), func() bool {
		view := s.viewOf(i)
		return view.Status != nil && view.Status.Removed && !view.Status.Leads
	}))
	if !strings.Contains(s.log(i), "this server was removed from the cluster") {
		s.t.Errorf("server %d does not log that it was removed", i)
	}
	for _, path := range []string{oldPath, "/v1/list"} {
		body := map[string]string{oldPath: `{"client_id": 1, "command_id": 1, "payload": 1}`, "/v1/list": `{"value": 1}`}[path]
		status, answer := s.post(i, path, body)
		if status != http.StatusServiceUnavailable || !strings.Contains(answer, `"unavailable"`) || !strings.Contains(answer, `"not_done"`) {
			s.t.Errorf("removed server %d answers %d %s", i, status, answer)
		}
	}
	s.until(fmt.Sprintf("server %d's status to show its removal", i), func() bool {
		_, stdout, _ := call(s.t, "", "status", s.naming(i))
		return strings.Contains(stdout, "  removed  ")
	})
}

// viewOf returns what `paxos status --json` reports about a server.
func (s serving) viewOf(i int) servercmd.ServerView {
	s.t.Helper()
	_, stdout, stderr := call(s.t, "", "status", s.naming(i), "--json")
	var v servercmd.ClusterView
	if err := json.Unmarshal([]byte(stdout), &v); err != nil {
		s.t.Fatalf("%v: %q %s", err, stdout, stderr)
	}
	return v.Servers[0]
}

func TestAServerThatLostItsStoreDoesNotJoinAgain(t *testing.T) {
	simulate(t, func(t *testing.T) {
		s := serve(t, servers.Options{})
		s.add(1)
		s.paxos("member", "add", s.File(), s.Address(4))
		ok(t, s.Start(4))
		s.settled(s.naming(4), 1, 2, 3, 4)
		s.paxos("append", s.File(), "1")
		ok(t, s.Wait(s.ctx, "all to know server 4's store", func() bool { return s.Ready(s.ctx, 4) }))
		s.Process(4).Kill()
		ok(t, os.RemoveAll(s.DataDir(4)))
		ok(t, s.Start(4)) // with --join
		if code := s.Process(4).ExitCode(); code != cli.ExitRefused {
			t.Errorf("exit code %d, want %d; its log ends with %s", code, cli.ExitRefused, s.Process(4).LogTail())
		}
		s.paxos("member", "remove", s.File(), "4")
		s.settled(s.naming(1), 1, 2, 3)
	})
}

func TestARemovalThatStopsTheServersNeedsForce(t *testing.T) {
	simulate(t, func(t *testing.T) {
		s := serve(t, servers.Options{})
		s.paxos("append", s.File(), "1")
		s.Process(3).Kill()
		remove := []string{"member", "remove", s.naming(1), "2", "--timeout", "60"}
		failsWith(t, cli.ExitFailed, remove, "conflict", "member 3 ("+s.Address(3)+")")
		s.paxos("append", s.File(), "2")

		forced := make(chan struct{})
		go func() {
			defer close(forced)
			call(t, "", append(remove, "--force")...) // completes only with server 3
		}()
		defer func() { <-forced }()
		ok(t, s.Wait(s.ctx, "the removal to be decided", func() bool { return strings.Contains(s.log(1), "changing=true") }))
		ok(t, s.Start(3))
		s.settled(s.naming(1), 1, 3)
	})
}

func TestCommandsPassARemovedServerBy(t *testing.T) {
	simulate(t, func(t *testing.T) {
		s := serve(t, servers.Options{})
		s.paxos("member", "remove", s.File(), "1")
		s.saysThatItWasRemoved(1)
		s.says("[1]\n", "append", s.File(), "1") // the file names the removed server first
		s.says("1\n", "list", s.File())
		if got, want := s.paxos("member", "list", s.File()), "ID  ADDRESS          VOTES\n2   "+s.Address(2); !strings.HasPrefix(got, want) {
			t.Errorf("member list printed %q, want %q and so on", got, want)
		}
	})
}

func TestALeadingServerHandsOverWhenItStops(t *testing.T) {
	simulate(t, func(t *testing.T) {
		s := serve(t, servers.Options{}).withPatientFollowers()
		w := s.write()
		w.waitMore()
		ok(t, s.Process(1).Stop())
		w.waitMore()
		s.led()
		w.judge(2)
	})
}

func TestServersAtOtherAddressesKeepTheListAndTheirVotes(t *testing.T) {
	simulate(t, func(t *testing.T) {
		s := serve(t, servers.Options{})
		s.appendAll(1, 20)
		before := s.members()
		ok(t, s.Stop())
		addresses := freeAddresses(t, 3)
		for i, address := range addresses {
			folder := filepath.Join(s.Dir(), fmt.Sprintf("server-%d", i+1))
			prints(t, []string{"member", "move", folder, address}, address)
		}
		writeFile(t, filepath.Join(s.Dir(), "servers"), strings.Join(addresses, "\n"))
		s = simulatedServers(t, servers.Options{Dir: s.Dir()})
		ok(t, s.StartAll())
		s.led()
		s.appendAll(21, 22)
		s.says(numbers(1, 22), "list", s.File())
		s.until("the new addresses to be decided", func() bool {
			now := s.members()
			for i, m := range now.Members {
				if m.ID != before.Members[i].ID || !m.Voter || m.Address != addresses[i] {
					return false
				}
			}
			return len(now.Members) == 3
		})
	})
}

func TestOnlyAStoppedListServerCanBeMoved(t *testing.T) {
	needs.LongRun(t)
	simulate(t, func(t *testing.T) {
		s := serve(t, servers.Options{Count: 1})
		roles := compat.Unpack(t, "roles")
		for _, c := range []struct {
			dir, address string
			code         int
			want         string
		}{
			{filepath.Join(s.Dir(), "server-1"), "n1:5000", cli.ExitRefused, "stop the process"},
			{filepath.Join(roles, "clean", "acceptor-1"), "n1:5000", cli.ExitRefused, "acceptor 1"},
			{t.TempDir(), "n1:5000", cli.ExitRefused, "no store"},
			{filepath.Join(s.Dir(), "server-1"), "n1:none", cli.ExitUsage, "n1:none"},
		} {
			failsWith(t, c.code, []string{"member", "move", c.dir, c.address}, c.want)
		}
	})
}
