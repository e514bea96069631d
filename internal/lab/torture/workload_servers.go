package torture

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"paxos/internal/lab/fault"
	"paxos/internal/lab/history"
	"paxos/internal/lab/local/process"
	"paxos/internal/lab/local/servers"
	"paxos/server/listclient"
	"paxos/server/value"
)

// serverWorkload appends to and reads the list of the list servers.
type serverWorkload struct {
	memberClients
	cluster  *servers.Cluster
	register bool     // only the last value is read
	padded   bool     // values are appended in their padded form
	large    bool     // some values are large ones
	args     []string // of every server
	limit    time.Duration

	goConfig listclient.Config
	goClient *listclient.Client // shared by all clients, as intended by its API

	mu    sync.Mutex
	acked []history.Appended // appends that were acknowledged with their index

	front front

	values  atomic.Int64 // last value appended
	longest atomic.Int64 // longest list seen
	moved   atomic.Int64 // entries transferred in answers with complete lists
}

// scrubArgs are passed to the servers of a run with the nemesis damage,
// whose rounds wait for passes of the scrubber.
var scrubArgs = []string{"--scrub-interval", "200ms"}

const autoRebuildFlag = "--auto-rebuild"

// autoRebuilds reports whether the servers rebuild their stores by themselves.
func (w *serverWorkload) autoRebuilds() bool { return slices.Contains(w.args, autoRebuildFlag) }

func newServerWorkload(dir string, o *Options, network *servers.Network, r *history.Recorder) (*serverWorkload, error) {
	args, damaged := serverArgs, slices.Contains(o.Nemeses, fault.Damage)
	if damaged {
		args = slices.Concat(args, scrubArgs)
	}
	if o.fillsDisks() && !damaged && !o.operated() && o.Seed&1 != 0 { // a rebuild needs more space than these disks would leave
		args = slices.Concat([]string{"--reserve", fmt.Sprint(reserveBytes)}, memberArgs)
	}
	// The other two nemeses check the exit codes and the commands that the flag replaces.
	if damaged && !o.operated() && !slices.Contains(o.Nemeses, fault.WipeMajority) {
		args = append(args, autoRebuildFlag)
	}
	if o.operated() {
		args = slices.Concat(args, largeArgs)
	}
	c, err := servers.New(servers.Options{Dir: dir, Count: o.Nodes, Binary: o.Binary, Args: args, Network: network})
	if err != nil {
		return nil, err
	}
	w := &serverWorkload{cluster: c, register: o.Workload == Register, padded: damaged, args: args, limit: o.TimeLimit}
	if o.operated() { // its commands must cope with each form of a store
		w.padded = damaged || o.Seed&1 != 0
		w.large = o.Seed&2 != 0
	}
	f := newFleet(c.Set, membersOf(Append, o.Nodes), network, func(i int) process.Spec { return c.Spec(i + 1) })
	w.memberClients = memberClients{fleet: f, recorder: r, operate: w.doAny}
	w.goConfig = listclient.Config{Servers: c.Addresses(), Timeout: time.Second, GiveUp: 20 * time.Second, MaxValue: maxValueBytes}
	if network != nil {
		w.goConfig.Dial = network.DialContext
	}
	if w.goClient, err = listclient.New(w.goConfig); err != nil {
		c.Close()
	}
	return w, err
}

func (w *serverWorkload) leader(ctx context.Context) int {
	return w.cluster.Leader(ctx) - 1 // 0 means no leader and becomes unknownLeader
}

func (w *serverWorkload) ready(ctx context.Context) error {
	_, err := w.cluster.WaitLeader(ctx)
	return err
}

func (w *serverWorkload) started(ctx context.Context) error {
	return w.cluster.Wait(ctx, "all servers to answer", func() bool {
		return !slices.ContainsFunc(w.members, func(m member) bool {
			_, err := w.cluster.Status(ctx, m.id)
			return err != nil
		})
	})
}

func (w *serverWorkload) close() {
	w.cluster.Client().CloseIdleConnections()
	_ = w.goClient.Close() // requests in flight are recorded by their clients
}

// withoutClients also replaces the Go client, which keeps sending appends whose callers have given up.
func (w *serverWorkload) withoutClients(do func() error) error {
	return w.memberClients.withoutClients(func() error {
		w.close()
		if err := do(); err != nil {
			return err
		}
		next, err := listclient.New(w.goConfig)
		if err == nil {
			w.goClient = next
		}
		return err
	})
}

// operationKind is a kind of operation on the list.
type operationKind uint8

