// Copy this file into your own module; docs/start/crash-tests.md has the steps.

package crashtest

import (
	"cmp"
	"context"
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"paxos/server/listclient"
	"paxos/server/value"
)

// One client appends 0, 1, 2, ... throughout. So the only correct list is 0, 1, 2, ..., on every server.
func TestAcknowledgedValuesSurviveKills(t *testing.T) {
	c := newCluster(t)
	for id := 1; id <= 3; id++ {
		c.start(id, "--init") // only now: a later start must find its store
	}
	c.progress()
	c.check()

	for _, whom := range []string{"a follower", "the leader", "all"} {
		c.progress()
		leader := c.leader()
		victims := map[string][]int{"a follower": {leader%3 + 1}, "the leader": {leader}, "all": {1, 2, 3}}[whom]
		c.submit()
		t.Logf("killing %s after %d acknowledged values", whom, c.acked)
		c.kill(victims)
		if len(victims) == 1 {
			c.progress() // the other two are a majority
		}
		for _, id := range victims {
			c.start(id)
		}
		c.check()
		c.progress() // begins with the appends that the kill has interrupted
	}
	c.check()
	t.Logf("all servers have the %d acknowledged values", c.acked)
}

// submit begins 100 further appends, and does not wait for them.
func (c *cluster) submit() {
	for range 100 {
		next := value.Int(int64(c.acked + len(c.inFlight)))
		c.inFlight = append(c.inFlight, c.client.Begin(c.ctx, next))
	}
}

// progress returns when 500 more values are acknowledged.
func (c *cluster) progress() {
	for range 500 {
		if len(c.inFlight) < 100 {
			c.submit()
		}
		_, err := c.inFlight[0].Wait(c.ctx) // the client repeats the request, also at other servers
		c.must(err)
		c.inFlight = c.inFlight[1:]
		c.acked++
	}
}

// check reads the list from each server, and so waits for one that starts. A value in flight may be in the list, or not.
func (c *cluster) check() {
	for _, address := range c.addresses {
		length := 0
		for entry, err := range c.connect(address).List(c.ctx, 0) {
			c.must(err)
			if entry.Value.String() != fmt.Sprint(length) {
				c.t.Fatalf("%s has the value %s at index %d", address, entry.Value, length)
			}
			length++
		}
		if length < c.acked {
			c.t.Fatalf("lost values: %d were acknowledged, but %s has %d", c.acked, address, length)
		}
	}
}

// cluster is three processes of 'paxos server', with the ids 1 to 3, and their client.
type cluster struct {
	t    *testing.T
	ctx  context.Context // ends when a server exits by itself, or the test hangs
	fail context.CancelCauseFunc

	dir       string // has the program, the cluster file and the stores
	addresses []string
	processes map[int]*os.Process
	exited    map[int]chan struct{}

	client   *listclient.Client
	acked    int                  // the values below this one are acknowledged
	inFlight []listclient.Pending // the values from acked on
}

func newCluster(t *testing.T) *cluster {
	c := &cluster{t: t, dir: t.TempDir(), processes: map[int]*os.Process{}, exited: map[int]chan struct{}{}}
	c.ctx, c.fail = context.WithCancelCause(t.Context())

	// The program is built in its own module, because yours need not require all that it imports.
	source, err := exec.Command("go", "list", "-f", "{{.Module.Dir}}", "paxos/server/listclient").Output()
	c.must(err)
	build := exec.Command("go", "build", "-C", strings.TrimSpace(string(source)), "-buildvcs=false", "-o", c.dir, "./cmd/paxos")
	build.Stderr = t.Output()
	c.must(build.Run())
	hung := time.AfterFunc(2*time.Minute, func() { c.fail(context.DeadlineExceeded) })
	t.Cleanup(func() { hung.Stop() })

	// Not port 0: the system takes such ports for outgoing connections too, and so might take that of a killed server.
	for port := 2000 + rand.IntN(8000); len(c.addresses) < 3; port++ {
		if l, err := net.Listen("tcp", fmt.Sprint("127.0.0.1:", port)); err == nil {
			c.addresses = append(c.addresses, l.Addr().String())
			l.Close()
		} else if port > 10100 {
			t.Fatal(err)
		}
	}
	c.must(os.WriteFile(filepath.Join(c.dir, "servers"), []byte(strings.Join(c.addresses, "\n")), 0o644))
	c.client = c.connect(c.addresses...)
	return c
}

func (c *cluster) start(id int, flags ...string) {
	store := filepath.Join(c.dir, fmt.Sprint("store-", id))
	args := []string{"server", "--cluster", filepath.Join(c.dir, "servers"), "--node", c.addresses[id-1], "--data-dir", store, "--reserve", "0"}
	cmd := exec.CommandContext(c.ctx, filepath.Join(c.dir, "paxos"), slices.Concat(args, flags)...)
	cmd.Env = []string{"PAXOS_LOG_LEVEL=error"} // and none of your shell's settings
	cmd.Stderr = c.t.Output()
	c.must(cmd.Start())

	// A test that times out or panics runs no cleanup. But its end closes the watcher's stdin, and so kills the server.
	watcher := exec.Command("sh", "-c", `read _; kill -9 "$0"`, fmt.Sprint(cmd.Process.Pid))
	_, err := watcher.StdinPipe()
	c.must(err)
	c.must(watcher.Start())

	exited := make(chan struct{})
	go func() {
		defer close(exited)
		cmd.Wait()
		watcher.Process.Kill() // another process may get the server's id
		watcher.Wait()
		if cmd.ProcessState.Exited() { // and was not killed
			c.fail(fmt.Errorf("server %d has exited with code %d", id, cmd.ProcessState.ExitCode()))
		}
	}()
	c.t.Cleanup(func() { <-exited }) // the end of the test ends ctx, which kills the process
	c.processes[id], c.exited[id] = cmd.Process, exited
}

// kill is kill -9. All victims get the signal before it waits for the first, so that they die together.
func (c *cluster) kill(victims []int) {
	for _, id := range victims {
		c.must(c.processes[id].Kill())
	}
	for _, id := range victims {
		<-c.exited[id]
	}
}

func (c *cluster) leader() int {
	for {
		status, err := c.client.Status(c.ctx, "")
		if c.must(err); status.Leader != 0 {
			return int(status.Leader)
		}
		c.progress() // which needs a leader
	}
}

func (c *cluster) connect(addresses ...string) *listclient.Client {
	client, err := listclient.New(listclient.Config{Servers: addresses})
	c.must(err)
	c.t.Cleanup(func() { client.Close() })
	return client
}

func (c *cluster) must(err error) {
	if c.t.Helper(); err != nil {
		c.t.Fatal(cmp.Or(context.Cause(c.ctx), err))
	}
}
