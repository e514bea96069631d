package node

import (
	"errors"
	"time"

	"paxos/internal/node/sweep"
	"paxos/list"
	"paxos/protocol"
	"paxos/storage"
)

// tidying paces the work that a bounded list needs besides checkpoints: it drops trimmed
// chunks, gives their space back, and looks for the next trim. The worker does it in short steps.
type tidying struct {
	at      protocol.Time // when the next step is due
	running bool
	last    bool // no checkpoint has begun since the last step

	seen tidyInput // by the last step
	done bool      // that step has left nothing to do
}

// tidyInput is what the result of a step depends on, apart from the time.
type tidyInput struct {
	applied protocol.Instance
	kept    uint64 // the first chunk in the store
	sweeps  bool
}

func (b *background) tidyInput() tidyInput {
	return tidyInput{applied: b.machine.List.Applied(), kept: b.store.DB.Images().Kept, sweeps: b.machine.Sweeps()}
}

// untidy reports whether a bounded list has work left even if nothing is appended. That needs a clock that runs.
func (b *background) untidy() bool {
	if !b.machine.Tidies() {
		return false
	}
	view, now := b.machine.List.View(), b.tidyInput()
	front := view.Front()
	expires := front.Policy.MaxAgeSeconds > 0 && front.First < view.Values()
	awaitsFence := max(front.Fence, front.Floor) < view.ChunkOfValue(front.First) // fragments may have been abandoned
	return !b.tidying.done || b.tidying.seen != now || front.Floor > now.kept || now.sweeps && (expires || awaitsFence)
}

// tidyEvery is the pause after a step that has left nothing to do.
const tidyEvery = time.Second

// nextTidy returns when the next step is due, or 0 if there is none or the worker is busy.
func (b *background) nextTidy() protocol.Time {
	if !b.machine.Tidies() || b.tidying.running || b.checkpointing || b.worker.waits() {
		return 0
	}
	return max(b.tidying.at, 1)
}

// offerTidy passes a step to the worker if one is due, and reports whether it did.
func (b *background) offerTidy() bool {
	now, m := b.now(), b.machine
	if at := b.nextTidy(); at == 0 || at > now {
		return false
	}
	if m.List.Front().Floor > b.store.DB.Images().Kept { // only a checkpoint lets the chunks go
		m.RequestCheckpoint()
	}
	b.store.DB.LimitLog(logLimit(m.List.Front().Policy))
	b.tidying.running, b.tidying.last = true, true
	if input := b.tidyInput(); input != b.tidying.seen {
		b.tidying.seen = input
		b.tidying.done = false
	}
	b.worker.jobs <- job{tidy: true, sweep: b.sweepStep(true)}
	return true
}

// logLimit returns the size of a log in which values stay until a policy trims them, or 0 for the usual size.
// Short batches take much more space in the log than their values, which therefore move to the database.
func logLimit(p protocol.Retention) int64 {
	const headroom = 64 << 20 // for the values between two trims
	if p.MaxBytes == 0 || p.MaxBytes > 1<<40 {
		return 0
	}
	return int64(p.MaxBytes+p.MaxBytes/8) + headroom
}

// sweepStep returns the Sweeper's next step, or nil if this process leaves that to others.
func (b *background) sweepStep(exact bool) *sweep.Step {
	if !b.machine.Sweeps() {
		return nil
	}
	return &sweep.Step{Now: b.now(), View: b.machine.List.View(), Source: b.store, Exact: exact}
}

// tidied handles what a job has found.
func (b *background) tidied(res result) {
	if res.retain != nil {
		b.machine.ProposeRetain(b.now(), res.retain)
		b.turnNow = true
	}
	if res.tidy {
		b.tidying.at, b.tidying.running = b.now().Add(tidyEvery), false
		b.tidying.done = res.retain == nil && !res.tidyMore && !res.tidyHeld
	}
	if res.tidyMore {
		b.tidying.at = 0
	}
}

// tidy does the parts of a job that concern a bounded list.
func (w *worker) tidy(res *result) (err error) {
	if res.sweep != nil {
		res.retain, res.tidyMore, err = w.sweeper.Sweep(*res.sweep)
		if err != nil && !storage.IsDamage(err) && !errors.Is(err, list.ErrTrimmed) { // otherwise a later step continues
			return err
		}
	}
	if !res.tidy {
		return nil
	}
	w.releaseIdle()
	res.tidyHeld = w.store.DB.HoldsDropped() // before the step, because a hold may end at any time
	more, err := w.store.DB.ReleaseSpace()
	res.tidyMore = res.tidyMore || more
	return err
}

// makeRoom gives back the unused space of a nearly full disk before a checkpoint. A long head needs consecutive
// pages, and rarely fits those of an earlier head. So each checkpoint would take more of the space for a trim.
// As below the reserve, a slow reader then loses its hold on trimmed chunks.
func (w *worker) makeRoom() (err error) {
	for more := true; more && err == nil && w.optional() < 0; {
		if err = w.store.DB.FreeSpares(); err == nil {
			more, err = w.store.DB.ReleaseSpace()
		}
	}
	return err
}
