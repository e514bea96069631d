package main

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"paxos/cmd/paxos/internal/cli"
	"paxos/internal/lab/local/servers"
	"paxos/internal/lab/testbed"
	"paxos/internal/lab/testutil/ensure"
	"paxos/server/listclient"
	"paxos/server/value"
)

// serving is a cluster of list servers with a leader.
type serving struct {
	*servers.Cluster
	t   *testing.T
	ctx context.Context
}

var ok = ensure.NoError

// serve starts servers inside this process, for a test in simulated time; see simulate. A kill is a power cut.
func serve(t *testing.T, o servers.Options) serving {
	t.Helper()
	s := simulatedServers(t, o)
	s.startAndAwaitAll()
	return s
}

// serveProcesses starts real processes, for a test of signals, terminals, limits, real disks or other programs.
// Unlike a power cut, a kill leaves the unsynced writes and the socket file of a server.
func serveProcesses(t *testing.T, o servers.Options) serving {
	t.Helper()
	s := newServing(t, o)
	s.startAndAwaitAll()
	return s
}

// simulatedServers returns a cluster in the test's simulated network, whose servers have not started.
func simulatedServers(t *testing.T, o servers.Options) serving {
	t.Helper()
	o.Simulation = newSimulation(t)
	return newServing(t, o)
}

func newServing(t *testing.T, o servers.Options) serving {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), testTimeout)
	t.Cleanup(cancel)
	o.Dir = cmp.Or(o.Dir, t.TempDir())
	o.Args = append(o.Args, "--reserve", "0")
	c, err := servers.New(o)
	ok(t, err)
	t.Cleanup(c.Close)
	return serving{c, t, ctx}
}

// startAndAwaitAll starts the servers, and waits until each is ready. A majority is
// enough for a leader, while another server may not even handle signals yet.
func (s serving) startAndAwaitAll() {
	s.t.Helper()
	ok(s.t, s.StartAll())
	s.led()
	for i := 1; i <= s.Count(); i++ {
		ok(s.t, s.Wait(s.ctx, "all servers to be ready", func() bool { return s.Ready(s.ctx, i) }))
	}
}

// until is waitOutput for a condition that depends on the servers.
func (s serving) until(what string, answer func() bool) {
	s.t.Helper()
	waitOutput(s.t, what, answer, s.Check)
}

func (s serving) led() {
	s.t.Helper()
	_, err := s.WaitLeader(s.ctx)
	ok(s.t, err)
}

// paxos runs a command that must succeed, and returns its stdout. The
// timeout is longer than the default, because the machine may be busy.
func (s serving) paxos(args ...string) string {
	s.t.Helper()
	if behind := map[string]int{"append": 1, "list": 1, "member": 2}[args[0]]; behind > 0 && !slices.Contains(args, "--timeout") {
		args = slices.Insert(slices.Clone(args), behind, "--timeout", "180")
	}
	return given(s.t, "", args...)
}

// says runs a command that must print want.
func (s serving) says(want string, args ...string) {
	s.t.Helper()
	if got := s.paxos(args...); got != want {
		s.t.Errorf("paxos %s printed %.1000q, want %.1000q", strings.Join(args, " "), got, want)
	}
}

// transfer runs 'leader transfer', which must succeed, and returns its stdout. If a disk stalls, the successor
// may lose the election, and the command may report an unknown outcome. Only that error is tried again.
func (s serving) transfer(flags ...string) string {
	s.t.Helper()
	const attempts = 5
	for attempt := 1; ; attempt++ {
		code, stdout, stderr := call(s.t, "", append([]string{"leader", "transfer", s.File(), "--timeout", "180"}, flags...)...)
		if code == cli.ExitOK {
			return stdout
		}
		if attempt == attempts || !strings.Contains(stderr, "the leader changed more than once") {
			s.t.Fatalf("leader transfer %v, attempt %d: exit code %d: %s", flags, attempt, code, stderr)
		}
		s.t.Logf("attempt %d: %s", attempt, stderr)
	}
}

// post sends a request of an old client.
func (s serving) post(i int, path, body string) (status int, answer string) {
	s.t.Helper()
	r, err := s.Client().Post(s.URL(i, path), "application/json", strings.NewReader(body))
	ok(s.t, err)
	defer r.Body.Close()
	text, err := io.ReadAll(r.Body)
	ok(s.t, err)
	return r.StatusCode, string(text)
}

// get sends a request to server i. The status is 0 if the server does not answer.
func (s serving) get(i int, path string) (status int, answer string) {
	r, err := s.Client().Get(s.URL(i, path))
	if err != nil {
		return 0, err.Error()
	}
	defer r.Body.Close()
	text, _ := io.ReadAll(r.Body) // the caller finds an incomplete answer wrong
	return r.StatusCode, string(text)
}

// untilIntegrity waits until the integrity that server i reports is as wanted.
func (s serving) untilIntegrity(i int, what string, wanted func(listclient.Integrity) bool) {
	s.t.Helper()
	s.until(fmt.Sprintf("server %d %s", i, what), func() bool {
		var st listclient.Status
		status, answer := s.get(i, "/v1/status")
		return status == http.StatusOK && json.Unmarshal([]byte(answer), &st) == nil && wanted(st.Integrity)
	})
}

