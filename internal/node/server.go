package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"golang.org/x/sync/semaphore"

	"paxos/internal/core/health"
	"paxos/internal/node/frontend"
	"paxos/internal/node/meter"
	"paxos/internal/sys/logger"
	"paxos/list"
	"paxos/protocol"
)

// Server is the engine of a running list server: proposer, acceptor
// and learner in one process. It is safe for concurrent use.
type Server struct {
	engine
	cancel context.CancelFunc
	ended  chan struct{} // closed when the loop has ended
	err    error         // why it ended; read only after ended is closed

	logOwner logger.Owner

	proposals *frontend.Proposals // apart, so that a Pending does not keep the server in memory
	admission *frontend.Admission // for calls with payloads, except Begin
	pipelined *frontend.Admission // for those in a session, which may wait for a gap
	unawaited *frontend.Admission // for TryPart
	chunks    list.ChunkSource    // for checkRepeated; it limits the chunks that are decoded at a time

	evicting *semaphore.Weighted // guards evicted
	evicted  bool                // the list has no session of an earlier run; see Settle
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
		o.Probe = new(meter.Probe)
	}
	var logOwner logger.Owner
	o.Log, logOwner = logger.Queued(o.Log)
	e, err := open(o)
	if err != nil {
		logOwner.Close()
		return nil, err
	}
	ctx, cancel := context.WithCancel(context.Background())
	s := &Server{engine: e, logOwner: logOwner, cancel: cancel, ended: make(chan struct{}), evicting: semaphore.NewWeighted(1)}
	s.admission, s.pipelined = frontend.NewAdmission(s.ended), frontend.NewAdmission(s.ended)
	s.proposals = new(frontend.Proposals)
	s.unawaited = frontend.NewAdmission(s.ended)
	s.chunks = list.NewChunkCache(e.Chunk, 0).WithSections(e)
	e.loop.announce()
	e.loop.start()
	go func() {
		defer close(s.ended)
		s.err = e.loop.stop(e.loop.run(ctx))
		e.calls.endProposals()
	}()
	return s, nil
}

// Stop shuts the server down cleanly: a leader hands over, gathered records are made durable,
// and a checkpoint is written. It returns the error that ended the server, or nil if Stop did.
func (s *Server) Stop() error {
	s.cancel()
	<-s.ended
	s.logOwner.Close()
	return s.err
}

// Failed returns a channel that is closed when the server has
// ended, because of Stop or of an error, which Stop returns.
func (s *Server) Failed() <-chan struct{} { return s.ended }

// Append appends payloads in order. Other commands may be placed between them.
// The errors are those of this package, or that of ctx if the call had no effect.
func (s *Server) Append(ctx context.Context, payloads [][]byte) ([]Placed, error) {
	return s.placed(ctx, 0, 0, payloads, func() *frontend.Call { return s.calls.submitAppend(payloads) })
}

// AppendParts is Append for parts of large commands (package internal/core/large). Unlike
// Append, it makes no copy, so the parts must not be modified after an error.
func (s *Server) AppendParts(ctx context.Context, parts [][]byte) ([]Placed, error) {
	return s.placed(ctx, 0, 0, parts, func() *frontend.Call { return s.calls.submitParts(parts) })
}

// AppendIn appends payloads as the commands first, first+1, ... of a session that
// OpenSession opened. Retrying is always safe: for commands that are already
// applied, it returns their positions. A gap between first and the session's
// commands that are applied or in flight must be filled before ctx ends.
// It returns ErrConflict if a number was used for another payload that the list still has, or by a failed condition.
func (s *Server) AppendIn(ctx context.Context, session protocol.SessionID, first protocol.Seq, payloads [][]byte) ([]Placed, error) {
	return s.appendIn(ctx, session, first, payloads)
}

// AppendAtomic appends up to protocol.SessionWindow payloads at consecutive indexes, or none of them. A retry in
// a session gets the original answer. It returns ErrUnsupported unless all members run a release with atomic appends.
func (s *Server) AppendAtomic(ctx context.Context, a Atomic, payloads [][]byte) ([]Placed, error) {
	return s.placed(ctx, a.Session, a.First, payloads, func() *frontend.Call { return s.calls.submitAtomic(a, payloads) })
}

