package servers

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"syscall"

	"paxos/internal/lab/testutil/ensure"
)

func newCluster(t *testing.T, o Options) *Cluster {
	t.Helper()
	if o.Dir == "" {
		o.Dir = t.TempDir()
	}
	c, err := New(o)
	ok(t, err)
	t.Cleanup(c.Close)
	return c
}

func bounded(t *testing.T) context.Context {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	t.Cleanup(cancel)
	return ctx
}

var ok = ensure.NoError

// says requests a path from a fake server until it answers.
func says(t *testing.T, c *Cluster, i int, path string) string {
	t.Helper()
	var body []byte
	ok(t, c.Wait(bounded(t), "an answer", func() bool {
		answer, err := c.Client().Get(c.URL(i, path))
		if err != nil {
			return false
		}
		defer answer.Body.Close()
		body, err = io.ReadAll(answer.Body)
		return err == nil && answer.StatusCode == http.StatusOK
	}))
	return string(body)
}

func TestAServerMakesItsStoreOnceAndKeepsTheClustersName(t *testing.T) {
	dir := t.TempDir()
	c := newCluster(t, Options{Dir: dir})
	ok(t, c.Start(1))
	first := says(t, c, 1, "/flags")
	ok(t, c.Restart(1))
	second := says(t, c, 1, "/flags")
	name := strings.TrimPrefix(first, "true ")
	if name == first || name == "" || second != "false "+name {
		t.Errorf("flags %q, then %q; want --init only once, and the same name", first, second)
	}
	c.Close()

	again := newCluster(t, Options{Dir: dir})
	ok(t, again.Start(1))
	if got := says(t, again, 1, "/flags"); got != second || !slices.Equal(again.Addresses(), c.Addresses()) {
		t.Errorf("reopened cluster: flags %q at %v; want %q at %v", got, again.Addresses(), second, c.Addresses())
	}
	other := newCluster(t, Options{})
	ok(t, other.Start(1))
	if says(t, other, 1, "/flags") == first {
		t.Error("two clusters have the same name")
	}
}

func TestAClusterFileOfOnesOwn(t *testing.T) {
	dir := t.TempDir()
	addresses, err := FreeAddresses(2)
	ok(t, err)
	file := filepath.Join(dir, "mine")
	ok(t, os.WriteFile(file, []byte(strings.Join(addresses, "\n")), 0o644))
	c := newCluster(t, Options{Dir: filepath.Join(dir, "data"), File: file})
	if !slices.Equal(c.Addresses(), addresses) || c.Count() != 2 || c.Address(2) != addresses[1] {
		t.Errorf("servers at %v, want %v", c.Addresses(), addresses)
	}
	ok(t, os.WriteFile(file, nil, 0o644))
	if _, err := New(Options{Dir: dir, File: file}); err == nil || !strings.Contains(err.Error(), "mine: no server") {
		t.Errorf("error %v", err)
	}
	ok(t, os.WriteFile(filepath.Join(dir, "cluster-name"), []byte("two words"), 0o644))
	if _, err := New(Options{Dir: dir}); err == nil || !strings.Contains(err.Error(), "cluster-name") {
		t.Errorf("invalid name: %v", err)
	}
}

// leads waits until all running servers have reported their status, because a
// server that is too slow does not count, and then checks the leader.
func leads(t *testing.T, c *Cluster, name string, want int) {
	t.Helper()
	ok(t, c.Wait(bounded(t), "an answer of all that run", func() bool {
		for i := 1; i <= c.Count(); i++ {
			if !c.Running(i) {
				continue
			}
			if _, err := c.Status(t.Context(), i); err != nil {
				return false
			}
		}
		return true
	}))
	got := 0
	err := c.Wait(bounded(t), "the leader", func() bool { got = c.Leader(t.Context()); return got == want })
	if err != nil {
		t.Errorf("%s: leader %d, want %d: %v", name, got, want, err)
	}
}

