package maelstrom

import (
	"bufio"
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"paxos/internal/lab/history"
)

// The driver simulates Maelstrom: it starts nodes, carries their messages over a network with
// delays, losses and partitions, and kills and restarts nodes. Unlike Maelstrom, it restarts
// nodes with their store.

// testNode is a running node.
type testNode struct {
	in   io.WriteCloser // its stdin
	out  io.Reader      // its stdout
	kill func()         // kills the node and returns when it has ended
	wait func() error   // returns the node's error after in was closed
	host *testHost
}

// testCluster is a cluster of nodes n1, n2, ... on a simulated network.
type testCluster struct {
	net     *driverNetwork
	names   []string
	start   func(name string) (*testNode, error) // keeps the node's store
	clients atomic.Int64

	mu    sync.Mutex
	nodes map[string]*testNode
}

// newTestCluster starts nodes and sends them init. The caller must call stop or killAll.
func newTestCluster(nodes int, seed uint64, start func(string) (*testNode, error)) (*testCluster, error) {
	c := &testCluster{net: newDriverNetwork(seed), start: start, nodes: make(map[string]*testNode)}
	for i := range nodes {
		c.names = append(c.names, "n"+strconv.Itoa(i+1))
	}
	for _, name := range c.names {
		if err := c.restart(name); err != nil {
			c.killAll()
			return nil, err
		}
	}
	return c, nil
}

// restart starts a stopped node.
func (c *testCluster) restart(name string) error {
	n, err := c.start(name)
	if err != nil {
		return fmt.Errorf("start %s: %w", name, err)
	}
	n.host = c.net.join(name)
	go n.host.write(n.in)
	go c.net.read(name, n.out)
	c.mu.Lock()
	c.nodes[name] = n
	c.mu.Unlock()
	client := c.client()
	defer client.close()
	reply, err := client.call(name, map[string]any{"type": "init", "node_id": name, "node_ids": c.names}, 2*time.Minute)
	if err != nil || reply.Type != "init_ok" {
		return fmt.Errorf("init of %s: %+v, %w", name, reply, err)
	}
	return nil
}

// kill kills a node; it does nothing if the node is not running.
func (c *testCluster) kill(name string) {
	if n := c.remove(name); n != nil {
		n.kill()
	}
}

func (c *testCluster) killAll() {
	for _, name := range c.names {
		c.kill(name)
	}
}

// remove disconnects a node from the network.
func (c *testCluster) remove(name string) *testNode {
	c.mu.Lock()
	defer c.mu.Unlock()
	n := c.nodes[name]
	if n != nil {
		delete(c.nodes, name)
		c.net.leave(name, n.host)
	}
	return n
}

// stop closes the input of all nodes and waits for them. It returns their
// errors, and an error for output that is not a message.
func (c *testCluster) stop() error {
	var all []error
	stopping := make(map[string]*testNode)
	for _, name := range c.names {
		if n := c.remove(name); n != nil {
			stopping[name] = n
			all = append(all, n.in.Close())
		}
	}
	for name, n := range stopping {
		if err := n.wait(); err != nil {
			all = append(all, fmt.Errorf("%s: %w", name, err))
		}
	}
	return errors.Join(append(all, c.net.failure())...)
}

// testClient sends one request at a time. It is not safe for concurrent use.
type testClient struct {
	net   *driverNetwork
	name  string
	host  *testHost
	msgID int64
}

// testReply has all fields that answers can have.
type testReply struct {
	Type      string               `json:"type"`
	InReplyTo int64                `json:"in_reply_to"`
	Value     json.RawMessage      `json:"value"` // of read_ok
	Txn       [][3]json.RawMessage `json:"txn"`   // of txn_ok
	Code      int                  `json:"code"`  // of error
	Text      string               `json:"text"`  // of error
}

var errNoAnswer = errors.New("no answer in time")

// client returns a new client, named c1, c2, ...
func (c *testCluster) client() *testClient {
	name := "c" + strconv.FormatInt(c.clients.Add(1), 10)
	return &testClient{net: c.net, name: name, host: c.net.join(name)}
}

func (c *testClient) close() { c.net.leave(c.name, c.host) }

// call sends a request and waits for its answer. Like Maelstrom, it rejects
// answers with unknown fields.
func (c *testClient) call(dest string, body map[string]any, patience time.Duration) (r testReply, err error) {
	c.msgID++
	body["msg_id"] = c.msgID
	line, err := json.Marshal(map[string]any{"src": c.name, "dest": dest, "body": body})
	if err != nil {
		return r, err
	}
	c.net.send(testLink{c.name, dest}, append(line, '\n'))
	late := time.NewTimer(patience)
	defer late.Stop()
	for {
		select {
		case line := <-c.host.lines:
			var m message
			r = testReply{}
			if err := errors.Join(strictly(line, &m), strictly(m.Body, &r)); err != nil {
				return r, fmt.Errorf("invalid answer: %s: %w", line, err)
			}
			if r.InReplyTo == c.msgID {
				return r, nil
			}
		case <-late.C:
			return testReply{}, errNoAnswer
		}
	}
}

