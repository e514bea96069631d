package cluster

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"paxos/internal/lab/local/process"
	"paxos/internal/lab/testutil/ensure"
	"paxos/internal/sys/config"
	"paxos/protocol"
)

// TestMain turns the test binary into a role if its first argument is not a
// flag. The other arguments select what the role does.
func TestMain(m *testing.M) {
	if len(os.Args) > 1 && !strings.HasPrefix(os.Args[1], "-") {
		os.Exit(play(os.Args[1:]))
	}
	// With -race, each child would need an additional second to exit.
	os.Setenv("GORACE", "atexit_sleep_ms=0 "+os.Getenv("GORACE"))
	os.Exit(m.Run())
}

// play acts as requested by the arguments "lead", "fail", "end" and so on.
// Without any of them, it waits for SIGTERM.
func play(args []string) int {
	asked := make(chan os.Signal, 1)
	signal.Notify(asked, syscall.SIGTERM)
	if i := slices.Index(args, "--data-dir"); i >= 0 {
		_ = os.Mkdir(args[i+1], 0o755)
		if !slices.Contains(args, "unfinished") {
			_ = os.WriteFile(filepath.Join(args[i+1], "identity"), nil, 0o644)
		}
	}
	for _, a := range args {
		switch a {
		case "slow":
			time.Sleep(50 * time.Millisecond)
			logLine("started", "")
		case "lead":
			logLine("leading", `,"ballot":"1.1.0000"`)
		case "fail":
			fmt.Fprintln(os.Stderr, "this is why")
			return 4
		case "end":
			return 0
		case "print":
			fmt.Println(slices.Contains(args, "--init"))
		}
	}
	<-asked
	signal.Stop(asked) // like the real roles: a later second signal ends the process
	logLine("stopped", `,"fsyncs":7,"length":1`)
	return 0
}

func logLine(message, fields string) {
	fmt.Fprintf(os.Stderr, `{"@message":%q,"@timestamp":%q%s}`+"\n", message, time.Now().Format("2006-01-02T15:04:05.000000Z07:00"), fields)
}

var must = ensure.NoError

func newCluster(t *testing.T) *Cluster {
	t.Helper()
	c, err := New(Options{Dir: t.TempDir(), Acceptors: 5})
	must(t, err)
	t.Cleanup(c.Close)
	return c
}

func start(t *testing.T, c *Cluster, role protocol.Role, id int, args ...string) *process.Process {
	t.Helper()
	p, err := c.Start(role, id, args...)
	must(t, err)
	return p
}

func bounded(t *testing.T) context.Context {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	t.Cleanup(cancel)
	return ctx
}

func TestTheConfigFileIsOneThatTheRolesUnderstand(t *testing.T) {
	a, b := newCluster(t), newCluster(t)
	ca, err := config.Load(nil, a.ConfigPath())
	must(t, err)
	cb, err := config.Load(nil, b.ConfigPath())
	must(t, err)
	if ca.Acceptors != 5 || ca.Interface != "lo" {
		t.Errorf("%d acceptors on %q, want 5 on lo", ca.Acceptors, ca.Interface)
	}
	if ca.ClusterID("") == cb.ClusterID("") {
		t.Error("two clusters have the same name")
	}
}

func TestAClusterOpenedAgainKeepsItsConfig(t *testing.T) {
	a := newCluster(t)
	before, _ := os.ReadFile(a.ConfigPath())
	b, err := New(Options{Dir: a.Dir()})
	must(t, err)
	defer b.Close()
	if after, _ := os.ReadFile(b.ConfigPath()); string(after) != string(before) {
		t.Errorf("config:\n%s\nwant the previous one:\n%s", after, before)
	}
}

func TestARoleFormatsItsStoreAtItsFirstStartOnly(t *testing.T) {
	prints(t, []string{"true\n", "false\n"}, "print")
}

func TestARoleThatWasKilledWhileItMadeItsStoreMakesItAgain(t *testing.T) {
	prints(t, []string{"true\n", "true\n"}, "print", "unfinished")
}

// prints starts a role, then kills and restarts it, and checks what it prints after each start.
func prints(t *testing.T, starts []string, args ...string) {
	t.Helper()
	c := newCluster(t)
	p := start(t, c, protocol.RoleLearner, 1, args...)
	for _, want := range starts {
		var out []byte
		err := c.Wait(bounded(t), "output", func() (bool, error) {
			var err error
			out, err = os.ReadFile(c.OutputPath(protocol.RoleLearner, 1))
			return len(out) > 0, err
		})
		must(t, err)
		if string(out) != want {
			t.Errorf("started with --init: %q, want %q", out, want)
		}
		p.Kill()
		if p, err = c.Restart(p); err != nil {
			t.Fatal(err)
		}
	}
}

// says appends a line to a role's log.
func says(t *testing.T, p *process.Process, message, ballot string, at time.Time) {
	t.Helper()
	f, err := os.OpenFile(p.Log, os.O_APPEND|os.O_WRONLY, 0)
	must(t, err)
	defer f.Close()
	fmt.Fprintf(f, `{"@level":"info","@message":%q,"@timestamp":%q,"ballot":%q}`+"\n", message, at.Format(time.RFC3339Nano), ballot)
}

