package node

import (
	"context"

	"paxos/node/internal/frontend"
)

// Proposal is a payload being appended to the list for a caller that
// waits for a result, which a reader of Views computes. It has one owner
// at a time, which answers it once and does not use it afterwards:
//
//   - the event loop, from Server.Begin on, answers those that are
//     not appended, and all of them if Options.Placed is not set;
//   - Options.Placed receives those that have their index
//     in the list, and answers them with Finish or Fail.
type Proposal = frontend.Proposal

// Pending is the caller's side of a Proposal: Wait returns the answer.
type Pending = frontend.Pending

// PlacedAt returns a Proposal that has its index in the list, for tests of Options.Placed.
func PlacedAt(index uint64, payload []byte) (*Proposal, Pending) {
	return frontend.PlacedAt(index, payload)
}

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
	c, pending := frontend.Begin(payload, s.ended)
	s.r.submitCall(c)
	return pending
}

// BeginContext is like Begin, but waits, until ctx ends, while too many payloads are pending, and
// never refuses one with ErrBusy. If there is an error, the payload was not appended. It must be at
// most protocol.MaxPayload bytes long.
func (s *Server) BeginContext(ctx context.Context, payload []byte) (Pending, error) {
	return s.beginContext(ctx, payload, false)
}

// BeginPart is BeginContext for a part of a large command (package internal/large).
func (s *Server) BeginPart(ctx context.Context, part []byte) (Pending, error) {
	return s.beginContext(ctx, part, true)
}

func (s *Server) beginContext(ctx context.Context, payload []byte, part bool) (Pending, error) {
	c, pending, err := s.admission.Begin(ctx, payload)
	if err != nil {
		return Pending{}, err
	}
	c.Parts = part
	if err = s.r.published.refuses(); err == nil {
		err = s.r.mailbox.submit(request{append: c}, c.Size())
	}
	if err != nil {
		c.Refuse(err)
		return Pending{}, err
	}
	return pending, nil
}

// notifyPlaced passes the proposals that have their index in the list to
// Options.Placed, before any View contains them, and returns the other calls.
func (r *runner) notifyPlaced(finished []*frontend.Call) (others []*frontend.Call) {
	if r.Placed == nil {
		frontend.IndexAsResult(finished)
		return finished
	}
	others, r.placed = frontend.TakePlaced(finished, r.placed)
	if len(r.placed) > 0 {
		r.Placed(r.placed)
		clear(r.placed)
		r.placed = r.placed[:0]
	}
	return others
}

// endProposals answers the proposals that are left when the event loop has ended.
func (r *runner) endProposals() {
	if r.mailbox == nil {
		return
	}
	var offered []*frontend.Call
	for _, a := range r.mailbox.close() {
		if a.append != nil {
			offered = append(offered, a.append)
		}
	}
	r.machine.frontend.End(offered)
}