func TestTheLeaderIsWhomAMajorityCallsSoIfItAgrees(t *testing.T) {
	for _, c := range []struct {
		name string
		args [3]string
		want int
	}{
		{"all agree", [3]string{"-leader=2", "-leader=2 -leads", "-leader=2"}, 2},
		{"two agree", [3]string{"-leader=3", "-leader=2", "-leader=3 -leads"}, 3},
		{"an old leader is alone", [3]string{"-leader=1 -leads", "-leader=2 -leads", "-leader=2"}, 2},
		{"it does not lead yet", [3]string{"-leader=2", "-leader=2", "-leader=2"}, 0},
		{"leader unknown", [3]string{"-leads", "", ""}, 0},
	} {
		cluster := newCluster(t, Options{Args: []string{"-token=x"}, Token: "x"})
		for i, args := range c.args {
			ok(t, cluster.Start(i+1, strings.Fields(args)...))
			says(t, cluster, i+1, "/flags")
		}
		leads(t, cluster, c.name, c.want)
		cluster.Close()
	}
}

func TestTheVotersSayWhoLeads(t *testing.T) {
	c := newCluster(t, Options{Count: 5})
	// 4 and 5 are not voters: 4 votes for itself, and 5 is not running.
	const members = `-members=[{"id":1,"voter":true},{"id":2,"voter":true},{"id":3,"voter":true},{"id":4}]`
	ok(t, c.Start(1, "-leader=1", "-leads", members))
	ok(t, c.Start(4, "-leader=4", "-leads", members))
	says(t, c, 1, "/flags")
	says(t, c, 4, "/flags")
	leads(t, c, "one of three voters", 0)
	ok(t, c.Start(2, "-leader=1"))
	says(t, c, 2, "/flags")
	leads(t, c, "two of three voters", 1)
}

func TestALeaderWithANewIDIsFoundByItsNumber(t *testing.T) {
	c := newCluster(t, Options{})
	const members = `-members=[{"id":3,"voter":true},{"id":4,"voter":true},{"id":5,"voter":true}]`
	ok(t, c.Start(1, "-id=5", "-leader=4", members))
	ok(t, c.Start(2, "-id=4", "-leader=4", "-leads", members))
	leads(t, c, "two rebuilt servers", 2)
}

func TestAServerIsAddedAndJoinsOnce(t *testing.T) {
	c := newCluster(t, Options{Count: 2})
	i, err := c.Add()
	ok(t, err)
	file, err := os.ReadFile(c.File())
	if err != nil || i != 3 || c.Count() != 3 || len(c.Addresses()) != 3 || strings.Contains(string(file), c.Address(3)) {
		t.Fatalf("server %d of %v, %v", i, c.Addresses(), err)
	}
	ok(t, c.Start(3))
	if flags, joins := says(t, c, 3, "/flags"), says(t, c, 3, "/joins"); flags != "false " || joins != "true" {
		t.Errorf("its first start: --init and name %q, --join %s", flags, joins)
	}
	ok(t, c.Restart(3))
	if joins := says(t, c, 3, "/joins"); joins != "false" {
		t.Errorf("its second start: --join %s", joins)
	}
}

func TestReadyIsAMajority(t *testing.T) {
	c := newCluster(t, Options{})
	ok(t, c.Start(1, "-leader=1", "-leads"))
	ok(t, c.Start(2))
	says(t, c, 1, "/readyz")
	says(t, c, 2, "/flags")
	ctx, cancel := context.WithCancel(t.Context())
	time.AfterFunc(50*time.Millisecond, cancel)
	if err := c.WaitReady(ctx); !errors.Is(err, context.Canceled) || !strings.Contains(err.Error(), c.Dir()) {
		t.Errorf("ready with one of three servers: %v", err)
	}
	ok(t, c.Start(3, "-leader=1"))
	ok(t, c.WaitReady(bounded(t)))
	ok(t, c.Restart(2, "-leader=1"))
	leader, err := c.WaitLeader(bounded(t))
	if err != nil || leader != 1 {
		t.Errorf("leader %d, %v", leader, err)
	}
}