// LastApplied returns the number of a session's last command that this server has applied,
// or 0. It returns the errors that AppendIn would, such as ErrExpired.
func (s *Server) LastApplied(ctx context.Context, session protocol.SessionID) (protocol.Seq, error) {
	if _, err := s.AppendIn(ctx, session, 1, nil); err != nil {
		return 0, err
	}
	return s.lastApplied(ctx, session)
}

func (s *Server) lastApplied(ctx context.Context, session protocol.SessionID) (protocol.Seq, error) {
	return ask(ctx, s, func(protocol.Time) protocol.Seq { return s.loop.machine.Frontend.LastApplied(session) })
}

// OpenSession opens a session, or finds the live one that was opened with the same nonce.
// It returns the session's handle, which only processes that know the nonce can obtain.
func (s *Server) OpenSession(ctx context.Context, nonce protocol.Nonce) (protocol.SessionID, error) {
	c, err := s.call(ctx, func() *frontend.Call { return s.calls.submitOpen(nonce) })
	if err != nil {
		return 0, err
	}
	return c.Session, nil
}

// Barrier returns when this server's list contains everything that any server
// acknowledged before the call (rule 12). It writes nothing to the log.
func (s *Server) Barrier(ctx context.Context) error {
	_, err := s.call(ctx, func() *frontend.Call { return s.calls.submitRead() })
	return err
}

// admit waits while the server has its limit of commands in flight. session is 0 for commands without one.
//
// Commands behind a gap in their session have a budget of their own, and never wait for it.
// Otherwise they could hold all space while the commands that fill the gap wait for it.
func (s *Server) admit(ctx context.Context, session protocol.SessionID, first protocol.Seq, payloads [][]byte) (leave func(), err error) {
	if session != 0 {
		if leave, ok := s.pipelined.TryEnter(payloads); ok {
			return leave, nil
		}
		last, err := s.lastApplied(ctx, session)
		if err != nil {
			return nil, err
		}
		if first > last+1 {
			return nil, ErrBusy
		}
	}
	return s.admission.Enter(ctx, payloads)
}

// placed is call for commands. It returns their positions.
func (s *Server) placed(ctx context.Context, session protocol.SessionID, first protocol.Seq, payloads [][]byte, submit func() *frontend.Call) ([]Placed, error) {
	leave, err := s.admit(ctx, session, first, payloads)
	if err != nil {
		return nil, err
	}
	defer leave()
	c, err := s.call(ctx, submit)
	if session != 0 && c != nil {
		err = cmp.Or(checkAnswer(s.View, s.chunks, c, first, payloads), err)
	}
	if err != nil {
		return nil, err
	}
	return c.Placed, nil
}

// call submits a call to the front end and waits for the answer. Nothing is submitted for a
// context that has ended. The call may be read only if the error is nil, or its Done is closed.
func (s *Server) call(ctx context.Context, submit func() *frontend.Call) (*frontend.Call, error) {
	if ctx.Err() != nil {
		return nil, frontend.Ended(ctx)
	}
	c := submit()
	select {
	case <-s.calls.removed.Done(): // no member will answer
		return c, c.Withdraw(ErrRemoved)
	case <-c.Done:
	case <-ctx.Done():
	case <-s.ended:
	}
	return c, c.Wait(ctx, s.ended)
}

// View returns the list as last applied by this server.
func (s *Server) View() list.View { return s.calls.published.view.Load().View }

// Snapshot returns the current head of the list, and the View of the same moment.
// Together with the chunks that are no longer in memory, they are the complete
// state. After a Barrier, they contain everything that was acknowledged before
// it. Encoding the head blocks the event loop for a few milliseconds at most.
func (s *Server) Snapshot(ctx context.Context) (head []byte, view list.View, err error) {
	if s.loop.o.Witness {
		return nil, view, ErrWitness
	}
	type snapshot struct {
		head []byte
		view list.View
	}
	taken, err := ask(ctx, s, func(protocol.Time) snapshot {
		return snapshot{s.loop.machine.List.AppendHead(nil), s.loop.machine.List.View()}
	})
	return taken.head, taken.view, err
}

