package frontend

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"

	"paxos/internal/base/rtt"
	"paxos/protocol"
)

// sessionAppend is a call with commands of a client's own session.
type sessionAppend struct {
	call *Call
	run  protocol.Run

	number   uint64        // in the order in which appends were first sent
	since    protocol.Time // when it was last sent, or its session last advanced
	timeouts int
}

// progress shows which session appends are queued behind others.
type progress struct {
	sent       uint64        // the last number of an append
	advanced   uint64        // the highest number of an append of which a command was applied
	advancedAt protocol.Time // when a command of any append was last applied
}

// late reports whether an append must be sent again as a last resort. It is not late while earlier ones advance.
func (p *progress) late(now protocol.Time, g *sessionAppend) bool {
	since := g.since
	if g.number > p.advanced {
		since = max(since, p.advancedAt)
	}
	return now.Sub(since) >= rtt.Resort(0, g.timeouts)
}

// advance records that the session of an append has advanced to the command through.
func (p *progress) advance(now protocol.Time, g *sessionAppend, through protocol.Seq) {
	g.since = now
	if through >= g.run.First {
		p.advanced = max(p.advanced, g.number)
		p.advancedAt = now
	}
}

// retryAfterBarrier handles a call that is impossible according to this server's list.
// The list may be old, so the call is checked again after a barrier; then the
// reason is certain. If there is no space to wait, the call is refused with
// ErrBusy, which means, as everywhere, that this request was not done.
func (f *Frontend) retryAfterBarrier(c *Call, reason error, again func(now protocol.Time)) {
	switch {
	case c.behindBarrier:
		f.finish(c, reason)
	case f.barrierBytes+c.Size() > MaxBytes:
		f.finish(c, ErrBusy)
	case c.Begin(): // cannot be withdrawn: an earlier request may have been applied
		c.behindBarrier = true
		f.AfterBarrier(c, again)
	}
}

// LastApplied returns the last command of a session in this server's list, or 0.
func (f *Frontend) LastApplied(handle protocol.SessionID) (last protocol.Seq) {
	if id, known := f.sessionOf(handle); known {
		last, _ = f.list.Session(id)
	}
	return last
}

// AppendIn handles a call with commands of a client's session, which is identified by its handle.
func (f *Frontend) AppendIn(now protocol.Time, handle protocol.SessionID, first protocol.Seq, c *Call) {
	id, known := f.sessionOf(handle)
	if !known {
		f.retryAfterBarrier(c, markUnsent(ErrExpired), func(now protocol.Time) { f.AppendIn(now, handle, first, c) })
		return
	}
	if len(c.payloads) == 0 {
		f.finish(c, nil)
		return
	}
	run := protocol.Run{Session: id, First: first, Count: len(c.payloads), Block: c.block, Batch: c.batch}
	for _, p := range c.payloads {
		if err := f.client.Fits(len(p)); err != nil {
			f.finish(c, err)
			return
		}
	}
	if err := run.Check(); err != nil {
		f.finish(c, fmt.Errorf("%w: %w", ErrOutOfTurn, err))
		return
	}
	last, _ := f.list.Session(id)
	switch {
	case run.Last() <= last:
		f.answerAppend(c, run, 0)
	case run.Atomic() && run.First <= last:
		f.finish(c, overtaken(run, last))
	case run.Last() > last+protocol.SessionWindow:
		reason := fmt.Errorf("%w: commands %d to %d, applied are those to %d", ErrOutOfTurn, first, run.Last(), last)
		f.retryAfterBarrier(c, reason, func(now protocol.Time) { f.AppendIn(now, handle, first, c) })
	// ErrForgotten claims that all commands were applied, so it must not be the answer for only some of them.
	case c.AppliedFirst && run.First <= last && last-run.First < protocol.SessionWindow:
		f.answerAppend(c, protocol.Run{Session: id, First: first, Count: int(last - first + 1)}, 0)
	case f.Waiting() >= MaxCalls || f.sessionBytes+len(run.Block) > MaxSessionBytes:
		f.finish(c, ErrBusy)
	case c.Begin():
		c.Submitted = true
		f.progress.sent++
		g := &sessionAppend{call: c, run: run, number: f.progress.sent}
		f.appends[id] = append(f.appends[id], g)
		f.otherCalls++
		f.sessionBytes += len(run.Block)
		f.submit(now, g)
	}
}

// submit sends a session append, in as many messages as necessary.
func (f *Frontend) submit(now protocol.Time, g *sessionAppend) {
	bytes := f.cfg.SubmitBytes
	if g.run.Atomic() {
		bytes -= protocol.BatchOverhead
	}
	for part, rest := g.run.Split(bytes); part.Count > 0; part, rest = rest.Split(bytes) {
		f.Out.Send(protocol.GroupProposers, &protocol.Submit{Run: part})
	}
	g.since = now
	f.arm(now)
}

// repeatAppends sends the session appends again that are late, or all of them.
func (f *Frontend) repeatAppends(now protocol.Time, all bool) {
	for _, id := range slices.Sorted(maps.Keys(f.appends)) {
		for _, g := range f.appends[id] {
			switch {
			case all:
				g.timeouts = 0
				f.submit(now, g)
			case !f.behind && f.progress.late(now, g):
				g.timeouts++
				f.submit(now, g)
			}
		}
		f.arm(now)
	}
}

// answerAppends answers the calls of a session whose commands have all been applied, or never will be.
func (f *Frontend) answerAppends(now protocol.Time, id protocol.SessionID, through protocol.Seq, i protocol.Instance) {
	f.keepAppends(id, func(g *sessionAppend) bool {
		f.progress.advance(now, g, through)
		switch {
		case g.run.Last() <= through:
			f.answerAppend(g.call, g.run, i)
		case g.run.Atomic() && g.run.First <= through:
			f.finish(g.call, overtaken(g.run, through))
		default:
			return true
		}
		return false
	})
}

// answerAppend answers a call with the positions of its commands, which have been applied.
func (f *Frontend) answerAppend(c *Call, run protocol.Run, i protocol.Instance) {
	lost := ErrForgotten
	if run.Batch.Conditional { // its numbers were used, but it may have failed
		lost = ErrUnknown
	}
	c.Placed = make([]Placed, 0, run.Count)
	var forgotten error
	for seq := run.First; seq <= run.Last(); seq++ {
		if length, failed := f.list.Failed(run.Session, seq); failed {
			f.finish(c, f.failedNumber(c, run, seq, length))
			return
		}
		switch index, err := f.placeOf(run.Session, seq, lost); {
		case errors.Is(err, ErrForgotten): // the later commands can still be compared
			forgotten = cmp.Or(forgotten, err)
			c.Forgotten++
		case err != nil:
			f.finish(c, err)
			return
		default:
			c.Placed = append(c.Placed, Placed{Index: index, Instance: i})
		}
	}
	f.finish(c, forgotten)
}

// keepAppends removes the calls of a session for which keep returns false.
func (f *Frontend) keepAppends(id protocol.SessionID, keep func(*sessionAppend) bool) {
	all := f.appends[id]
	kept := slices.DeleteFunc(all, func(g *sessionAppend) bool {
		if keep(g) {
			return false
		}
		f.sessionBytes -= len(g.run.Block)
		return true
	})
	f.otherCalls -= len(all) - len(kept)
	if len(kept) == 0 {
		delete(f.appends, id)
	} else {
		f.appends[id] = kept
	}
}