const (
	appendOne     operationKind = iota // by POST /v1/list
	appendOld                          // by the old endpoint, which returns the complete list
	appendSession                      // by the Go client, in a session
	appendBatch                        // several values atomically, with or without a condition
	readLength
	readEntry
	readWhole
	readLast  // value of the register
	readLocal // the server's own list, without a majority; only for nemeses
)

func (d operationKind) appends() bool { return d <= appendBatch }

// Shares of the operations, in percent.
var (
	appendMix   = []int{appendOne: 28, appendOld: 5, appendSession: 15, appendBatch: 7, readLength: 20, readEntry: 20, readWhole: 5}
	registerMix = []int{appendOne: 35, appendSession: 15, readLast: 50}
)

// wholeBudget limits the entries of all complete lists transferred in a run. It is spread
// evenly over the run, so complete lists are read more often while the list is short.
const wholeBudget = 2_000_000

// draw returns a random operation.
func (w *serverWorkload) draw(r *rand.Rand) operationKind {
	mix := appendMix
	if w.register {
		mix = registerMix
	}
	return w.affordable(operationKind(drawShare(r, mix)))
}

// affordable replaces an operation that returns the complete list if the budget is used up.
func (w *serverWorkload) affordable(d operationKind) operationKind {
	if d != appendOld && d != readWhole {
		return d
	}
	share := min(1, float64(w.recorder.Now())/float64(w.limit))
	if float64(w.moved.Load()+w.longest.Load()) <= share*wholeBudget {
		return d
	}
	if d == appendOld {
		return appendOne
	}
	return readLength
}

// saw records the length of the list in an answer.
func (w *serverWorkload) saw(length int64) {
	for {
		longest := w.longest.Load()
		if length <= longest || w.longest.CompareAndSwap(longest, length) {
			return
		}
	}
}

// doAny implements memberClients.operate.
func (w *serverWorkload) doAny(ctx context.Context, c *recordingClient, member int, patience time.Duration) (bool, error) {
	d := appendOne
	if c.only == anyMember {
		d = w.draw(c.random)
	}
	return w.do(ctx, c, member+1, d, patience)
}

// do runs and records one operation.
func (w *serverWorkload) do(ctx context.Context, c *recordingClient, server int, d operationKind, patience time.Duration) (bool, error) {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	if d == appendBatch {
		return w.doBatch(ctx, c, server)
	}
	q := listRequest{kind: d, server: server}
	f, value := history.Read, any(nil)
	if d.appends() {
		q.value = w.values.Add(1)
		f, value = history.Append, any(q.value)
	} else {
		longest := w.longest.Load()
		q.index = max(0, longest-1)
		if d == readEntry {
			trimmed, _ := w.front.bounds()
			lowest := max(0, min(trimmed, longest)-2)
			q.index = lowest + c.random.Int64N(longest-lowest+2)
		}
	}
	if w.register && d.appends() {
		f = history.Write
	}
	node := w.members[server-1].name
	if d == appendSession {
		node = "" // the Go client chooses the server and can try several
	}
	c.recorder.InvokeAt(c.process, f, value, c.name, node)
	a, err := w.ask(ctx, &q)
	return c.end(d.appends(), a, err)
}

// final waits until all servers have the same list, and then records a read of
// it at each server.
func (w *serverWorkload) final(ctx context.Context) error {
	if err := eventually(ctx, "the servers do not all have the same list", w.sameLists); err != nil {
		return err
	}
	for i := range w.cluster.Count() {
		if err := w.readFinal(ctx, i+1); err != nil {
			return err
		}
	}
	return nil
}

func (w *serverWorkload) sameLists(ctx context.Context) error {
	var first []int64
	for i := 1; i <= w.cluster.Count(); i++ {
		values, err := w.wholeList(ctx, i, readWhole)
		if err != nil {
			return err
		}
		if i == 1 {
			first = values
		} else if !slices.Equal(first, values) {
			return fmt.Errorf("server 1 has %d entries, server %d has %d, or others", len(first), i, len(values))
		}
	}
	return nil
}

