package list

import (
	"errors"
	"fmt"
	"iter"
	"slices"

	"paxos/protocol"
)

// Options configures a State.
type Options struct {
	// SessionsOnly counts the entries without keeping them. That
	// is enough to determine the next command of each session.
	SessionsOnly bool
	// KeepValues allows the State to refer to the entries in applied
	// values, which must then never be modified. Otherwise it copies them.
	KeepValues bool
	// Members are the initial members of a new list; they must be the same on all
	// replicas. Zero: the members never change, and the list does not know them.
	Members Members
	// OnAppend, if set, is called for new entries: count payloads from index
	// first on (the list starts at 0), in a block encoded as in protocol.Run.
	// The block is part of the applied value; OnAppend must not modify it.
	OnAppend func(first uint64, count int, block []byte)
	// Extend, if set, extends a CRC-32C by a block of entries from the value of an
	// instance. It lets Head use checksums that the caller has computed already.
	Extend func(sum uint32, i protocol.Instance, block []byte) uint32
}

// State is the list with its sessions.
type State struct {
	options  Options
	applied  protocol.Instance // the last applied instance
	length   uint64            // the number of entries ever appended
	sessions sessions
	entries  entries
	members  Members

	fragments fragments
	front     Front
	ageMarks  []ageMark // of retained values, in ascending order

	hasBatches bool   // a part of an atomic batch was applied at some time
	staged     staged // the parts of an atomic batch that wait for its last one
}

// maxLength is the maximum length of a list, because results store an index
// in 52 bits. At a million entries per second it takes 142 years to reach it.
const maxLength = 1<<52 - 1

// New returns an empty list.
func New(o Options) *State { return newState(o, protocol.MaxSessions) }

// newState allows tests to have fewer sessions.
func newState(o Options, maxSessions int) *State {
	return &State{options: o, sessions: newSessions(maxSessions), members: o.Members}
}

// Applied returns the last applied instance, or 0 if there is none.
func (s *State) Applied() protocol.Instance { return s.applied }

// Length returns the total number of entries, including those that are not in memory.
func (s *State) Length() uint64 { return s.length }

// Members returns the members of the cluster. The slices must not be modified.
func (s *State) Members() Members { return s.members }

// Sessions returns the number of open sessions.
func (s *State) Sessions() int { return len(s.sessions.byID) }

// Session returns the last applied seq of a session. ok is
// false if the session does not exist, or no longer does.
func (s *State) Session(id protocol.SessionID) (last protocol.Seq, ok bool) {
	ses := s.sessions.byID[id]
	if ses == nil {
		return 0, false
	}
	return ses.last, true
}

// Nonce returns the nonce that opened a session. ok is
// false if the session does not exist, or no longer does.
func (s *State) Nonce(id protocol.SessionID) (n protocol.Nonce, ok bool) {
	ses := s.sessions.byID[id]
	if ses == nil {
		return n, false
	}
	return ses.nonce, true
}

// Nonces yields each session with the nonce that opened it, the most recently used first.
func (s *State) Nonces() iter.Seq2[protocol.SessionID, protocol.Nonce] {
	return func(yield func(protocol.SessionID, protocol.Nonce) bool) {
		for e := s.sessions.byUse.Back(); e != nil; e = e.Prev() {
			if ses := e.Value.(*session); !yield(ses.id, ses.nonce) {
				return
			}
		}
	}
}

// Result returns the list index of an applied command. It is known
// for the last protocol.SessionWindow commands of each session, except those that have Failed.
func (s *State) Result(id protocol.SessionID, seq protocol.Seq) (index uint64, ok bool) {
	span, back, ok := s.outcome(id, seq)
	if !ok || span.failed() {
		return 0, false
	}
	return span.end() - 1 - back, true
}

// outcome returns the span with the result of a command, and how many commands follow it there.
func (s *State) outcome(id protocol.SessionID, seq protocol.Seq) (span indexRange, back uint64, ok bool) {
	ses := s.sessions.byID[id]
	if ses == nil || seq == 0 || seq > ses.last {
		return 0, 0, false
	}
	return ses.results.find(uint64(ses.last - seq))
}

