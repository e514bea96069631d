//go:build integration

package main

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"paxos/cmd/paxos/internal/cli"
	"paxos/cmd/paxos/internal/roles"
	"paxos/internal/lab/local/process"
	"paxos/internal/lab/testutil/needs"
	"paxos/protocol"
)

// acceptors runs a command on the acceptors. It returns the exit code and the output.
func (r roleCluster) acceptors(args ...string) (code int, stdout, stderr string) {
	r.t.Helper()
	return call(r.t, "", append([]string{"acceptors"}, append(args, "--config", r.ConfigPath(), "--timeout", "180")...)...)
}

// changed runs a change of the acceptors, which must succeed.
func (r roleCluster) changed(args ...string) {
	r.t.Helper()
	if code, _, stderr := r.acceptors(args...); code != cli.ExitOK {
		r.t.Fatalf("paxos acceptors %v: exit code %d: %s", args, code, stderr)
	}
}

// settled waits until exactly these acceptors are members, and all of them vote.
func (r roleCluster) settled(want ...protocol.NodeID) {
	r.t.Helper()
	var last string
	err := r.Wait(r.ctx, fmt.Sprintf("acceptors %v to vote", want), func() (bool, error) {
		code, stdout, stderr := r.acceptors("list", "--json")
		if last = stdout + stderr; code != cli.ExitOK {
			return false, nil
		}
		var a roles.AcceptorsJSON
		if err := json.Unmarshal([]byte(stdout), &a); err != nil {
			return false, err
		}
		var voters []protocol.NodeID
		for _, x := range a.Acceptors {
			if x.Voter {
				voters = append(voters, x.ID)
			}
		}
		return !a.Changing && len(voters) == len(a.Acceptors) && slices.Equal(voters, want), nil
	})
	if err != nil {
		r.t.Fatalf("%v; last: %s", err, last)
	}
}

// waitLog waits until a role's log contains a text.
func (r roleCluster) waitLog(role protocol.Role, id int, text string) {
	r.t.Helper()
	ok(r.t, r.Wait(r.ctx, fmt.Sprintf("%s %d to log %q", role, id, text), func() (bool, error) {
		log, err := os.ReadFile(r.LogPath(role, id))
		return strings.Contains(string(log), text), err
	}))
}

// steadyClient is a client that sends the numbers from 1 on until it is stopped.
type steadyClient struct {
	r    roleCluster
	cmd  *exec.Cmd
	stop chan struct{}
	sent atomic.Int64
	done chan error
}

func (r roleCluster) flow() *steadyClient {
	r.t.Helper()
	f := &steadyClient{r: r, cmd: r.command("client", "--id", "9"), stop: make(chan struct{}), done: make(chan error, 1)}
	in, err := f.cmd.StdinPipe()
	ok(r.t, err)
	ok(r.t, f.cmd.Start())
	go func() {
		for n := int64(1); ; n++ {
			select {
			case <-f.stop:
				_ = in.Close()
				f.done <- f.cmd.Wait()
				return
			case <-time.After(time.Millisecond):
				if _, err := fmt.Fprintln(in, n); err == nil {
					f.sent.Store(n)
				}
			}
		}
	}()
	return f
}

// flows waits until values are learned that had not been sent when it was called.
func (f *steadyClient) flows() {
	f.r.t.Helper()
	f.r.printed(1, int(f.sent.Load())+100)
}

// end stops the client and returns how many values it sent. All of them must be acknowledged.
func (f *steadyClient) end() int {
	f.r.t.Helper()
	close(f.stop)
	if err := <-f.done; err != nil {
		f.r.t.Errorf("the client ended with %v", err)
	}
	return int(f.sent.Load())
}

