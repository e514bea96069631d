package lostvotes

import (
	"paxos/acceptor"
	"paxos/internal/node/checkpoints"
	"paxos/internal/node/cores"
	"paxos/internal/node/frontend"
	"paxos/internal/node/rollback"
	"paxos/protocol"
	"paxos/storage"
	"paxos/wal"
)

// Config has the parts of a process that its Recovery uses.
type Config struct {
	Cores       *cores.Set
	Checkpoints *checkpoints.Schedule
	Frontend    *frontend.Frontend // for the read of step 2; may be nil if the acceptor has its votes
	Progress    *rollback.Own      // nil: the store is not checked
}

// Recovery takes an acceptor through steps 2 and 3. In every other process it is never active.
type Recovery struct {
	cfg Config

	gapped   bool              // the start has found a salvaged log whole, and no leader was heard yet
	regained bool              // the acceptor has its votes again, but step 3 is not done
	read     *frontend.Call    // of step 2; nil: none was begun
	settled  bool              // it was answered
	through  protocol.Instance // its answer
}

// New returns the Recovery of a process that has just started.
func New(c Config) *Recovery { return &Recovery{cfg: c} }

// Active reports whether this process has yet to finish the steps.
func (r *Recovery) Active() bool { return r.LacksVotes() || r.regained }

// LacksVotes reports whether this process's acceptor may have lost votes that matter.
func (r *Recovery) LacksVotes() bool {
	return r.cfg.Cores.Acceptor != nil && r.cfg.Cores.Acceptor.Recovering()
}

// Regain gives the acceptor the contents of a log that has turned out to be whole, and reports whether it has its votes.
func (r *Recovery) Regain(whole *storage.Restored, out *protocol.Output) bool {
	if r.LacksVotes() {
		r.NoteGaps(whole.Gaps)
		r.cfg.Cores.Acceptor.Regain(acceptor.Restored{Votes: whole.Votes, Pins: whole.Pins}, out)
		r.regained = !r.LacksVotes()
	}
	return !r.LacksVotes()
}

// NoteGaps takes the gaps in a log that was replayed.
func (r *Recovery) NoteGaps(gaps []wal.Gap) {
	r.gapped = len(gaps) > 0 && r.cfg.Cores.Acceptor != nil && !r.Active()
	if r.cfg.Progress != nil {
		r.cfg.Progress.SetGaps(gaps)
	}
}

// TakeGap reports, once, that a log with gaps must be replaced. That is due when a leader was heard.
func (r *Recovery) TakeGap() bool {
	if !r.gapped || !r.cfg.Cores.Acceptor.HeardLeader() {
		return false
	}
	r.gapped = false
	return true
}

// NeedsSightings reports whether the peers must keep what they saw of this store before a salvage; see rollback.Own.SetGaps.
func (r *Recovery) NeedsSightings() bool { return r.Active() || r.gapped }

// BeginRead begins the read of step 2 when that is possible. The process must be able to follow the list.
func (r *Recovery) BeginRead() {
	inFlight := r.read != nil && r.read.Err == nil
	if !r.Active() || r.settled || !r.cfg.Cores.Acceptor.HeardLeader() || inFlight {
		return
	}
	r.read = frontend.NewCall(nil) // the first one, or the last one was refused because the front end was busy
	r.cfg.Frontend.AfterBarrier(r.read, func(protocol.Time) {
		r.settled = true
		r.through = r.cfg.Cores.List.Applied() // the barrier has waited until the answer was applied
		r.cfg.Checkpoints.Require()
	})
}

// EndsAt reports whether a checkpoint of instance i ends the recovery.
func (r *Recovery) EndsAt(i protocol.Instance) bool {
	return r.Active() && r.settled && i >= r.through
}

// End must be called when such a checkpoint is durable. It replaces the
// votes that may have been lost, so the acceptor may promise again (rule 14).
func (r *Recovery) End() {
	r.cfg.Cores.Acceptor.Recovered()
	r.regained = false
}
