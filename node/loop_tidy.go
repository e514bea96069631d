package node

import (
	"errors"
	"time"

	"paxos/list"
	"paxos/node/internal/sweep"
	"paxos/protocol"
	"paxos/storage"
)

// tidying paces the work that a bounded list needs besides checkpoints: it drops trimmed
// chunks, gives their space back, and looks for the next trim. The worker does it in short steps.
type tidying struct {
	at      protocol.Time // when the next step is due
	running bool
	last    bool // no checkpoint has begun since the last step
}

// tidyEvery is the pause after a step that has left nothing to do.
const tidyEvery = time.Second

// nextTidy returns when the next step is due, or 0 if there is none or the worker is busy.
func (r *runner) nextTidy() protocol.Time {
	if m := r.machine; !m.bounded() && m.fetchedFloor == 0 || !m.keepsEntries() || r.tidying.running || r.checkpointing || r.worker.waits() {
		return 0
	}
	return max(r.tidying.at, 1)
}

// offerTidy passes a step to the worker if one is due, and reports whether it did.
func (r *runner) offerTidy() bool {
	now, m := r.now(), r.machine
	if at := r.nextTidy(); at == 0 || at > now {
		return false
	}
	if m.List.Front().Floor > r.store.Images().Kept { // only a checkpoint lets the chunks go
		m.required.through = m.List.Applied()
	}
	r.store.LimitLog(logLimit(m.List.Front().Policy))
	r.tidying.running, r.tidying.last = true, true
	r.worker.jobs <- job{tidy: true, sweep: r.sweepStep(true)}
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
func (r *runner) sweepStep(exact bool) *sweep.Step {
	if !r.machine.sweeps() {
		return nil
	}
	return &sweep.Step{Now: r.now(), View: r.machine.List.View(), Source: r.store, Exact: exact}
}

// tidied handles what a job has found.
func (r *runner) tidied(res result) {
	if res.retain != nil {
		r.machine.propose(r.now(), res.retain)
		r.turnNow = true
	}
	if res.tidy {
		r.tidying.at, r.tidying.running = r.now().Add(tidyEvery), false
	}
	if res.more {
		r.tidying.at = 0
	}
}

// tidy does the parts of a job that concern a bounded list.
func (w *worker) tidy(res *result) (err error) {
	if res.sweep != nil {
		res.retain, res.more, err = w.sweeper.Sweep(*res.sweep)
		if err != nil && !storage.IsDamage(err) && !errors.Is(err, list.ErrTrimmed) { // otherwise a later step continues
			return err
		}
	}
	if !res.tidy {
		return nil
	}
	w.releaseIdle()
	more, err := w.store.ReleaseSpace()
	res.more = res.more || more
	return err
}