func TestALostAcceptorIsReplacedPermanentlyWhileValuesFlow(t *testing.T) {
	needs.LongRun(t)
	t.Parallel()
	r := start(t)
	acceptors := map[int]*process.Process{}
	for id := 1; id <= 3; id++ {
		acceptors[id] = r.Process(protocol.RoleAcceptor, id)
	}
	f := r.flow()
	f.flows()
	acceptors[1].Kill()
	ok(t, os.RemoveAll(r.DataDir(protocol.RoleAcceptor, 1)))
	r.changed("add", "4")
	four, err := r.Start(protocol.RoleAcceptor, 4, "--join")
	ok(t, err)
	r.settled(1, 2, 3, 4)
	f.flows()
	r.changed("remove", "1")
	r.settled(2, 3, 4)
	acceptors[2].Kill()
	f.flows() // acceptors 3 and 4 are a majority only of the new members

	// The lost acceptor returns under its old ID, without its store. It and
	// acceptor 3 are a majority of the acceptors that the cluster began with.
	r.start(protocol.RoleAcceptor, 1)
	r.waitLog(protocol.RoleAcceptor, 1, "removed from the cluster")
	f.flows()
	four.Kill()
	// Acceptor 3 and the removed one decide nothing.
	failsWith(t, cli.ExitFailed, []string{"acceptors", "list", "--config", r.ConfigPath(), "--timeout", "2"})
	_, err = r.Start(protocol.RoleAcceptor, 4) // with its own directory
	ok(t, err)
	f.flows()

	n := f.end()
	if got := r.printed(1, n); got != numbers(1, n) {
		t.Errorf("the learner printed %d lines that are not 1 to %d", strings.Count(got, "\n"), n)
	}
	late, err := r.command("learner", "--id", "2", "--data-dir", t.TempDir()+"/l", "--init", "--follow=false").Output()
	if err != nil || string(late) != numbers(1, n) {
		t.Errorf("a late learner: %v, printed %d lines, want %d", err, strings.Count(string(late), "\n"), n)
	}
	ok(t, r.Check()) // no other process has ended
}

func TestWhatCannotBeDoneWithAcceptorsIsSaid(t *testing.T) {
	r := start(t)
	code, stdout, stderr := r.acceptors("list")
	if want := "ID  VOTES\n1   yes\n2   yes\n3   yes\n"; code != cli.ExitOK || stdout != want {
		t.Errorf("list: exit code %d, %q, %s; want %q", code, stdout, stderr, want)
	}
	r.changed("add", "5") // 4 is skipped
	r.changed("add", "5")
	code, stdout, _ = r.acceptors("list")
	if code != cli.ExitOK || !strings.Contains(stdout, "\n5   no: ") {
		t.Errorf("list: exit code %d, %q", code, stdout)
	}
	r.changed("remove", "5")
	r.changed("remove", "5")
	for _, c := range []struct{ args, want string }{
		{"add 5", "id 5 was used before"},
		{"add 4", "the next free id is 6"},
		{"remove 9", "never was a member 9"},
	} {
		if code, _, stderr := r.acceptors(strings.Fields(c.args)...); code != cli.ExitFailed || !strings.Contains(stderr, c.want) {
			t.Errorf("%s: exit code %d, %q; want 1 and %q", c.args, code, stderr, c.want)
		}
	}
	r.Process(protocol.RoleProposer, 1).Kill()
	failsWith(t, cli.ExitFailed, []string{"acceptors", "remove", "3", "--config", r.ConfigPath(), "--timeout", "0.5"}, "no leading proposer", "within 500ms")
}

func TestARemovalThatStopsTheAcceptorsNeedsForce(t *testing.T) {
	t.Parallel()
	r := start(t)
	r.settled(1, 2, 3)
	r.Process(protocol.RoleAcceptor, 3).Kill()
	if code, _, stderr := r.acceptors("remove", "2"); code != cli.ExitFailed || !strings.Contains(stderr, "not caught up: member 3;") {
		t.Fatalf("exit code %d, %q; want 1 and the missing acceptor", code, stderr)
	}
	r.submit("a\n")

	forced := make(chan struct{})
	go func() {
		defer close(forced)
		r.acceptors("remove", "2", "--force") // completes only with acceptor 3
	}()
	defer func() { <-forced }()
	r.waitLog(protocol.RoleAcceptor, 1, `"changing":true`)
	r.start(protocol.RoleAcceptor, 3)
	r.settled(1, 3)
}

// The second proposer would stand for election by itself only after an hour of silence.
func TestALeadingProposerHandsOverWhenItStops(t *testing.T) {
	r := start(t)
	leader, err := r.WaitLeader(r.ctx, time.Time{})
	ok(t, err)
	_, err = r.Start(protocol.RoleProposer, 2, "--election-timeout", "1h")
	ok(t, err)
	ok(t, r.WaitStarted(r.ctx))
	f := r.flow()
	f.flows()
	ok(t, leader.Stop())
	f.flows()
	n := f.end()
	if got := r.printed(1, n); got != numbers(1, n) {
		t.Errorf("the learner printed %d lines that are not 1 to %d", strings.Count(got, "\n"), n)
	}
}