// strictly decodes JSON and rejects unknown fields.
func strictly(text []byte, v any) error {
	d := json.NewDecoder(bytes.NewReader(text))
	d.DisallowUnknownFields()
	return d.Decode(v)
}

// testFaults apply to messages between nodes. As in Maelstrom, messages from and
// to clients arrive immediately.
type testFaults struct {
	loss  float64       // probability from 0 to 1
	delay time.Duration // mean of an exponential distribution, 0 for none
}

// driverNetwork carries messages. It is safe for concurrent use.
type driverNetwork struct {
	mu                  sync.Mutex
	rng                 *rand.Rand
	carried, lost, cuts int // messages between nodes
	faults              testFaults
	hosts               map[string]*testHost
	cut                 map[testLink]bool
	err                 error // the first line that is not a message
}

type testLink struct{ src, dest string }

// testHost is a node or a client.
type testHost struct {
	lines chan []byte   // closed when the host has left
	gone  chan struct{} // closed when it has left
}

func newDriverNetwork(seed uint64) *driverNetwork {
	return &driverNetwork{rng: rand.New(rand.NewPCG(seed, 0)), hosts: make(map[string]*testHost), cut: make(map[testLink]bool)}
}

func (n *driverNetwork) setFaults(f testFaults) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.faults = f
}

// part drops all messages from some hosts to others, in this direction only.
func (n *driverNetwork) part(from, to []string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, src := range from {
		for _, dest := range to {
			n.cut[testLink{src, dest}] = true
		}
	}
}

// heal ends all partitions.
func (n *driverNetwork) heal() {
	n.mu.Lock()
	defer n.mu.Unlock()
	clear(n.cut)
}

func (n *driverNetwork) failure() error {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.err
}

func (n *driverNetwork) String() string {
	n.mu.Lock()
	defer n.mu.Unlock()
	return fmt.Sprintf("%d messages carried, %d lost, %d cut off", n.carried, n.lost, n.cuts)
}

func (n *driverNetwork) join(name string) *testHost {
	n.mu.Lock()
	defer n.mu.Unlock()
	h := &testHost{lines: make(chan []byte, 4096), gone: make(chan struct{})}
	n.hosts[name] = h
	return h
}

func (n *driverNetwork) leave(name string, h *testHost) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.hosts[name] == h {
		delete(n.hosts, name)
	}
	close(h.gone)
}

// write writes the messages for a node to its stdin.
func (h *testHost) write(in io.Writer) {
	for {
		select {
		case line := <-h.lines:
			if _, err := in.Write(line); err != nil {
				return
			}
		case <-h.gone:
			return
		}
	}
}

// read reads the messages of a node until its stdout ends. The last line can be truncated.
func (n *driverNetwork) read(name string, out io.Reader) {
	for r := bufio.NewReader(out); ; {
		line, err := r.ReadBytes('\n')
		if err != nil {
			return
		}
		var m message
		if err := strictly(line, &m); err != nil || m.Src != name || m.Dest == "" || len(m.Body) == 0 || m.Body[0] != '{' {
			n.mu.Lock()
			n.err = errors.Join(n.err, fmt.Errorf("stdout of %s: %.200q is not a message from it: %w", name, line, err))
			n.mu.Unlock()
			return
		}
		n.send(testLink{m.Src, m.Dest}, line)
	}
}

// send delivers a line immediately or after a delay, or drops it.
func (n *driverNetwork) send(l testLink, line []byte) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if l.src[0] == 'c' || l.dest[0] == 'c' { // a client
		n.deliver(l.dest, line)
		return
	}
	lost, delay := n.rng.Float64() < n.faults.loss, time.Duration(n.rng.ExpFloat64()*float64(n.faults.delay))
	switch {
	case lost:
		n.lost++
	case delay < time.Millisecond:
		n.arrive(l, line)
	default:
		time.AfterFunc(delay, func() {
			n.mu.Lock()
			defer n.mu.Unlock()
			n.arrive(l, line)
		})
	}
}

// arrive delivers a message after its delay. As in Maelstrom, partitions apply at this time.
func (n *driverNetwork) arrive(l testLink, line []byte) {
	if n.cut[l] {
		n.cuts++
		return
	}
	n.carried++
	n.deliver(l.dest, line)
}

func (n *driverNetwork) deliver(dest string, line []byte) {
	if h := n.hosts[dest]; h != nil {
		select {
		case h.lines <- line:
		default:
		}
	}
}

// outcome returns the outcome of a request by Maelstrom's codes. It is unknown
// for indefinite and undefined codes.
func (r *testReply) outcome(err error) (history.Type, string) {
	switch {
	case err != nil:
		return history.Info, ""
	case r.Type != "error":
		return history.OK, ""
	}
	switch r.Code {
	case 1, 10, 11, 12, 14, 21, 30:
		return history.Fail, r.Text
	case 20:
		return history.Fail, history.FoundNothing
	case 22:
		return history.Fail, history.FoundDifferent
	}
	return history.Info, r.Text
}