// settled waits until exactly these servers are members and all
// of them vote, according to the servers in a cluster file.
func (s serving) settled(file string, want ...int) {
	s.t.Helper()
	last := ""
	err := s.Wait(s.ctx, fmt.Sprintf("members %v to vote", want), func() bool {
		code, stdout, stderr := call(s.t, "", "member", "list", file, "--json", "--timeout", "5")
		last = stdout + stderr
		var m listclient.Membership
		if code != cli.ExitOK || json.Unmarshal([]byte(stdout), &m) != nil || m.Changing {
			return false
		}
		var voters []int
		for _, x := range m.Members {
			if x.Voter {
				voters = append(voters, int(x.ID))
			}
		}
		return len(voters) == len(m.Members) && slices.Equal(voters, want)
	})
	if err != nil {
		s.t.Fatalf("%v; last: %s", err, last)
	}
}

// log returns what a server has logged.
func (s serving) log(i int) string {
	s.t.Helper()
	return readFile(s.t, s.LogPath(i))
}

// withPatientFollowers makes the first of three servers lead. The others would stand
// for election by themselves only after an hour of silence.
func (s serving) withPatientFollowers() serving {
	t := s.t
	t.Helper()
	firstLeads := func() bool {
		if s.Leader(s.ctx) == 1 {
			return true
		}
		call(t, "", "leader", "transfer", s.File(), "--to", "1", "--timeout", "5")
		return false
	}
	// The restarts must cause no election: after a candidacy that has timed out, patient followers would deny each pre-vote for the hour.
	ok(t, s.Wait(s.ctx, "server 1 to lead", firstLeads))
	for i := 2; i <= 3; i++ {
		ok(t, s.Restart(i, "--election-timeout", "1h"))
		ok(t, s.Wait(s.ctx, "it to follow", func() bool { return s.Ready(s.ctx, i) }))
	}
	ok(t, s.Wait(s.ctx, "server 1 to lead", firstLeads))
	return s
}

// dialer returns the listclient.Config.Dial that reaches the servers.
func (s serving) dialer() func(ctx context.Context, network, address string) (net.Conn, error) {
	if volume, simulated := testbed.PlatformOf(s.t).(*testbed.Volume); simulated {
		return volume.DialContext
	}
	return nil
}

// connect returns a Go client of some servers. The caller must close it.
func (s serving) connect(addresses ...string) *listclient.Client {
	s.t.Helper()
	c, err := listclient.New(listclient.Config{Servers: addresses, Dial: s.dialer()})
	ok(s.t, err)
	return c
}

// appendAll appends the numbers from first to last one by one. Each must be acknowledged.
func (s serving) appendAll(first, last int) {
	s.t.Helper()
	c := s.connect(s.Addresses()...)
	defer c.Close()
	for n := first; n <= last; n++ {
		_, err := c.Append(s.ctx, value.Int(int64(n)))
		ok(s.t, err)
	}
}

// has waits until a server has the numbers from 1 to last locally.
func (s serving) has(server, last int) {
	s.t.Helper()
	s.until(fmt.Sprintf("server %d to have all", server), func() bool {
		code, stdout, _ := call(s.t, "", "list", s.File(), "--server", fmt.Sprint(server), "--local")
		return code == cli.ExitOK && stdout == numbers(1, last)
	})
}

// refusedToStart starts server i in this process, which must return the given exit code.
func (s serving) refusedToStart(i, want int) {
	s.t.Helper()
	var stderr strings.Builder
	args := []string{"server", "--cluster", s.File(), "--node", s.Address(i), "--data-dir", s.DataDir(i)}
	// The timeout of s.ctx stops a server that starts after all.
	if code := inProcess(s.t).run(s.ctx, args, strings.NewReader(""), io.Discard, &stderr); code != want {
		s.t.Fatalf("server %d: exit code %d, want %d: %s", i, code, want, &stderr)
	}
}

// loadClient appends until it is stopped, and counts the acknowledged values.
type loadClient struct {
	s     serving
	acked atomic.Int64
	stop  func()
}

// load appends through some of the servers, from
// several goroutines. A single one appends 1, 2, 3, ...
func (s serving) load(callers int, at ...int) *loadClient {
	s.t.Helper()
	var addresses []string
	for _, i := range at {
		addresses = append(addresses, s.Address(i))
	}
	c := s.connect(addresses...)
	ctx, cancel := context.WithCancel(s.ctx)
	l := &loadClient{s: s}
	var running sync.WaitGroup
	for range callers {
		running.Go(func() {
			for ctx.Err() == nil {
				if _, err := c.Append(ctx, value.Int(l.acked.Load()+1)); err == nil {
					l.acked.Add(1)
				}
			}
		})
	}
	l.stop = func() { cancel(); running.Wait(); c.Close() }
	s.t.Cleanup(l.stop)
	return l
}

func (l *loadClient) await(n int64) {
	l.s.t.Helper()
	l.s.until("values to be acknowledged", func() bool { return l.acked.Load() >= n })
}

// newHTTPServer returns a server in the network of the test, for the caller to start. It ends with the test.
func newHTTPServer(t *testing.T, handler http.Handler) *httptest.Server {
	t.Helper()
	listener, err := testbed.PlatformOf(t).Listen("127.0.0.1:0")
	ok(t, err)
	server := &httptest.Server{Listener: listener, Config: &http.Server{Handler: handler}}
	t.Cleanup(server.Close)
	return server
}

func freeAddress(t *testing.T) string { return freeAddresses(t, 1)[0] }

func freeAddresses(t *testing.T, count int) (addresses []string) {
	t.Helper()
	if volume, simulated := testbed.PlatformOf(t).(*testbed.Volume); simulated {
		for range count {
			addresses = append(addresses, volume.NewAddress())
		}
		return addresses
	}
	addresses, err := servers.FreeAddresses(count)
	ok(t, err)
	return addresses
}
