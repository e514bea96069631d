package node

import (
	"cmp"
	"context"
	"fmt"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"paxos/list"
	"paxos/node/internal/frontend"
	"paxos/protocol"
)

// Server is the engine of a running list server: proposer, acceptor
// and learner in one process. It is safe for concurrent use.
type Server struct {
	engine
	cancel context.CancelFunc
	ended  chan struct{} // closed when the loop has ended
	err    error         // why it ended; read only after ended is closed

	admission *frontend.Admission // for BeginContext
}

// StartServer starts the engine of a list server. Options.Self must have RoleServer.
// The errors are the same as at the start of Run. The caller must call Stop.
func StartServer(o Options) (*Server, error) {
	if o.Self.Role != protocol.RoleServer {
		return nil, fmt.Errorf("a list server cannot be a %s", o.Self.Role)
	}
	return launch(o)
}

func launch(o Options) (*Server, error) {
	if o.Probe == nil {
		o.Probe = new(Probe)
	}
	r, err := open(o)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithCancel(context.Background())
	s := &Server{engine: engine{r}, cancel: cancel, ended: make(chan struct{})}
	s.admission = frontend.NewAdmission(s.ended)
	r.announceStart()
	r.start()
	go func() {
		defer close(s.ended)
		s.err = r.stop(r.loop(ctx))
		r.endProposals()
	}()
	return s, nil
}

// Stop shuts the server down cleanly: a leader hands over, gathered records are made durable,
// and a checkpoint is written. It returns the error that ended the server, or nil if Stop did.
func (s *Server) Stop() error {
	s.cancel()
	<-s.ended
	return s.err
}

// Failed returns a channel that is closed when the server has
// ended, because of Stop or of an error, which Stop returns.
func (s *Server) Failed() <-chan struct{} { return s.ended }

// Append appends payloads in order. Other commands may be placed between them.
// The errors are those of this package, or that of ctx if the call had no effect.
func (s *Server) Append(ctx context.Context, payloads [][]byte) ([]Placed, error) {
	return s.placed(ctx, func() *frontend.Call { return s.r.submitAppend(payloads) })
}

// AppendParts is Append for parts of large commands (package internal/large).
func (s *Server) AppendParts(ctx context.Context, parts [][]byte) ([]Placed, error) {
	return s.placed(ctx, func() *frontend.Call { return s.r.submitParts(parts) })
}

// AppendIn appends payloads as the commands first, first+1, ... of a session that
// OpenSession opened. Retrying is always safe: for commands that are already
// applied, it returns their positions. A gap between first and the session's
// commands that are applied or in flight must be filled before ctx ends.
func (s *Server) AppendIn(ctx context.Context, session protocol.SessionID, first protocol.Seq, payloads [][]byte) ([]Placed, error) {
	return s.placed(ctx, func() *frontend.Call { return s.r.submitAppendIn(session, first, payloads) })
}

// LastApplied returns the number of a session's last command that this server has applied,
// or 0. It returns the errors that AppendIn would, such as ErrExpired.
func (s *Server) LastApplied(ctx context.Context, session protocol.SessionID) (protocol.Seq, error) {
	if _, err := s.AppendIn(ctx, session, 1, nil); err != nil {
		return 0, err
	}
	return ask(ctx, s, func(protocol.Time) protocol.Seq { return s.r.machine.frontend.LastApplied(session) })
}

// OpenSession opens a session, or finds the live one that was opened with the same nonce.
// It returns the session's handle, which only processes that know the nonce can obtain.
func (s *Server) OpenSession(ctx context.Context, nonce protocol.Nonce) (protocol.SessionID, error) {
	c, err := s.call(ctx, func() *frontend.Call { return s.r.submitOpen(nonce) })
	if err != nil {
		return 0, err
	}
	return c.Session, nil
}

// Barrier returns when this server's list contains everything that any server
// acknowledged before the call (rule 12). It writes nothing to the log.
func (s *Server) Barrier(ctx context.Context) error {
	_, err := s.call(ctx, func() *frontend.Call { return s.r.submitRead() })
	return err
}

// placed is call for commands. It returns their positions.
func (s *Server) placed(ctx context.Context, submit func() *frontend.Call) ([]Placed, error) {
	c, err := s.call(ctx, submit)
	if err != nil {
		return nil, err
	}
	return c.Placed, nil
}

