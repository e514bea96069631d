package maelstrom

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"hash/fnv"
	"io"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"

	"paxos/internal/node"
	"paxos/protocol"
)

// Run reads and answers messages until the input or ctx ends. Then it shuts down the engine cleanly
// and returns nil. Errors come from the engine, its store, or writing to Out.
func Run(ctx context.Context, o Options) error {
	o.Timeout = cmp.Or(o.Timeout, DefaultTimeout)
	requests, cancel := context.WithCancelCause(context.WithoutCancel(ctx))
	s := &nodeServer{
		Options: o, ctx: requests, out: newPrinter(o.Out),
		in: make(chan message), inputErr: make(chan error, 1), slots: make(chan struct{}, maxRequests),
	}
	go func() { s.inputErr <- s.read() }()
	err := s.loop(ctx.Done())
	cancel(node.ErrStopped) // pending requests end with this cause
	return errors.Join(err, s.stop())
}

// nodeServer is a running node. Its loop owns it; the goroutines of requests use only
// what does not change after init.
type nodeServer struct {
	Options
	ctx context.Context // ends with the node
	out *printer

	in       chan message
	inputErr chan error // why the input ended

	self  string // this node's name, "" before init
	names []string
	net   *network
	rep   *replica
	node  *node.Server // nil before init
	temp  string       // temporary folder to remove

	slots    chan struct{} // each request takes one
	requests sync.WaitGroup
}

// read passes on messages until the input ends. It only logs lines that are not messages,
// because they have no sender to reply to.
func (s *nodeServer) read() error {
	for r := newReader(s.In); ; {
		line, err := r.next()
		if err != nil && !errors.Is(err, errLongLine) {
			return err
		}
		var m message
		if err == nil {
			m, err = decode(line)
		}
		if err != nil {
			s.Log.Warn("a line was ignored", "error", err)
			continue
		}
		select {
		case s.in <- m:
		case <-s.ctx.Done():
			return nil
		}
	}
}

// loop handles messages until the node ends.
func (s *nodeServer) loop(end <-chan struct{}) error {
	for {
		select {
		case m := <-s.in:
			if err := s.handle(&m); err != nil {
				return err
			}
		case err := <-s.inputErr:
			if err == nil || errors.Is(err, io.EOF) {
				return nil
			}
			return fmt.Errorf("read stdin: %w", err)
		case <-end:
			return nil
		case <-s.failed():
			return nil // stop returns the cause
		case <-s.out.done:
			return fmt.Errorf("write to stdout: %w", s.out.err)
		}
	}
}

// failed returns a channel that is closed when the engine has failed, or nil before init.
func (s *nodeServer) failed() <-chan struct{} {
	if s.node == nil {
		return nil
	}
	return s.node.Failed()
}

// handle handles one message. An error ends the node.
func (s *nodeServer) handle(m *message) error {
	switch {
	case m.InReplyTo != nil:
		s.Log.Debug("a reply to nothing that was asked", "src", m.Src, "type", m.Type)
	case m.Type == typePaxos:
		if s.net != nil {
			s.net.deliver(m)
		}
	case m.MsgID == nil:
		s.Log.Warn("a request without msg_id cannot be answered", "src", m.Src, "type", m.Type)
	case m.Type == "init":
		return s.init(m)
	case s.node == nil:
		s.fail(m, failed(codeUnavailable, "this node was not initialised yet"))
	default:
		s.begin(m)
	}
	return nil
}

// begin starts a request in its own goroutine.
func (s *nodeServer) begin(m *message) {
	parse, ok := parsers[m.Type]
	if !ok {
		s.fail(m, failed(codeNotSupported, "there are no requests of type %q here", m.Type))
		return
	}
	r, err := parse(m.Body)
	if err != nil {
		s.fail(m, failed(codeMalformed, "%v", err))
		return
	}
	select {
	case s.slots <- struct{}{}:
	default:
		s.fail(m, failed(codeUnavailable, "%d requests are already in flight", maxRequests))
		return
	}
	s.requests.Go(func() {
		s.serve(m, &r)
		<-s.slots
	})
}

// stop ends the engine, then the requests, then the output.
func (s *nodeServer) stop() error {
	var err error
	if s.node != nil {
		err = s.node.Stop()
	}
	s.requests.Wait()
	s.out.close()
	return errors.Join(err, os.RemoveAll(s.temp)) // without a folder, it does nothing
}

