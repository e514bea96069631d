//go:build integration

package sdk

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/http/httputil"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"paxos/internal/lab/testutil/ensure"
	"paxos/internal/lab/testutil/needs"
)

const outboxExample = "../examples/outbox/"

// outbox is the database of the example, whose programs reach the servers through proxies.
type outbox struct {
	*world
	file     string
	source   string // the name that the schema has drawn
	proxies  []string
	events   []string      // as the list must have them
	appended chan struct{} // a proxy holds back the success of an append until this is received
}

func newOutbox(t *testing.T, tools kit) *outbox {
	needs.Interpreter(t, "python3")
	o := &outbox{
		world:    newWorld(t, tools, scenario{servers: 3}, languages[0]),
		file:     filepath.Join(t.TempDir(), "app.db"),
		appended: make(chan struct{}),
	}
	o.create()
	o.proxies = o.through(func(proxy *httputil.ReverseProxy) http.Handler {
		proxy.ModifyResponse = o.hold
		return proxy
	})
	o.open(o.Addresses(), token)
	return o
}

// create runs the schema.
func (o *outbox) create() {
	o.events = nil
	schema, err := os.ReadFile(outboxExample + "schema.sql")
	must(o, err)
	o.sql(string(schema))
	const show = "import sqlite3, sys; print(*sqlite3.connect(sys.argv[1]).execute('SELECT source FROM relay').fetchone(), end='')"
	source, err := o.python("-c", show, o.file).Output()
	must(o, err)
	o.source = string(source)
}

// another returns a second outbox for the same list.
func (o *outbox) another() *outbox {
	other := *o
	other.file += ".other"
	other.create()
	return &other
}

func (o *outbox) hold(response *http.Response) error {
	if r := response.Request; r.Method == http.MethodPost && r.URL.Path == "/v1/list" && response.StatusCode == http.StatusOK {
		select {
		case o.appended <- struct{}{}:
		case <-r.Context().Done():
		}
	}
	return nil
}

func (o *outbox) python(args ...string) *exec.Cmd {
	ctx, cancel := context.WithTimeout(o.Context(), patience)
	o.Cleanup(cancel)
	cmd := ensure.Tied(o, exec.CommandContext(ctx, "python3", args...))
	// Without a cache, compiling at each start would take most of the test's time.
	cmd.Env = append(o.environment(), "PYTHONPATH=python", "PYTHONDONTWRITEBYTECODE=", "PYTHONPYCACHEPREFIX="+filepath.Dir(o.file))
	return cmd
}

// program returns a program of the example; command is its name and any flags.
func (o *outbox) program(command string) *exec.Cmd {
	return o.python(slices.Concat(strings.Fields(outboxExample+command), []string{o.file}, o.proxies)...)
}

func (o *outbox) prints(command, want string) {
	o.Helper()
	if out, err := o.program(command).CombinedOutput(); !strings.Contains(string(out), want) {
		o.Fatalf("%s: %v, want %q in:\n%s", command, err, want, out)
	}
}

func (o *outbox) sql(script string) {
	const run = "import sqlite3, sys; sqlite3.connect(sys.argv[1], 60).executescript(sys.argv[2])"
	if out, err := o.python("-c", run, o.file, script).CombinedOutput(); err != nil {
		o.Fatalf("%v\n%s", err, out)
	}
}

func (o *outbox) insert(count int) {
	for range count {
		o.events = append(o.events, fmt.Sprintf(`{"source":%q,"outbox":%d,"event":true}`, o.source, len(o.events)+1))
	}
	o.sql("INSERT INTO outbox (event) VALUES " + strings.Join(slices.Repeat([]string{"('true')"}, count), ","))
}