// call submits a call to the front end and waits for the answer. Nothing is submitted for a
// context that has ended. The call may be read only if there is no error.
func (s *Server) call(ctx context.Context, submit func() *frontend.Call) (*frontend.Call, error) {
	if ctx.Err() != nil {
		return nil, frontend.Ended(ctx)
	}
	c := submit()
	return c, c.Wait(ctx, s.ended)
}

// View returns the list as last applied by this server.
func (s *Server) View() list.View { return s.r.published.view.Load().View }

// Snapshot returns the current head of the list, and the View of the same moment.
// Together with the chunks that are no longer in memory, they are the complete
// state. After a Barrier, they contain everything that was acknowledged before
// it. Encoding the head blocks the event loop for a few milliseconds at most.
func (s *Server) Snapshot(ctx context.Context) (head []byte, view list.View, err error) {
	if s.r.Witness {
		return nil, view, ErrWitness
	}
	type snapshot struct {
		head []byte
		view list.View
	}
	taken, err := ask(ctx, s, func(protocol.Time) snapshot {
		return snapshot{s.r.machine.List.AppendHead(nil), s.r.machine.List.View()}
	})
	return taken.head, taken.view, err
}

// ask returns what read returns in the event loop. The error is that of ctx, ErrStopped
// after the server's end, or ErrBusy if too many requests wait for the loop.
func ask[T any](ctx context.Context, s *Server, read func(now protocol.Time) T) (answer T, err error) {
	answers := make(chan T, 1) // buffered: the caller may stop waiting
	if err := s.r.mailbox.ask(func(now protocol.Time) { answers <- read(now) }); err != nil {
		return answer, err
	}
	select {
	case answer = <-answers:
		return answer, nil
	case <-s.ended:
		return answer, ErrStopped
	case <-ctx.Done():
		return answer, context.Cause(ctx)
	}
}

// Applied returns the instance that View reflects, or a later one.
func (s *Server) Applied() protocol.Instance { return s.r.published.view.Load().applied }

// Changed returns a channel that is closed when the list changes.
func (s *Server) Changed() <-chan struct{} { return s.r.published.changed() }

// Stale returns Status().Stale, but costs less.
func (s *Server) Stale() time.Duration {
	if at := protocol.Time(s.r.published.step.Load()); at != 0 {
		return s.r.now().Sub(at)
	}
	return -1
}

// Removed returns Status().Removed, but costs less.
func (s *Server) Removed() bool { return s.r.published.gone.Load() }

// Status returns the status of the server, or the zero Status after its end.
func (s *Server) Status() Status {
	st, _ := s.StatusContext(context.Background())
	return st
}

// StatusContext is Status with a limit, because the event loop may wait for the disk. The error is that
// of ctx, ErrStopped after the server's end, or ErrBusy if too many requests wait for the loop.
func (s *Server) StatusContext(ctx context.Context) (Status, error) {
	return ask(ctx, s, s.r.report)
}

// Figures returns the metrics of the server; see Probe.
func (s *Server) Figures() (Figures, bool) { return s.r.Probe.Figures() }

// Transfer transfers the leadership to a server, or to any but the current
// leader if to is 0. It returns when this server knows the new leader.
func (s *Server) Transfer(ctx context.Context, to protocol.NodeID) error {
	var from protocol.NodeID
	for asked := (time.Time{}); ; {
		st, err := s.StatusContext(ctx)
		if err != nil {
			return fmt.Errorf("transfer the leadership: %w", err)
		}
		if to != 0 && !slices.ContainsFunc(st.Members, func(m Member) bool { return m.ID == to && m.mayLead() }) {
			return fmt.Errorf("%w: server %d does not vote, or is a witness", ErrConflict, to)
		}
		if to == 0 && st.Leads && !slices.ContainsFunc(st.Members, func(m Member) bool { return m.ID != st.Leader && m.mayLead() }) {
			return fmt.Errorf("%w: no other member can lead", ErrConflict)
		}
		switch {
		case to != 0 && st.Leader == to, to == 0 && from != 0 && st.Leader != 0 && st.Leader != from:
			return nil
		case st.Leader != 0 && time.Since(asked) > transferRepeat:
			from, asked = cmp.Or(from, st.Leader), time.Now()
			s.r.transferLeadership(to)
		}
		select {
		case <-time.After(transferPoll):
		case <-ctx.Done():
			return fmt.Errorf("transfer the leadership: %w", context.Cause(ctx))
		case <-s.ended:
			return ErrStopped
		}
	}
}

