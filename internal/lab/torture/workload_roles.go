package torture

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"paxos/internal/lab/history"
	"paxos/internal/lab/local/cluster"
	"paxos/internal/lab/local/process"
	"paxos/internal/lab/local/servers"
	"paxos/internal/node/submit"
	"paxos/internal/sys/config"
)

// roleWorkload submits values to the multicast roles and reads the learners' output.
type roleWorkload struct {
	*fleet
	cluster  *cluster.Cluster
	config   config.Config
	network  *servers.Network
	recorder *history.Recorder

	values atomic.Int64
	groups []*group

	mu    sync.Mutex
	acked []int64 // acknowledged values
}

// perSession is the number of history processes that share a session. It lets one
// client have several values in flight, which must still be learned in order.
const perSession = 4

func newRoleWorkload(dir string, o *Options, network *servers.Network, r *history.Recorder) (*roleWorkload, error) {
	options := cluster.Options{Dir: dir, Binary: o.Binary, Acceptors: o.Nodes, Args: memberArgs}
	options.NoReserve = o.fillsDisks() && o.Seed&1 == 0
	if network != nil {
		options.Interface = servers.PortInterface
		if err := network.AllowMulticast(); err != nil {
			return nil, err
		}
	}
	c, err := cluster.New(options)
	if err != nil {
		return nil, err
	}
	all := membersOf(Roles, o.Nodes)
	w := &roleWorkload{cluster: c, network: network, recorder: r}
	w.fleet = newFleet(c.Set, all, network, func(i int) process.Spec { return c.Spec(all[i].role, all[i].id) })
	if o.cutsPower() { // the other learner's output survives the cuts, and shows what was printed before them
		last := &w.members[len(all)-1]
		last.out = filepath.Join(last.spec.Store, "values")
		last.spec.Args = append(last.spec.Args, "--out", last.out)
	}
	if w.config, err = config.Load(nil, c.ConfigPath()); err != nil {
		c.Close()
		return nil, err
	}
	for i := range (o.Concurrency + perSession - 1) / perSession {
		w.groups = append(w.groups, &group{w: w, name: fmt.Sprintf("client-%d", i+1)})
	}
	return w, nil
}

func (w *roleWorkload) leader(context.Context) int {
	p, err := w.cluster.Leader(time.Time{})
	if err != nil || p == nil {
		return unknownLeader
	}
	return slices.IndexFunc(w.members, func(m member) bool { return m.spec.Name == p.Name })
}

func (w *roleWorkload) ready(ctx context.Context) error {
	if err := w.started(ctx); err != nil {
		return err
	}
	_, err := w.cluster.WaitLeader(ctx, time.Time{})
	return err
}

func (w *roleWorkload) started(ctx context.Context) error { return w.cluster.WaitStarted(ctx) }

func (w *roleWorkload) close() {
	for _, g := range w.groups {
		g.mu.Lock()
		if g.session != nil {
			g.session.close()
			g.session = nil
		}
		g.mu.Unlock()
	}
}

func (w *roleWorkload) client(number int, r *rand.Rand) client {
	return &roleClient{group: w.groups[(number-1)/perSession], process: w.recorder.NewProcess(), random: r}
}

func (w *roleWorkload) probes(r *rand.Rand) []client {
	g := &group{w: w, name: "probe"}
	w.groups = append(w.groups, g)
	return []client{&roleClient{group: g, process: w.recorder.NewProcess(), random: r}}
}

// group is a set of history processes that share a session.
type group struct {
	w    *roleWorkload
	name string

	mu      sync.Mutex
	session *session
	opened  int // sessions so far
}

// get returns the current session, and opens one if there is none.
func (g *group) get() (*session, error) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.session != nil {
		return g.session, nil
	}
	g.opened++
	var err error
	g.session, err = openSession(fmt.Sprintf("%s.%d", g.name, g.opened), g.w.config, g.w.network)
	return g.session, err
}

// replaceSession closes s, so that the group's next operation opens another session.
func (g *group) replaceSession(s *session) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.session == s {
		s.close()
		g.session = nil
	}
}

// roleClient is one process of the history.
type roleClient struct {
	group   *group
	process int
	random  *rand.Rand
}

// patience returns the timeout for an acknowledgement.
func (c *roleClient) patience() time.Duration {
	if c.random.IntN(10) == 0 {
		return 6 * time.Second
	}
	return time.Second
}

// leaveOneIn is the average number of timeouts after which a client replaces its session.
const leaveOneIn = 4

func (c *roleClient) one(ctx context.Context) (bool, error) {
	w := c.group.w
	s, err := c.group.get()
	if err != nil {
		return false, err
	}
	var value int64
	done := s.offer(func() int64 {
		value = w.values.Add(1)
		w.recorder.InvokeAt(c.process, history.Append, value, s.name, "")
		return value
	})
	select {
	case <-done:
		w.recorder.OK(c.process, value)
		w.acknowledged(value)
		return true, nil
	case <-s.over:
		c.process = w.recorder.Info(c.process, fmt.Sprintf("the session ended: %v", s.err))
		c.group.replaceSession(s)
	case <-time.After(c.patience()):
		c.process = w.recorder.Info(c.process, "no acknowledgement in time")
		if c.random.IntN(leaveOneIn) == 0 {
			c.group.replaceSession(s)
		}
	case <-ctx.Done():
		c.process = w.recorder.Info(c.process, "the run ends")
	}
	return false, nil
}

// final waits until all learners have printed the same values, including all
// acknowledged ones, and then records their outputs as reads.
func (w *roleWorkload) final(ctx context.Context) error {
	why := eventually(ctx, "the learners have not all printed the same", func(context.Context) error { return w.compareOutputs() })
	for _, i := range w.learners() {
		if err := w.readFinal(i); err != nil {
			return err
		}
	}
	return why
}