// relayUntil runs the relay, and kills it when done returns true. It asks after each append.
func (o *outbox) relayUntil(done func() bool) {
	relay := o.program("relay.py")
	relay.Stderr = o.Output()
	must(o, relay.Start())
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		_ = relay.Wait() // it never succeeds
	}()
	defer func() {
		_ = relay.Process.Kill() // it may have ended
		<-ended
	}()
	for {
		select {
		case <-ended:
			o.Fatalf("the relay has ended: %v", relay.ProcessState)
		case <-o.appended:
			if done() {
				return
			}
		}
	}
}

// drain relays the remaining events and a new one, and expects each event once and in order.
func (o *outbox) drain() {
	o.Helper()
	o.insert(1)
	o.relayUntil(func() bool { return slices.Contains(o.list(), o.events[len(o.events)-1]) })
	got := slices.DeleteFunc(o.list(), func(v string) bool {
		return v == "0" || strings.HasPrefix(v, `{"source"`) && !strings.Contains(v, o.source)
	})
	if !slices.Equal(got, o.events) {
		o.Fatalf("the list has %d events, want %d in their order", len(got), len(o.events))
	}
}

func (o *outbox) killAtRandom() {
	const kills, leaderKills = 12, 2
	var writer sync.WaitGroup
	defer writer.Wait()
	writing, stop := context.WithCancel(o.Context())
	defer stop()
	writer.Go(func() {
		for writing.Err() == nil {
			if got := o.call(appends("0")); got.Class != "" {
				o.Errorf("the other writer: %s", got.Message)
			}
			time.Sleep(5 * time.Millisecond)
		}
	})
	for _, round := range rand.Perm(kills) {
		o.insert(1 + rand.N(160)) // so a retry is often longer than the batch in doubt
		leader := o.leader()
		o.relayUntil(func() bool {
			if round%2 == 0 { // otherwise the kill usually comes before the relay can save the session
				time.Sleep(rand.N(10 * time.Millisecond))
			}
			if round < leaderKills && o.Running(leader) {
				o.Process(leader).Kill()
				o.insert(1) // the relay must get this through the election
				return false
			}
			return true
		})
		if !o.Running(leader) {
			must(o, o.Start(leader))
		}
	}
	o.leader()
}

func theRelaySendsEachEventOnce(t *testing.T, tools kit) {
	o := newOutbox(t, tools)
	o.prints("renew.py", "after event 0")
	o.killAtRandom()
	o.drain()

	o.sql("UPDATE relay SET sent = sent - 1") // an event is in the list, but not marked
	must(t, o.evict())
	o.prints("relay.py", "session_expired")
	o.prints("renew.py", fmt.Sprint("after event ", len(o.events)))
	o.drain()

	o.sql("UPDATE relay SET sent = sent + 10") // as with another list, or a restored one
	o.prints("renew.py", "check the addresses")
	o.prints("renew.py --restored", fmt.Sprint("after event ", len(o.events)))

	o.post("/v1/trim", fmt.Sprintf(`{"before": %d}`, len(o.list())))
	o.prints("renew.py", "the list was trimmed")
}

func renewCountsOnlyItsOwnEvents(t *testing.T, tools kit) {
	quiet := newOutbox(t, tools)
	busy := quiet.another()
	busy.insert(5)
	busy.drain()
	quiet.prints("renew.py", "after event 0")
	quiet.drain()
	quiet.insert(2) // the other outbox has sent equal events with these ids
	must(t, quiet.evict())
	quiet.prints("renew.py", "after event 1")
	quiet.drain()

	// An older copy of the database uses the ids of sent events again.
	for _, goBack := range []string{
		"UPDATE relay SET sent = 3; UPDATE outbox SET event = 'false' WHERE id = 4",
		"DELETE FROM outbox WHERE id = 4",
	} {
		quiet.sql(goBack)
		quiet.prints("renew.py", "event 4 of the list is not in this database")
	}
	quiet.sql("ALTER TABLE outbox RENAME TO old_outbox; ALTER TABLE relay RENAME TO old_relay") // the remedy
	quiet.create()
	quiet.drain()
}
