package server

import (
	"cmp"
	"context"
	"fmt"
	"sync"
	"time"

	"paxos/acceptor"
	"paxos/internal/node"
	"paxos/internal/node/meter"
	"paxos/learner"
	"paxos/list"
	"paxos/proposer"
	"paxos/protocol"
)

// fakeEngine is a list in memory, with the real list.State, whose status and errors a test can choose. It has no
// store, whose creation takes longer than most tests. Nor has it a protocol: tests of retries, gaps, atomic
// appends, large values, members and leaders need soleServer or startCluster.
type fakeEngine struct {
	// Before, if set, is called with the method's name by each method that waits
	// for the cluster. It may block. If it returns an error, the method returns
	// that error and does nothing else. Set it before the engine is used.
	Before func(ctx context.Context, method string) error
	// Members is the list of members in Status. Initially it contains the server itself.
	Members   []node.Member
	Followers []proposer.Follower // returned by Status
	Removed   bool                // returned by Status
	Integrity meter.Integrity     // returned by Status

	mu      sync.Mutex
	state   *list.State
	chunks  [][]byte // encoded; no longer in memory of state
	changed chan struct{}
	failed  chan struct{}
	own     protocol.SessionID // for Append
	started time.Time
	stale   time.Duration

	unanswered time.Duration
	leader     protocol.NodeID
	reads      int // of chunks
}

// newFakeEngine returns an engine with an empty list.
func newFakeEngine() *fakeEngine {
	e := &fakeEngine{
		Members: []node.Member{{ID: 1, Address: "127.0.0.1:5000", Voter: true}},
		state:   list.New(list.Options{}),
		changed: make(chan struct{}), failed: make(chan struct{}),
		started: time.Now(), leader: 1,
	}
	e.own = e.apply(protocol.Value(nil).AppendOpen(protocol.Nonce{1})).Opened[0].Session
	return e
}

func (e *fakeEngine) before(ctx context.Context, method string) error {
	if e.Before != nil {
		if err := e.Before(ctx, method); err != nil {
			return err
		}
	}
	select {
	case <-e.failed:
		return node.ErrStopped
	default:
		return ctx.Err()
	}
}

// apply decides a value and applies it. The caller holds mu.
func (e *fakeEngine) apply(v protocol.Value) (effects protocol.Effects) {
	before := e.state.Length()
	e.state.Apply(e.state.Applied()+1, v, &effects)
	if e.state.Length() > before {
		close(e.changed)
		e.changed = make(chan struct{})
	}
	return effects
}