// ask returns what read returns in the event loop. The error is that of ctx, ErrStopped
// after the server's end, or ErrBusy if too many requests wait for the loop.
func ask[T any](ctx context.Context, s *Server, read func(now protocol.Time) T) (answer T, err error) {
	answers := make(chan T, 1) // buffered: the caller may stop waiting
	if err := s.calls.mailbox.ask(func(now protocol.Time) { answers <- read(now) }); err != nil {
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
func (s *Server) Applied() protocol.Instance { return s.calls.published.view.Load().applied }

// Changed returns a channel that is closed when the list changes.
func (s *Server) Changed() <-chan struct{} { return s.calls.published.changed() }

// Stale returns Status().Stale, but costs less.
func (s *Server) Stale() time.Duration {
	if at := protocol.Time(s.calls.published.step.Load()); at != 0 {
		return s.loop.now().Sub(at)
	}
	return -1
}

// Removed returns Status().Removed, but costs less.
func (s *Server) Removed() bool { return s.calls.published.gone.Load() }

// Status returns the status of the server, or the zero Status after its end. If the event
// loop does not answer for 10 s, it returns an earlier one with the Condition "stuck" or "busy".
func (s *Server) Status() Status {
	ctx, cancel := context.WithTimeout(context.Background(), health.StuckAfter)
	defer cancel()
	if st, err := s.StatusContext(ctx); err == nil || errors.Is(err, ErrStopped) {
		return st
	}
	f, _ := s.Figures()
	return f.Status
}

// StatusContext is Status with a limit, because the event loop may wait for the disk. The error is that
// of ctx, ErrStopped after the server's end, or ErrBusy if too many requests wait for the loop.
func (s *Server) StatusContext(ctx context.Context) (Status, error) {
	return ask(ctx, s, s.server.status)
}

// Figures returns the metrics of the server; see Probe.
func (s *Server) Figures() (Figures, bool) {
	f, known := s.loop.o.Probe.Figures()
	if f.Unanswered > 0 { // the last answer may lack what was acknowledged since
		view := s.calls.published.view.Load()
		f.Length = view.values
		f.Front = view.front
		f.Applied = view.applied
		f.Decided = max(f.Decided, view.applied)
		setMembers(&f.Status, &view.members)
	}
	return f, known
}

// Fail stops the server as a failed disk does. Stop returns the reason.
func (s *Server) Fail(reason error) { s.loop.failure.fail(reason) }

// members returns the members in the list as last applied by this process.
func (s *Server) members() list.Members { return s.calls.published.view.Load().members }

// Propose calls Begin, and then Wait.
func (s *Server) Propose(ctx context.Context, payload []byte) (result any, err error) {
	if ctx.Err() != nil {
		return nil, frontend.Ended(ctx)
	}
	return s.Begin(payload).Wait(ctx)
}

// Begin starts appending a copy of payload. Wait returns the result from Options.Placed
// or, if that is not set, the payload's index as a uint64. Its errors are those of
// Append and of Proposal.Fail. Payloads are appended in the order of the calls.
func (s *Server) Begin(payload []byte) Pending {
	c, pending := s.proposals.Begin(payload, s.ended)
	s.calls.submitCall(c) // a refusal answers the call, so Wait reports it
	return pending
}

// TryPart is Begin for a part (package internal/core/large) whose result is not needed. It returns an error if it refuses the part at once.
// These parts have a limit of their own, so that an overload by other payloads does not drop them.
func (s *Server) TryPart(part []byte) error {
	c, _ := s.proposals.Begin(part, s.ended)
	c.Parts = true
	s.unawaited.TryAdmit(c)
	return s.trySubmit(c)
}

// BeginContext is like Begin, but waits, until ctx ends, while too many payloads are pending, and
// never refuses one with ErrBusy. If there is an error, the payload was not appended. It must be at
// most protocol.MaxPayload bytes long.
func (s *Server) BeginContext(ctx context.Context, payload []byte) (Pending, error) {
	return s.beginContext(ctx, payload, false)
}

// BeginPart is BeginContext for a part of a large command (package internal/core/large).
func (s *Server) BeginPart(ctx context.Context, part []byte) (Pending, error) {
	return s.beginContext(ctx, part, true)
}

func (s *Server) beginContext(ctx context.Context, payload []byte, part bool) (Pending, error) {
	c, pending, err := s.admission.Begin(ctx, payload)
	if err != nil {
		return Pending{}, err
	}
	c.Parts = part
	if err := s.trySubmit(c); err != nil {
		return Pending{}, err
	}
	return pending, nil
}

// trySubmit passes an append to the event loop, or refuses it and returns the reason.
func (s *Server) trySubmit(c *frontend.Call) error {
	err := s.calls.published.refuses()
	if err == nil {
		err = s.calls.mailbox.submit(request{append: c}, c.Size())
	}
	if err != nil {
		c.Refuse(err)
	}
	return err
}