func (w *roleWorkload) acknowledged(value int64) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.acked = append(w.acked, value)
}

// compareOutputs returns an error if the learners' outputs differ or lack acknowledged values.
func (w *roleWorkload) compareOutputs() error {
	var first []byte
	for n, i := range w.learners() {
		files := w.outputs(i)
		text, err := os.ReadFile(files[len(files)-1])
		if err != nil {
			return err
		}
		if n == 0 {
			first = text
		} else if !bytes.Equal(first, text) {
			return fmt.Errorf("one learner has printed %d bytes, %s has %d, or others", len(first), w.members[i].name, len(text))
		}
	}
	return w.allPrinted(first)
}

// allPrinted returns an error if an acknowledged value is missing.
func (w *roleWorkload) allPrinted(text []byte) error {
	values, err := parseLines(text)
	if err != nil {
		return err
	}
	there := make(map[int64]bool, len(values))
	for _, v := range values {
		there[v] = true
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, v := range w.acked {
		if !there[v] {
			return fmt.Errorf("value %d is acknowledged, and not among the %d that the learners have printed", v, len(values))
		}
	}
	return nil
}

// readFinal records the output of a learner and compares it with the outputs of
// its earlier processes.
func (w *roleWorkload) readFinal(i int) error {
	name, files := w.members[i].name, w.outputs(i)
	process := w.recorder.NewProcess()
	w.recorder.InvokeAt(process, history.Read, nil, "final", name)
	last := files[len(files)-1]
	text, err := os.ReadFile(last)
	if err != nil {
		w.recorder.Fail(process, short(err))
		return fmt.Errorf("read what %s printed: %w", name, err)
	}
	values, err := parseLines(text)
	if err != nil {
		w.recorder.Fail(process, short(err))
		return fmt.Errorf("%s: %w", last, err)
	}
	w.recorder.OK(process, history.List(values))
	if aside, _ := fs.Glob(os.DirFS(filepath.Dir(last)), filepath.Base(last)+".before-*"); len(aside) > 0 {
		return fmt.Errorf("%s did not continue the file of --out, but kept it as %s", name, aside[0])
	}
	for _, file := range files[:len(files)-1] {
		if err := isPrefix(file, text); err != nil {
			return err
		}
	}
	return nil
}

// isPrefix returns an error if the complete lines of a file are not a prefix of text.
func isPrefix(file string, text []byte) error {
	earlier, err := os.ReadFile(file)
	if err != nil {
		return fmt.Errorf("read what a learner printed: %w", err)
	}
	earlier = earlier[:bytes.LastIndexByte(earlier, '\n')+1]
	if !bytes.HasPrefix(text, earlier) {
		return fmt.Errorf("%s, of an earlier life of the learner, is not how its output of now begins", file)
	}
	return nil
}

// parseLines parses one integer per line. It ignores an incomplete last line,
// which is still being written.
func parseLines(text []byte) (values []int64, err error) {
	for line := range bytes.Lines(text[:bytes.LastIndexByte(text, '\n')+1]) {
		v, err := strconv.ParseInt(string(bytes.TrimSuffix(line, []byte("\n"))), 10, 64)
		if err != nil {
			return nil, fmt.Errorf("a value that no client submitted: %w", err)
		}
		values = append(values, v)
	}
	return values, nil
}

// session is a client of the multicast roles. It runs the code of `paxos client`
// in this process, on a socket in the network of the roles. Values are numbered
// and resent until they are acknowledged; several can be in flight.
type session struct {
	name string
	end  context.CancelFunc
	over chan struct{} // closed when the client has ended
	err  error         // valid after over is closed

	mu      sync.Mutex
	queue   chan []byte // not sent yet
	waiting []chan<- struct{}
	acked   uint64 // number of acknowledged values
}

// maxUnsent is far more than the values that a session's few clients offer before they leave it.
const maxUnsent = 10_000

// openSession starts a client. network is nil on the loopback interface.
func openSession(name string, c config.Config, network *servers.Network) (_ *session, err error) {
	var o submit.Options
	if network == nil {
		o, err = cluster.Client(c)
	} else {
		c.Interface = servers.BridgeInterface
		err = network.Beside(func() (err error) {
			o, err = cluster.Client(c)
			return err
		})
	}
	if err != nil {
		return nil, fmt.Errorf("open %s: %w", name, err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	s := &session{name: name, end: cancel, over: make(chan struct{}), queue: make(chan []byte, maxUnsent)}
	o.Acked = s.acknowledge
	o.Next = func() ([]byte, error) {
		select {
		case value := <-s.queue:
			return value, nil
		case <-ctx.Done():
			return nil, io.EOF
		}
	}
	go func() {
		defer close(s.over)
		_, s.err = submit.Run(ctx, o)
		if s.err == nil {
			s.err = errors.New("the client ended by itself")
		}
	}()
	return s, nil
}

// offer queues a value for sending. It calls draw to create the value, in
// sending order. The returned channel is closed when the value is acknowledged.
func (s *session) offer(draw func() int64) <-chan struct{} {
	done := make(chan struct{})
	s.mu.Lock()
	defer s.mu.Unlock()
	s.waiting = append(s.waiting, done)
	s.queue <- strconv.AppendInt(nil, draw(), 10)
	return done
}

// acknowledge is called with the total number of acknowledged values.
func (s *session) acknowledge(total uint64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for ; s.acked < total; s.acked++ {
		close(s.waiting[0])
		s.waiting = s.waiting[1:]
	}
}

// close stops the client immediately.
func (s *session) close() {
	s.end()
	<-s.over
}