func (e *fakeEngine) Append(ctx context.Context, payloads [][]byte) ([]node.Placed, error) {
	if err := e.before(ctx, "Append"); err != nil {
		return nil, err
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	last, _ := e.state.Session(e.own)
	return e.appendIn(e.own, last+1, payloads)
}

func (e *fakeEngine) AppendIn(ctx context.Context, s protocol.SessionID, first protocol.Seq, payloads [][]byte) ([]node.Placed, error) {
	if err := e.before(ctx, "AppendIn"); err != nil {
		return nil, err
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.appendIn(s, first, payloads)
}

func (e *fakeEngine) appendIn(s protocol.SessionID, first protocol.Seq, payloads [][]byte) ([]node.Placed, error) {
	switch last, ok := e.state.Session(s); {
	case !ok:
		return nil, node.ErrExpired
	case first > last+1:
		return nil, node.ErrOutOfTurn
	}
	run := protocol.Run{Session: s, First: first, Count: len(payloads)}
	for _, p := range payloads {
		run.Block = protocol.AppendPayload(run.Block, p)
	}
	e.apply(protocol.Value(nil).AppendRun(run))
	placed := make([]node.Placed, len(payloads))
	for i := range placed {
		index, ok := e.state.Result(s, first+protocol.Seq(i))
		if !ok {
			return nil, node.ErrForgotten
		}
		placed[i] = node.Placed{Index: index, Instance: e.state.Applied()}
	}
	return placed, nil
}

// OpenSession numbers the sessions from 1. So two fake engines give out the same ids, which real ones rarely do.
func (e *fakeEngine) OpenSession(ctx context.Context, nonce protocol.Nonce) (protocol.SessionID, error) {
	if err := e.before(ctx, "OpenSession"); err != nil {
		return 0, err
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.apply(protocol.Value(nil).AppendOpen(nonce)).Opened[0].Session, nil
}

func (e *fakeEngine) LastApplied(_ context.Context, s protocol.SessionID) (protocol.Seq, error) {
	e.mu.Lock()
	defer e.mu.Unlock()
	last, ok := e.state.Session(s)
	if !ok {
		return 0, node.ErrExpired
	}
	return last, nil
}

// Trim drops the values below an index, like node.Server.Trim.
func (e *fakeEngine) Trim(ctx context.Context, before uint64) (first uint64, err error) {
	if err := e.before(ctx, "Trim"); err != nil {
		return 0, err
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	if length := e.state.Values(); before > length {
		return 0, fmt.Errorf("%w: before %d, but the length is %d", node.ErrBeyondEnd, before, length)
	}
	e.apply(protocol.Value(nil).AppendRetain(&protocol.Retain{Before: before}))
	return e.state.Front().First, nil
}

// SetRetention records a policy. Only its MaxEntries is enforced, because the other limits need a leader.
func (e *fakeEngine) SetRetention(ctx context.Context, policy protocol.Retention) error {
	if err := e.before(ctx, "SetRetention"); err != nil {
		return err
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	e.apply(protocol.Value(nil).AppendRetain(&protocol.Retain{Epoch: e.state.Front().Epoch + 1, Policy: &policy}))
	return nil
}

func (e *fakeEngine) Barrier(ctx context.Context) error { return e.before(ctx, "Barrier") }

func (e *fakeEngine) View() list.View {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.state.View()
}

func (e *fakeEngine) Snapshot(ctx context.Context) ([]byte, list.View, error) {
	if err := e.before(ctx, "Snapshot"); err != nil {
		return nil, list.View{}, err
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.state.AppendHead(nil), e.state.View(), nil
}

func (e *fakeEngine) Applied() protocol.Instance {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.state.Applied()
}

// Checkpoint moves all full chunks out of memory: they are then read with Chunk.
func (e *fakeEngine) Checkpoint() {
	e.mu.Lock()
	defer e.mu.Unlock()
	for _, c := range e.state.TakeClosed() {
		for uint64(len(e.chunks)) < c.Number { // trimmed while they were in memory
			e.chunks = append(e.chunks, nil)
		}
		e.chunks = append(e.chunks, list.EncodeChunk(nil, c.Raw))
	}
	e.state.Checkpointed(uint64(len(e.chunks)))
}

func (e *fakeEngine) Chunk(n uint64) ([]byte, error) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.reads++
	if n < e.state.Front().Floor {
		return nil, nil // dropped
	}
	if n >= uint64(len(e.chunks)) {
		return nil, fmt.Errorf("there are %d chunks, not %d", len(e.chunks), n)
	}
	return append([]byte(nil), e.chunks[n]...), nil
}

// Hold holds nothing: a trim drops chunks at once.
func (e *fakeEngine) Hold() (release func()) { return func() {} }

// ChunksRead returns the number of calls of Chunk.
func (e *fakeEngine) ChunksRead() int {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.reads
}

// Damage corrupts chunk n, which must have left memory.
func (e *fakeEngine) Damage(n uint64) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.chunks[n][len(e.chunks[n])/2] ^= 1
}

func (e *fakeEngine) Changed() <-chan struct{} {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.changed
}

func (e *fakeEngine) Status() node.Status {
	e.mu.Lock()
	defer e.mu.Unlock()
	return node.Status{
		Self: e.Members[0], Leads: e.leader == e.Members[0].ID, Leader: e.leader,
		Ballot:  protocol.Ballot{Round: 1, Proposer: 1, Incarnation: 1},
		Decided: e.state.Applied(), Applied: e.state.Applied(),
		Length: e.state.Length(), Front: e.state.Front(), Sessions: e.state.Sessions(),
		FreeBytes: 1 << 30, Stale: e.stale, Removed: e.Removed, Integrity: e.Integrity, Uptime: time.Since(e.started),
		Members: e.Members, Followers: e.Followers, First: e.Members[:1], Cluster: 7, Drops: map[string]uint64{"foreign": 2},
	}
}

func (e *fakeEngine) Figures() (node.Figures, bool) {
	return node.Figures{
		Status: e.Status(), Role: protocol.RoleServer, StoreID: 1,
		Unanswered: e.Unanswered(), Proposer: new(proposer.Stats), Acceptor: new(acceptor.Stats), Learner: new(learner.Stats),
	}, true
}

// Unanswered returns the value that SetUnanswered has set.
func (e *fakeEngine) Unanswered() time.Duration {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.unanswered
}

// SetUnanswered sets the time for which Figures reports that the event loop has not answered.
func (e *fakeEngine) SetUnanswered(d time.Duration) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.unanswered = d
}

// Founding returns 0: the founding is unknown.
func (e *fakeEngine) Founding() protocol.FoundingID { return 0 }

func (e *fakeEngine) Stale() time.Duration {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.stale
}

// SetStale sets the result of Stale, and that field of Status.
func (e *fakeEngine) SetStale(d time.Duration) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.stale = d
}

// SetLeader sets the leader in Status; 0: none is known.
func (e *fakeEngine) SetLeader(id protocol.NodeID) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.leader = id
}

func (e *fakeEngine) Done() <-chan struct{} { return e.failed }

// Fail ends the engine.
func (e *fakeEngine) Fail() { close(e.failed) }

// refuse is the result of the methods that need a real engine.
func (e *fakeEngine) refuse(ctx context.Context, method string) error {
	return cmp.Or(e.before(ctx, method), fmt.Errorf("%s needs a real engine", method))
}

func (e *fakeEngine) AppendAtomic(ctx context.Context, _ node.Atomic, _ [][]byte) ([]node.Placed, error) {
	return nil, e.refuse(ctx, "AppendAtomic")
}

func (e *fakeEngine) StoreValue(ctx context.Context, _ []byte) ([]byte, error) {
	return nil, e.refuse(ctx, "StoreValue")
}

func (e *fakeEngine) Transfer(ctx context.Context, _ protocol.NodeID) error {
	return e.refuse(ctx, "Transfer")
}

func (e *fakeEngine) AddMember(ctx context.Context, _ string) error {
	return e.refuse(ctx, "AddMember")
}

func (e *fakeEngine) AddMemberAs(ctx context.Context, _ string, _ protocol.MemberKind) (node.Member, error) {
	return node.Member{}, e.refuse(ctx, "AddMemberAs")
}

func (e *fakeEngine) PromoteMember(ctx context.Context, _ protocol.NodeID) error {
	return e.refuse(ctx, "PromoteMember")
}

func (e *fakeEngine) RemoveMember(ctx context.Context, _ protocol.NodeID) error {
	return e.refuse(ctx, "RemoveMember")
}

func (e *fakeEngine) ForceRemoveMember(ctx context.Context, _ protocol.NodeID) error {
	return e.refuse(ctx, "ForceRemoveMember")
}

func (e *fakeEngine) ReplaceMember(ctx context.Context, _ protocol.NodeID, _ string) error {
	return e.refuse(ctx, "ReplaceMember")
}