// readFinal records the final list of a server, which must have all acknowledged values.
func (w *serverWorkload) readFinal(ctx context.Context, server int) error {
	process := w.recorder.NewProcess()
	w.recorder.InvokeAt(process, history.Read, nil, "final", w.members[server-1].name)
	values, err := w.wholeList(ctx, server, readWhole)
	switch {
	case err != nil:
		w.recorder.Fail(process, short(err))
		return fmt.Errorf("read the list of server %d in the end: %w", server, err)
	case !w.register:
		w.recorder.OK(process, history.List(values))
	case len(values) == 0:
		w.recorder.OK(process, nil)
	default:
		w.recorder.OK(process, values[len(values)-1])
	}
	// The history of a register has only the last value, so its check cannot see the others.
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, a := range w.acked {
		if a.Index >= int64(len(values)) || values[a.Index] != a.Value {
			return fmt.Errorf("value %d was acknowledged at index %d, and is not there in the list of server %d", a.Value, a.Index, server)
		}
	}
	return nil
}

// wholeList reads the list of a server as text with one value per line. d is readWhole or readLocal.
func (w *serverWorkload) wholeList(ctx context.Context, server int, d operationKind) ([]int64, error) {
	ctx, cancel := context.WithTimeout(ctx, 30*time.Second)
	defer cancel()
	answer, err := w.send(ctx, &listRequest{kind: d, server: server})
	if err != nil {
		return nil, err
	}
	defer answer.Body.Close()
	if answer.StatusCode != http.StatusOK {
		return nil, failure(answer)
	}
	values, err := readLines(answer)
	return w.front.complete(answer, values), err
}

// listRequest is a request to a list server.
type listRequest struct {
	kind   operationKind
	server int
	value  int64 // to append
	index  int64 // index to read, or to read from
}

var (
	// errNotDone marks appends that will never be in the list.
	errNotDone = errors.New("not done")
	// errInvalidAnswer marks answers that violate the interface. They end the run.
	errInvalidAnswer = errors.New("an answer that no server may give")
)

// short returns the text of an error as recorded in a history.
func short(err error) string { return fmt.Sprintf("%.200v", err) }

// ask sends a request and returns the answer as a value of the history.
func (w *serverWorkload) ask(ctx context.Context, q *listRequest) (any, error) {
	if q.kind == appendSession {
		return w.askGoClient(ctx, q)
	}
	answer, err := w.send(ctx, q)
	if err != nil {
		return nil, err
	}
	defer answer.Body.Close()
	if _, requested := w.front.bounds(); answer.StatusCode == http.StatusGone && (q.kind == readEntry || q.kind == readLast) && q.index >= requested {
		return nil, fmt.Errorf("%w: index %d is gone, but no trim beyond %d was requested", errInvalidAnswer, q.index, requested)
	}
	if answer.StatusCode != http.StatusOK && (q.kind != readEntry || answer.StatusCode != http.StatusNotFound) {
		return nil, failure(answer)
	}
	return w.read(q, answer)
}

// askGoClient appends in a session. The client can try several servers.
func (w *serverWorkload) askGoClient(ctx context.Context, q *listRequest) (any, error) {
	v, err := value.Parse(w.encode(q.value))
	if err != nil {
		return nil, fmt.Errorf("%w: %w", errNotDone, err)
	}
	place, err := w.goClient.Append(ctx, v)
	switch {
	case errors.Is(err, listclient.ErrNotDone):
		return nil, fmt.Errorf("%w: %w", errNotDone, err)
	case err != nil:
		return nil, err
	}
	return w.appended(q, int64(place.Index)), nil
}

func (w *serverWorkload) send(ctx context.Context, q *listRequest) (*http.Response, error) {
	method, path, body := http.MethodGet, "", ""
	switch q.kind {
	case appendOld:
		method, path = http.MethodPost, "/proposer/client-request"
		body = fmt.Sprintf(`{"client_id": %d, "command_id": 1, "payload": %s}`, q.server, w.encode(q.value))
	case appendOne:
		method, path = http.MethodPost, "/v1/list"
		body = fmt.Sprintf(`{"value": %s}`, w.encode(q.value))
	case readWhole:
		path = "/v1/list?format=ndjson"
	case readLocal:
		path = "/v1/list?format=ndjson&consistency=local"
	case readLast:
		path = "/v1/list?format=ndjson&from=" + strconv.FormatInt(q.index, 10)
	case readLength:
		path = "/v1/list/length"
	case readEntry:
		path = "/v1/list/" + strconv.FormatInt(q.index, 10)
	}
	acked, _ := w.front.bounds()
	answer, err := send(ctx, w.cluster.Client(), method, w.cluster.URL(q.server, path), body)
	if err != nil {
		return nil, err
	}
	if err := w.front.check(answer, acked); err != nil {
		return nil, errors.Join(err, answer.Body.Close())
	}
	return answer, nil
}