func TestServersAreKilledPausedAndStopped(t *testing.T) {
	c := newCluster(t, Options{Count: 2})
	if c.Process(1) != nil || c.Running(1) {
		t.Error("a server that was never started has a process")
	}
	ok(t, c.StartAll())
	says(t, c, 1, "/flags")
	if err := c.Start(1); err == nil {
		t.Error("a running server was started again")
	}
	ok(t, c.Process(1).Pause())
	ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
	defer cancel()
	if _, err := c.Status(ctx, 1); err == nil {
		t.Error("a paused server answered")
	}
	ok(t, c.Process(1).Resume())
	var s Status
	ok(t, c.Wait(bounded(t), "the status", func() bool {
		var err error
		s, err = c.Status(t.Context(), 1)
		return err == nil
	}))
	if s.Length != 7 {
		t.Errorf("status %+v", s)
	}
	if u, err := c.Process(1).Usage(); err != nil || u.RSSAnon == 0 {
		t.Errorf("usage %+v, %v", u, err)
	}
	c.Process(1).Kill()
	if c.Running(1) || c.Check() != nil {
		t.Error("a killed server is running, or its exit was reported as unexpected")
	}
	says(t, c, 2, "/flags")
	ok(t, c.Process(2).Stop())
	ok(t, c.StartAll())
	says(t, c, 1, "/flags")
	says(t, c, 2, "/flags")
	ok(t, c.Stop())
}

func TestWaitingEndsWhenAServerFails(t *testing.T) {
	c := newCluster(t, Options{})
	ok(t, c.Start(2, "-exit=4"))
	_, err := c.WaitLeader(bounded(t))
	if err == nil || !strings.Contains(err.Error(), "server 2") || !strings.Contains(err.Error(), "this is why") {
		t.Errorf("error %v, want one that names server 2 and quotes its log", err)
	}
}

func TestKeepingEndsWithTheFirstServerThatFails(t *testing.T) {
	c := newCluster(t, Options{})
	ok(t, c.Start(1))
	ok(t, c.Start(2, "-exit=5"))
	err := c.Keep(bounded(t), nil)
	var ended *Ended
	if !errors.As(err, &ended) || ended.Server != 2 || ended.Code != 5 || !strings.Contains(err.Error(), "this is why") {
		t.Errorf("error %v; want exit code 5 of server 2 and the end of its log", err)
	}
	if !c.Running(1) {
		t.Error("server 1 is not running")
	}
}

func TestKeepingStartsAServerThatFailedAgain(t *testing.T) {
	c := newCluster(t, Options{})
	ok(t, c.StartAll())
	says(t, c, 2, "/flags")
	says(t, c, 3, "/flags")
	ctx, cancel := context.WithCancelCause(bounded(t))
	told := make(chan string, 100)
	kept := make(chan error)
	go func() {
		kept <- c.Keep(ctx, func(e *Ended, pause time.Duration) { told <- fmt.Sprintf("%d %d %v", e.Server, e.Code, pause) })
	}()
	for _, want := range []string{"3 -1 200ms", "3 -1 400ms"} {
		p := c.Process(3)
		ok(t, crash(p.Pid()))
		if got := <-told; got != want {
			t.Errorf("restart called with %q, want %q", got, want)
		}
		ok(t, c.Wait(bounded(t), "another start", func() bool { return c.Process(3) != p }))
		says(t, c, 3, "/flags")
	}
	ok(t, c.Process(2).Stop()) // not restarted, because the stop was requested
	cancel(errors.New("a signal"))
	ok(t, <-kept)
	if c.Running(2) || len(told) > 0 {
		t.Errorf("server 2 was restarted or reported; %d reports", len(told))
	}
}

// crash kills a process without the cluster's knowledge.
func crash(pid int) error { return syscall.Kill(pid, syscall.SIGKILL) }