// Options configure a node.
type Options struct {
	In  io.Reader // messages for this node, one per line
	Out io.Writer // messages from this node, one per line
	Log hclog.Logger

	// DataDir contains a folder for each node's store, named by the node's id. If it is empty, a
	// temporary folder is used and removed at the end.
	DataDir string
	// Timeout is the time limit for a request; 0 means 4 s. Maelstrom's clients of txn-list-append
	// wait for 5 s, those of lin-kv for max(10 * latency, 1 s).
	Timeout time.Duration
	// ElectionTimeout is the minimum silence of a leader after which another node
	// starts an election; the maximum is twice as long. 0 selects the engine's default.
	ElectionTimeout time.Duration

	// StaleReads enables a bug, for tests of checkers: reads return this
	// node's state without a barrier.
	StaleReads bool
}

// DefaultTimeout is the time limit for a request unless Options set one.
const DefaultTimeout = 4 * time.Second

// maxRequests is the maximum number of pending requests.
const maxRequests = 1024

// initBody is the body of Maelstrom's init message.
type initBody struct {
	NodeID  string   `json:"node_id"`
	NodeIDs []string `json:"node_ids"`
}

// check returns an error if the message is invalid.
func (b *initBody) check() error {
	sorted := slices.Sorted(slices.Values(b.NodeIDs))
	switch {
	case b.NodeID == "" || slices.Contains(b.NodeIDs, ""):
		return errors.New("a node's id is empty")
	case !slices.Contains(b.NodeIDs, b.NodeID):
		return fmt.Errorf("node_id %q is not among node_ids", b.NodeID)
	case len(slices.Compact(sorted)) < len(b.NodeIDs):
		return errors.New("node_ids has a node twice")
	case len(b.NodeIDs) > protocol.MaxAcceptors:
		return fmt.Errorf("%d nodes, at most %d can vote", len(b.NodeIDs), protocol.MaxAcceptors)
	}
	return nil
}

// init starts the engine. Repeating the same message is harmless.
func (s *nodeServer) init(m *message) error {
	var b initBody
	if err := errors.Join(json.Unmarshal(m.Body, &b), b.check()); err != nil {
		s.fail(m, failed(codeMalformed, "init: %v", err))
		return nil
	}
	if s.node != nil && (b.NodeID != s.self || !slices.Equal(b.NodeIDs, s.names)) {
		s.fail(m, failed(codeMalformed, "init: this is node %s already", s.self))
		return nil
	}
	if s.node == nil { // the goroutines of requests read what is set here
		s.self, s.names = b.NodeID, b.NodeIDs
		if err := s.start(); err != nil {
			s.fail(m, failed(codeCrash, "%v", err))
			return fmt.Errorf("start node %s: %w", s.self, err)
		}
	}
	s.reply(m, "init_ok", nil)
	return nil
}

// start starts the engine on this node's store. It formats an empty folder: if a node comes back
// without its store, the other nodes detect that (rule 10).
func (s *nodeServer) start() (err error) {
	self := slices.Index(s.names, s.self)
	if s.net, err = newNetwork(s.out, s.names, self); err != nil {
		return err
	}
	var members []node.Member
	var ids []protocol.NodeID
	for i, name := range s.names {
		ids = append(ids, protocol.NodeID(i+1))
		members = append(members, node.Member{ID: ids[i], Address: name, Voter: true}) // its name serves as its address
	}
	quorum, err := protocol.NewQuorum(ids...)
	if err != nil {
		return err
	}
	dir, err := s.folder(ids[self])
	if err != nil {
		return err
	}
	s.rep = newReplica(rand.Text())
	s.node, err = node.StartServer(node.Options{
		Self: protocol.Peer{Role: protocol.RoleServer, ID: ids[self]}, Cluster: clusterOf(s.names),
		Quorum: quorum, Members: members, Transport: s.net, Log: s.Log.Named(s.self),
		DataDir: dir, Init: true, Entries: s.rep.entries,
		Timing: node.Timing{ElectionMin: s.ElectionTimeout, ElectionMax: 2 * s.ElectionTimeout},
	})
	return err
}