// Apply applies the value decided for instance i, which must be Applied()+1, and adds its
// effects to e. The items of v are applied in order. If v is malformed, everything before the
// first malformed item is applied and the rest is skipped, so that all replicas do the same.
// An item of an unknown kind is reported in e.Unknown.
func (s *State) Apply(i protocol.Instance, v protocol.Value, e *protocol.Effects) {
	if i != s.applied+1 {
		panic(fmt.Sprintf("list: instances are applied in order, without gaps: got %d after %d", i, s.applied))
	}
	s.applied = i
	length := len(v)
	for len(v) > 0 {
		item, rest, err := v.Next() // checks a run in full
		if errors.Is(err, protocol.ErrUnknownCommand) {
			// A later release applies this item, so skipping it silently would let the replicas differ.
			e.Unknown = err
		}
		switch {
		case err != nil: // rest is empty
		case item.Retain != nil:
			e.Retained = s.retain(item.Retain) || e.Retained
		case item.Open:
			ses := s.sessions.open(item.Nonce)
			e.Opened = append(e.Opened, protocol.Opened{Nonce: item.Nonce, Session: ses.id})
		case item.Change != nil:
			e.Members = s.members.apply(i, item.Change) || e.Members
		case item.Run.Atomic():
			s.applyPart(item.Run, length-len(rest), e)
		default:
			s.applyRun(&item, length-len(rest), e)
		}
		v = rest
	}
	if s.front != (Front{}) {
		s.enforce()
	}
}

// applyRun implements the apply rule for a run whose block ends at offset
// end of the value. It drops the commands that were applied before, and
// applies the rest only if it starts with exactly the next seq.
func (s *State) applyRun(item *protocol.Item, end int, e *protocol.Effects) {
	r := item.Run
	if s.staged.count > 0 { // no run comes between the parts of a batch, unless their leader has failed
		s.staged = staged{}
	}
	ses := s.sessions.byID[r.Session]
	if ses == nil {
		e.Expired = addExpired(e.Expired, r.Session)
		return
	}
	next := ses.last + 1
	// Clients repeat commands and leaders change, so a run may be decided twice, or
	// without the one before it. Only this rule applies each command once and in order.
	hasNext := r.First <= next && next <= r.Last()
	if !hasNext {
		e.Skipped = addAck(e.Skipped, r.Session, ses.last)
		return
	}
	if r.First < next {
		r = r.Drop(int(next - r.First))
	}
	if s.refersBelowFence(r.Block) {
		s.expire(ses, e)
		return
	}
	if item.HasFragment() {
		s.fragments.add(s.length, r.Block)
	}
	s.append(ses, protocol.Extract{Instance: s.applied, Offset: end - len(r.Block), Count: r.Count, Block: r.Block})
	e.Advanced = addAck(e.Advanced, r.Session, ses.last)
}

// expire ends a session whose next command refers to dropped data. Skipping only that command would block the session for ever.
func (s *State) expire(ses *session, e *protocol.Effects) {
	s.sessions.evict(ses) // and with it the indexes of its earlier commands in this value
	e.Advanced = slices.DeleteFunc(e.Advanced, func(a protocol.Ack) bool { return a.Session == ses.id })
	e.Expired = addExpired(e.Expired, ses.id)
}

// append appends the session's next commands.
func (s *State) append(ses *session, x protocol.Extract) {
	first := s.length
	if uint64(x.Count) > maxLength-first {
		panic(fmt.Sprintf("list: a list is at most %d entries long", uint64(maxLength)))
	}
	s.length += uint64(x.Count)
	ses.last += protocol.Seq(x.Count)
	ses.results.add(s.length, x.Count)
	s.sessions.use(ses)
	if !s.options.SessionsOnly {
		s.entries.append(x, s.options.KeepValues)
	}
	if s.options.OnAppend != nil {
		s.options.OnAppend(first, x.Count, x.Block)
	}
}

// addAck adds an ack, or updates the last one if it is for the same
// session, because the runs of a session are often consecutive.
func addAck(acks []protocol.Ack, id protocol.SessionID, through protocol.Seq) []protocol.Ack {
	if n := len(acks); n > 0 && acks[n-1].Session == id {
		acks[n-1].Through = through
		return acks
	}
	return append(acks, protocol.Ack{Session: id, Through: through})
}

func addExpired(ids []protocol.SessionID, id protocol.SessionID) []protocol.SessionID {
	if n := len(ids); n > 0 && ids[n-1] == id {
		return ids
	}
	return append(ids, id)
}