const (
	transferPoll = 5 * time.Millisecond
	// The request may be lost, or another server may become leader first.
	transferRepeat = time.Second
)

// published is the part of the machine's state that other goroutines may read without the loop.
type published struct {
	view    atomic.Pointer[publishedView]
	full    atomic.Bool
	gone    atomic.Bool  // removed from the cluster
	witness bool         // this server has no list; never changes
	step    atomic.Int64 // Machine.caughtUpAt

	mu   sync.Mutex
	next chan struct{} // closed at the next change; nil: no goroutine waits
}

type publishedView struct {
	list.View
	applied protocol.Instance
	members list.Members
}

// refuses returns why commands are refused now, or nil if they are not.
func (s *published) refuses() error {
	switch {
	case s.witness:
		return ErrWitness
	case s.gone.Load():
		return ErrRemoved
	case s.full.Load():
		return ErrFull
	}
	return nil
}

// publish publishes the current list, if it has changed.
func (s *published) publish(m *Machine) {
	s.full.Store(m.full)
	s.step.Store(int64(m.caughtUpAt))
	if m.newMembers || s.view.Load() == nil {
		s.gone.Store(m.removed())
	}
	last := s.view.Load()
	if last != nil && last.applied == m.List.Applied() {
		return
	}
	s.view.Store(&publishedView{m.List.View(), m.List.Applied(), m.List.Members()})
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.next != nil {
		close(s.next)
		s.next = nil
	}
}

func (s *published) changed() <-chan struct{} {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.next == nil {
		s.next = make(chan struct{})
	}
	return s.next
}

// answerCalls answers the finished calls at the front end, after publishing the list
// that contains their results. Options.Placed receives its proposals before that.
func (r *runner) answerCalls() {
	if r.machine.frontend == nil {
		return
	}
	finished := r.machine.frontend.TakeFinished()
	others := r.notifyPlaced(finished)
	r.published.publish(r.machine)
	for _, c := range others {
		c.Answer()
	}
	if len(finished) > 0 && !r.environment.inline {
		// The loop is about to wait in a system call, which would keep the goroutines
		// that were woken off this processor for a while. Let them run first.
		runtime.Gosched()
	}
}

// report returns the Status of a process of any role. Only the event loop may call it.
func (r *runner) report(now protocol.Time) Status {
	m := r.machine
	st := Status{
		Cluster: r.Cluster, Leader: r.meter.leader.Proposer,
		Decided: max(m.leaderDecided, m.Learner.Watermark(), m.List.Applied()), Applied: m.List.Applied(),
		Length: m.List.Values(), Sessions: m.List.Sessions(),
		FreeBytes: r.space.available, Full: m.full, OnlyCopy: m.onlyCopy(now), Stale: -1, Uptime: now.Sub(0),
		Store: r.store.Stats(), Network: r.Transport.Stats(), Drops: r.in.Drops(),
	}
	if m.Proposer != nil {
		st.Leads, st.Leader, st.Followers = m.Proposer.Leading(), m.Proposer.Leader(), m.Proposer.Followers()
	}
	if m.Acceptor != nil {
		st.Ballot, st.Trim = m.Acceptor.Promised(), m.Acceptor.TrimPoint()
	}
	if m.frontend != nil {
		st.Waiting = m.frontend.Waiting()
	}
	st.Self.ID = r.Self.ID
	if m.caughtUpAt != 0 {
		st.Stale = now.Sub(m.caughtUpAt)
	}
	members := m.List.Members()
	st.Members, st.Epoch, st.Changing, st.Removed = toMembers(&members), members.Epoch, members.Changing(), m.removed()
	for _, first := range members.First {
		st.First = append(st.First, Member{ID: first.ID, Address: first.Address, Voter: true})
	}
	for _, member := range st.Members {
		if member.ID == r.Self.ID {
			st.Self = member
		}
	}
	return st
}