func TestTheLeaderIsTheLivingProposerWithTheHighestBallot(t *testing.T) {
	c := newCluster(t)
	began := time.Now()
	first := start(t, c, protocol.RoleProposer, 1)
	second := start(t, c, protocol.RoleProposer, 2)
	leader := func(since int, want *process.Process) {
		t.Helper()
		got, err := c.Leader(began.Add(time.Duration(since)))
		if err != nil || got != want {
			t.Errorf("leader is %v, %v; want %v", got, err, want)
		}
	}
	leader(0, nil)
	says(t, first, "leading", "1.1.0000", began.Add(1))
	leader(0, first)
	leader(1, nil)
	says(t, second, "leading", "9.2.0000", began.Add(2))
	says(t, second, "started", "", began.Add(4))
	leader(0, second)
	says(t, first, "leading", "10.1.0000", began.Add(3))
	leader(0, first)
	first.Kill()
	leader(0, second)
	second.Kill()
	leader(0, nil)
}

func TestTheLoserOfAContestedElectionIsNotTheLeaderEvenIfItLogsLast(t *testing.T) {
	c := newCluster(t)
	began := time.Now()
	loser := start(t, c, protocol.RoleProposer, 1)
	winner := start(t, c, protocol.RoleProposer, 2)
	says(t, winner, "leading", "1.2.0000", began.Add(1))
	says(t, loser, "leading", "1.1.ffff", began.Add(2))
	if got, err := c.Leader(began); err != nil || got != winner {
		t.Errorf("leader is %v, %v; want %v", got, err, winner)
	}
	if got, err := c.Leader(began.Add(1)); err != nil || got != nil {
		t.Errorf("new leader after the winner's line is %v, %v; want none", got, err)
	}
}

func TestTheLeaderIsFoundAsSoonAsItReportsThatItLeads(t *testing.T) {
	c := newCluster(t)
	p := start(t, c, protocol.RoleProposer, 1, "lead")
	leader, err := c.WaitLeader(bounded(t), time.Time{})
	if err != nil || leader != p {
		t.Fatalf("leader is %v, %v; want proposer 1", leader, err)
	}
}

func TestWaitStartedWaitsForTheLastStartOfEachRole(t *testing.T) {
	c := newCluster(t)
	for i := range 3 {
		p := start(t, c, protocol.RoleAcceptor, 1, "slow")
		must(t, c.WaitStarted(bounded(t)))
		if found, err := entries(p.Log, startedMessage); err != nil || len(found) != i+1 {
			t.Errorf("start %d: %d starts in the log, %v", i+1, len(found), err)
		}
		p.Kill()
	}
}

func TestWaitingEndsWhenAProcessFails(t *testing.T) {
	c := newCluster(t)
	start(t, c, protocol.RoleAcceptor, 2, "fail")
	_, err := c.WaitLeader(bounded(t), time.Time{})
	if err == nil || !strings.Contains(err.Error(), "acceptor 2") || !strings.Contains(err.Error(), "this is why") {
		t.Errorf("error %v, want one that names acceptor 2 and quotes its log", err)
	}
}

func TestWaitingEndsWithItsContext(t *testing.T) {
	c := newCluster(t)
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	if _, err := c.WaitLeader(ctx, time.Time{}); !errors.Is(err, context.Canceled) {
		t.Errorf("error %v, want context.Canceled", err)
	}
}

func TestOnlyAClientMayEndByItself(t *testing.T) {
	c := newCluster(t)
	client := start(t, c, protocol.RoleClient, 1, "end")
	<-client.Done()
	if err := c.Check(); err != nil {
		t.Errorf("after a successful client: %v", err)
	}
	acceptor := start(t, c, protocol.RoleAcceptor, 1, "end")
	<-acceptor.Done()
	if err := c.Check(); err == nil {
		t.Error("the exit of an acceptor was not reported")
	}
}

func TestStopIsCleanAndReportsWhatWasDone(t *testing.T) {
	c := newCluster(t)
	start(t, c, protocol.RoleAcceptor, 1, "lead")
	start(t, c, protocol.RoleProposer, 1, "lead")
	proposer := start(t, c, protocol.RoleProposer, 2, "lead")
	waitLog(t, c, protocol.RoleAcceptor, 1)
	waitLog(t, c, protocol.RoleProposer, 1)
	proposer.Kill()
	must(t, c.Stop())
	if n := len(c.Living()); n != 0 {
		t.Errorf("%d processes are still running", n)
	}
	if err := c.Check(); err != nil {
		t.Errorf("Check after Stop: %v", err)
	}
	sum, err := c.Stopped(protocol.RoleAcceptor, protocol.RoleProposer)
	if err != nil || sum.Fsyncs != 14 || sum.Length != 2 {
		t.Errorf("got %+v, %v; want 14 fsyncs and 2 values of the two roles that were not killed", sum, err)
	}
	if sum, err := c.Stopped(protocol.RoleAcceptor); err != nil || sum.Fsyncs != 7 {
		t.Errorf("got %+v, %v; want the 7 fsyncs of the acceptor", sum, err)
	}
}

// waitLog waits until a role has logged something: by then it also handles signals.
func waitLog(t *testing.T, c *Cluster, role protocol.Role, id int) {
	t.Helper()
	err := c.Wait(bounded(t), "a log line", func() (bool, error) {
		log, err := os.ReadFile(c.LogPath(role, id))
		return len(log) > 0, err
	})
	must(t, err)
}

func TestDiskBytesAreThoseOfTheStores(t *testing.T) {
	c := newCluster(t)
	if n, err := c.DiskBytes(); err != nil || n != 0 {
		t.Fatalf("%d, %v before the start", n, err)
	}
	dir := c.DataDir(protocol.RoleAcceptor, 1)
	must(t, os.MkdirAll(dir, 0o755))
	must(t, os.WriteFile(dir+"/log", make([]byte, 100<<10), 0o644))
	if n, err := c.DiskBytes(); err != nil || n < 100<<10 || n > 200<<10 {
		t.Errorf("%d bytes, %v; want about 100 KiB", n, err)
	}
}
