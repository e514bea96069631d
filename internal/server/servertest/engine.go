package servertest

import (
	"context"
	"fmt"
	"slices"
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

// Engine implements server.Engine. Create it with New.
type Engine struct {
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
	next    protocol.Seq       // last sequence number used in own
	started time.Time
	stale   time.Duration

	unanswered time.Duration
	leader     protocol.NodeID
	reads      int // of chunks
}

// New returns an engine with an empty list.
func New() *Engine {
	e := &Engine{
		Members: []node.Member{{ID: 1, Address: "127.0.0.1:5000", Voter: true}},
		state:   list.New(list.Options{}),
		changed: make(chan struct{}), failed: make(chan struct{}),
		started: time.Now(), leader: 1,
	}
	e.own, _ = e.OpenSession(context.Background(), protocol.Nonce{1})
	return e
}

func (e *Engine) before(ctx context.Context, method string) error {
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
func (e *Engine) apply(v protocol.Value) (effects protocol.Effects) {
	before := e.state.Length()
	e.state.Apply(e.state.Applied()+1, v, &effects)
	if e.state.Length() > before {
		close(e.changed)
		e.changed = make(chan struct{})
	}
	return effects
}

// Append implements server.Engine.
func (e *Engine) Append(ctx context.Context, payloads [][]byte) ([]node.Placed, error) {
	if err := e.before(ctx, "Append"); err != nil {
		return nil, err
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.appendIn(e.own, e.takeSeqs(len(payloads)), payloads, protocol.Batch{})
}

// takeSeqs returns the first of the next n numbers of the engine's own session.
func (e *Engine) takeSeqs(n int) protocol.Seq {
	e.next += protocol.Seq(n)
	return e.next - protocol.Seq(n) + 1
}

// AppendAtomic appends all payloads or none, like node.Server.AppendAtomic.
func (e *Engine) AppendAtomic(ctx context.Context, a node.Atomic, payloads [][]byte) ([]node.Placed, error) {
	if err := e.before(ctx, "AppendAtomic"); err != nil {
		return nil, err
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	if a.Session == 0 {
		a.Session, a.First = e.own, e.takeSeqs(len(payloads))
	}
	batch := protocol.Batch{First: a.First, Count: len(payloads)}
	if a.IfLength != nil {
		batch.Conditional, batch.Length = true, *a.IfLength
	}
	return e.appendIn(a.Session, a.First, payloads, batch)
}

// AppendIn implements server.Engine.
func (e *Engine) AppendIn(ctx context.Context, s protocol.SessionID, first protocol.Seq, payloads [][]byte) ([]node.Placed, error) {
	if err := e.before(ctx, "AppendIn"); err != nil {
		return nil, err
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.appendIn(s, first, payloads, protocol.Batch{})
}

func (e *Engine) appendIn(s protocol.SessionID, first protocol.Seq, payloads [][]byte, batch protocol.Batch) ([]node.Placed, error) {
	last, ok := e.state.Session(s)
	switch {
	case !ok:
		return nil, fmt.Errorf("session %d: %w", s, node.ErrExpired)
	case first > last+1:
		return nil, fmt.Errorf("seq %d after %d: %w", first, last, node.ErrOutOfTurn)
	}
	run := protocol.Run{Session: s, First: first, Count: len(payloads), Batch: batch}
	for _, p := range payloads {
		if len(p) > protocol.MaxPayload {
			return nil, fmt.Errorf("%d bytes: %w", len(p), node.ErrTooLong)
		}
		run.Block = protocol.AppendPayload(run.Block, p)
	}
	e.apply(protocol.Value(nil).AppendRun(run))
	placed := make([]node.Placed, len(payloads))
	for i := range placed {
		seq := first + protocol.Seq(i)
		if length, failed := e.state.Failed(s, seq); failed {
			if !batch.Conditional { // the list has taken the numbers that were still free
				return nil, fmt.Errorf("%w: seq %d was used up by a failed condition", node.ErrUnknown, seq)
			}
			return nil, &node.ConditionError{Length: length}
		}
		index, ok := e.state.Result(s, seq)
		if !ok {
			return nil, fmt.Errorf("seq %d: %w", seq, node.ErrForgotten)
		}
		placed[i].Index = index
		if seq > last { // it had not been applied before
			placed[i].Instance = e.state.Applied()
		}
	}
	return placed, nil
}

// OpenSession implements server.Engine.
func (e *Engine) OpenSession(ctx context.Context, nonce protocol.Nonce) (protocol.SessionID, error) {
	if err := e.before(ctx, "OpenSession"); err != nil {
		return 0, err
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.apply(protocol.Value(nil).AppendOpen(nonce)).Opened[0].Session, nil
}

// LastApplied implements server.Engine.
func (e *Engine) LastApplied(_ context.Context, s protocol.SessionID) (protocol.Seq, error) {
	e.mu.Lock()
	defer e.mu.Unlock()
	last, ok := e.state.Session(s)
	if !ok {
		return 0, fmt.Errorf("session %d: %w", s, node.ErrExpired)
	}
	return last, nil
}

// StoreValue refuses every value. Tests of large values need a real engine.
func (e *Engine) StoreValue(_ context.Context, value []byte) ([]byte, error) {
	return nil, fmt.Errorf("%d bytes: %w", len(value), node.ErrTooLong)
}

// Trim drops the values below an index, like node.Server.Trim.
func (e *Engine) Trim(ctx context.Context, before uint64) (first uint64, err error) {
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
func (e *Engine) SetRetention(ctx context.Context, policy protocol.Retention) error {
	if err := e.before(ctx, "SetRetention"); err != nil {
		return err
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	e.apply(protocol.Value(nil).AppendRetain(&protocol.Retain{Epoch: e.state.Front().Epoch + 1, Policy: &policy}))
	return nil
}

// Barrier implements server.Engine.
func (e *Engine) Barrier(ctx context.Context) error { return e.before(ctx, "Barrier") }

// View implements server.Engine.
func (e *Engine) View() list.View {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.state.View()
}

// Snapshot implements server.Engine.
func (e *Engine) Snapshot(ctx context.Context) ([]byte, list.View, error) {
	if err := e.before(ctx, "Snapshot"); err != nil {
		return nil, list.View{}, err
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.state.AppendHead(nil), e.state.View(), nil
}

// Applied implements server.Engine.
func (e *Engine) Applied() protocol.Instance {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.state.Applied()
}

// Checkpoint moves all full chunks out of memory: they are then read with Chunk.
func (e *Engine) Checkpoint() {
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

// Chunk implements server.Engine.
func (e *Engine) Chunk(n uint64) ([]byte, error) {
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
func (e *Engine) Hold() (release func()) { return func() {} }

// ChunksRead returns the number of calls of Chunk.
func (e *Engine) ChunksRead() int {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.reads
}

// Damage corrupts chunk n, which must have left memory.
func (e *Engine) Damage(n uint64) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.chunks[n][len(e.chunks[n])/2] ^= 1
}

// Changed implements server.Engine.
func (e *Engine) Changed() <-chan struct{} {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.changed
}

// Status implements server.Engine.
func (e *Engine) Status() node.Status {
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

// Figures implements server.Engine.
func (e *Engine) Figures() (node.Figures, bool) {
	return node.Figures{
		Status: e.Status(), Role: protocol.RoleServer, StoreID: 1,
		Unanswered: e.Unanswered(), Proposer: new(proposer.Stats), Acceptor: new(acceptor.Stats), Learner: new(learner.Stats),
	}, true
}

// Unanswered returns the value that SetUnanswered has set.
func (e *Engine) Unanswered() time.Duration {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.unanswered
}

// SetUnanswered sets the time for which Figures reports that the event loop has not answered.
func (e *Engine) SetUnanswered(d time.Duration) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.unanswered = d
}

// Founding returns 0: the founding is unknown.
func (e *Engine) Founding() protocol.FoundingID { return 0 }

// Stale implements server.Engine.
func (e *Engine) Stale() time.Duration {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.stale
}

// SetStale sets the result of Stale, and that field of Status.
func (e *Engine) SetStale(d time.Duration) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.stale = d
}

// SetLeader sets the leader in Status; 0: none is known.
func (e *Engine) SetLeader(id protocol.NodeID) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.leader = id
}

// Transfer implements server.Engine.
func (e *Engine) Transfer(ctx context.Context, to protocol.NodeID) error {
	if err := e.before(ctx, "Transfer"); err != nil {
		return err
	}
	for _, m := range e.Members {
		if to == m.ID || to == 0 && m.ID != e.Status().Leader {
			e.SetLeader(m.ID)
			return nil
		}
	}
	return fmt.Errorf("no member %d to lead", to)
}

// Done implements server.Engine.
func (e *Engine) Done() <-chan struct{} { return e.failed }

// Fail ends the engine.
func (e *Engine) Fail() { close(e.failed) }

// AddMember implements server.Engine: the new member votes at once.
func (e *Engine) AddMember(ctx context.Context, address string) error {
	if err := e.before(ctx, "AddMember"); err != nil {
		return err
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	id := e.Members[len(e.Members)-1].ID + 1
	e.Members = append(slices.Clone(e.Members), node.Member{ID: id, Address: address, Voter: true})
	return nil
}

// AddMemberAs adds a member of any kind. A learner does not vote; the others vote at once.
func (e *Engine) AddMemberAs(ctx context.Context, address string, kind protocol.MemberKind) (node.Member, error) {
	if err := e.AddMember(ctx, address); err != nil {
		return node.Member{}, err
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	added := &e.Members[len(e.Members)-1]
	added.Kind, added.Voter = kind, kind != protocol.KindLearner
	return *added, nil
}

// PromoteMember gives a learner its vote.
func (e *Engine) PromoteMember(ctx context.Context, id protocol.NodeID) error {
	if err := e.before(ctx, "PromoteMember"); err != nil {
		return err
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	e.Members = slices.Clone(e.Members)
	for i := range e.Members {
		if m := &e.Members[i]; m.ID == id {
			m.Kind, m.Voter = "", true
		}
	}
	return nil
}

// RemoveMember implements server.Engine.
func (e *Engine) RemoveMember(ctx context.Context, id protocol.NodeID) error {
	if err := e.before(ctx, "RemoveMember"); err != nil {
		return err
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	e.Members = slices.DeleteFunc(slices.Clone(e.Members), func(m node.Member) bool { return m.ID == id })
	return nil
}

// ForceRemoveMember is RemoveMember, which checks no majority here.
func (e *Engine) ForceRemoveMember(ctx context.Context, id protocol.NodeID) error {
	return e.RemoveMember(ctx, id)
}

// ReplaceMember implements server.Engine.
func (e *Engine) ReplaceMember(ctx context.Context, id protocol.NodeID, address string) error {
	if err := e.AddMember(ctx, address); err != nil {
		return err
	}
	return e.RemoveMember(ctx, id)
}