// folder returns the folder of this node's store. It is not named by the
// network, which could name any folder.
func (s *nodeServer) folder(id protocol.NodeID) (dir string, err error) {
	dir = s.DataDir
	if dir == "" {
		if dir, err = os.MkdirTemp("", "paxos-maelstrom-"); err != nil {
			return "", err
		}
		s.temp = dir
	}
	return filepath.Join(dir, fmt.Sprintf("node-%d", id)), nil
}

// clusterOf returns the identity of the cluster with these nodes, in this order.
// Stores of other clusters are refused.
func clusterOf(names []string) protocol.ClusterID {
	h := fnv.New64a()
	fmt.Fprintf(h, "paxos maelstrom %q", names)
	return protocol.ClusterID(h.Sum64() | 1) // never 0
}

// serve carries out a request and replies.
func (s *nodeServer) serve(m *message, r *request) {
	ctx, cancel := context.WithTimeout(s.ctx, s.Timeout)
	defer cancel()
	execute := s.executeRead
	if slices.ContainsFunc(r.ops, func(o op) bool { return o.Do != doRead }) {
		execute = s.executeWrite
	}
	a, f := execute(ctx, r.ops)
	if f == nil {
		f = a.failure
	}
	var typ string
	var fields map[string]any
	if f == nil {
		typ, fields, f = r.reply(a.results)
	}
	if f != nil {
		s.fail(m, f)
		return
	}
	s.reply(m, typ, fields)
}

// executeRead reads after a barrier (rule 12). A failed read has no effect, so
// every failure is definite.
func (s *nodeServer) executeRead(ctx context.Context, ops []op) (answer, *failure) {
	var length uint64
	if !s.StaleReads {
		if err := s.node.Barrier(ctx); err != nil {
			return answer{}, failed(codeUnavailable, "read: %v", err)
		}
		length = s.node.View().Length()
	}
	a, err := s.rep.read(ctx, length, ops)
	if err != nil {
		return answer{}, failed(codeUnavailable, "read: %v", err)
	}
	return a, nil
}

// executeWrite appends a command to the list, and waits until this node has applied it.
func (s *nodeServer) executeWrite(ctx context.Context, ops []op) (answer, *failure) {
	c, answered := s.rep.command(ops)
	defer s.rep.forget(c)
	entry, err := encodeText(c)
	if err != nil {
		return answer{}, failed(codeMalformed, "%v", err)
	}
	if _, err := s.node.Append(ctx, [][]byte{entry}); err != nil {
		return answerOrFailure(answered, err)
	}
	select {
	case a := <-answered: // arrives soon: the entry is in the list already
		return a, nil
	case <-ctx.Done():
		return answerOrFailure(answered, errors.Join(node.ErrUnknown, context.Cause(ctx)))
	case <-s.node.Failed():
		return answerOrFailure(answered, errors.Join(node.ErrUnknown, node.ErrStopped))
	}
}

// answerOrFailure returns the answer if it has arrived after all, else the failure for err.
func answerOrFailure(answered <-chan answer, err error) (answer, *failure) {
	select {
	case a := <-answered:
		return a, nil
	default:
		return answer{}, failureOf(err)
	}
}

// failureOf returns the failure for an error of the engine. It is definite only if the cluster has
// not received the command and never will.
func failureOf(err error) *failure {
	switch {
	case errors.Is(err, node.ErrTooLong):
		return failed(codeMalformed, "%v", err)
	case errors.Is(err, node.ErrUnknown) && !errors.Is(err, node.ErrStopped):
		return failed(codeTimeout, "%v", err)
	case errors.Is(err, node.ErrUnknown), errors.Is(err, node.ErrExpired), errors.Is(err, node.ErrForgotten):
		return failed(codeCrash, "%v", err)
	}
	return failed(codeUnavailable, "%v", err)
}

// reply replies to m. If the output queue is full, the reply is lost, and the client times out.
func (s *nodeServer) reply(m *message, typ string, fields map[string]any) {
	name := cmp.Or(s.self, m.Dest) // before init, the name that the client used
	line, err := encodeReply(name, m, typ, fields)
	if err != nil {
		s.Log.Error("a reply was lost", "error", err)
		return
	}
	if !s.out.print(replyBacklog, line) {
		s.Log.Warn("a reply was lost: stdout is not read fast enough", "dest", m.Src, "type", typ)
	}
}

func (s *nodeServer) fail(m *message, f *failure) {
	s.reply(m, "error", map[string]any{"code": int(f.code), "text": f.text})
}
