package sysmon_test

import (
	"errors"
	"fmt"
	"io"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"paxos/internal/sysmon"
	"paxos/internal/system"
	"paxos/internal/waker"
	"paxos/protocol"
	"paxos/transport/unicast"
)

// envChild makes the test binary run child instead of the tests. Its value says how.
const envChild = "SYSMON_TEST_CHILD"

const envRelaxed = "PAXOS_SYSMON_RELAXED"

// init runs in the first thread.
func init() {
	switch os.Getenv(envChild) {
	case "":
		return
	case "loaded": // like ld.so, which removes its own name from the arguments
		os.Args = os.Args[1:]
		child(poll)
	case "unicast":
		child(receive)
	default:
		child(poll)
	}
	os.Exit(0)
}

// child prints the slack with which it starts, what it has after Relax, and its slack after a wait.
func child(wait func()) {
	fmt.Println("start", slack())
	sysmon.Relax()
	input, _ := io.ReadAll(os.Stdin)
	fmt.Printf("arguments %q, input %q, variable %q\n", os.Args[1:], input, os.Getenv(envRelaxed))
	wait()
	fmt.Println("end", slack())
}

// poll waits as the multicast transport does.
func poll() {
	var w waker.Waker
	must(w.Open())
	w.Wake()
	_, err := w.Wait([]system.PollFd{w.Poll()})
	must(err)
}

// receive waits in the unicast transport.
func receive() {
	o := unicast.Options{Self: protocol.Peer{Role: protocol.RoleClient, ID: 1}}
	o.Peers[protocol.GroupProposers] = []netip.AddrPort{netip.MustParseAddrPort("127.0.0.1:1")} // nothing is sent
	t, err := unicast.Open(o)
	must(err)
	t.Wake()
	_, err = t.Receive(nil)
	must(err)
}

func slack() time.Duration {
	ns, err := unix.PrctlRetInt(unix.PR_GET_TIMERSLACK, 0, 0, 0, 0)
	must(err)
	return time.Duration(ns)
}

func setSlack(d time.Duration) { must(unix.Prctl(unix.PR_SET_TIMERSLACK, uintptr(d), 0, 0, 0)) }

func must(err error) {
	if err != nil {
		panic(err)
	}
}

func TestAProgramStartsAgainWithMoreSlackWhereThatIsHarmless(t *testing.T) {
	const kept = `arguments ["a b" ""], input "text", variable ""` + "\n"
	const relaxed, unchanged = "start 50µs\nstart 4ms\n" + kept + "end 50µs\n", "start 50µs\n" + kept + "end 50µs\n"
	self, err := os.Executable()
	link := filepath.Join(t.TempDir(), "link")
	must(errors.Join(err, os.Symlink(self, link)))
	for _, c := range []struct {
		name    string
		prepare func(*exec.Cmd)
		want    string
	}{
		{"by default", func(*exec.Cmd) {}, relaxed},
		{"with unicast", func(c *exec.Cmd) { c.Env = append(c.Env, envChild+"=unicast") }, relaxed},
		{"with an empty variable", func(c *exec.Cmd) { c.Env = append(c.Env, envRelaxed+"=") }, relaxed},
		{"with one processor", func(c *exec.Cmd) { c.Env = append(c.Env, "GOMAXPROCS=1") }, unchanged},
		{"with another first argument", func(c *exec.Cmd) { c.Args[0] = "acceptor.sh 2" }, relaxed},
		{"through a link", func(c *exec.Cmd) { c.Path = link }, unchanged},
		{"through a loader", func(c *exec.Cmd) {
			c.Args, c.Env = append([]string{"ld.so"}, c.Args...), append(c.Env, envChild+"=loaded")
		}, unchanged},
		{"with the operator's slack", func(*exec.Cmd) { setSlack(time.Millisecond) }, "start 1ms\n" + kept + "end 1ms\n"},
	} {
		t.Run(c.name, func(t *testing.T) {
			runtime.LockOSThread() // the child inherits the slack of this thread, which ends with the test
			setSlack(50 * time.Microsecond)
			cmd := exec.CommandContext(t.Context(), self, "a b", "")
			cmd.Env = append(os.Environ(), envChild+"=1", "GOMAXPROCS=2", "GORACE=atexit_sleep_ms=0")
			cmd.Stdin = strings.NewReader("text")
			c.prepare(cmd)
			if got, err := cmd.CombinedOutput(); err != nil || string(got) != c.want {
				t.Errorf("%v; output:\n%swant:\n%s", err, got, c.want)
			}
		})
	}
}
