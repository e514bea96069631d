package frontend

import (
	"errors"
	"fmt"

	"paxos/internal/core/control"
	"paxos/internal/node/features"
	"paxos/internal/node/membership"
	"paxos/protocol"
)

// ConditionError is returned if the list did not have the length on which a batch depended. None of its commands was appended.
type ConditionError struct {
	Length uint64 // the number of values that the list had
}

func (e *ConditionError) Error() string {
	return fmt.Sprintf("condition failed: the length of the list was %d", e.Length)
}

// usedUpError is the ErrConflict of a command whose number belongs to another batch, whose condition has failed.
type usedUpError struct{ seq protocol.Seq }

func (e usedUpError) Error() string {
	return fmt.Sprintf("seq %d of the session was used up by another request, whose condition failed; continue after the numbers of that request", e.seq)
}

func (usedUpError) Is(target error) bool { return target == membership.ErrConflict }

var errNoBatches = errors.New("atomic appends are only for list servers, not for a state machine")

// AppendAtomic handles a call whose payloads are one batch, with the condition in batch.
// If handle is not 0, they are commands of that session, from batch.First on.
func (f *Frontend) AppendAtomic(now protocol.Time, handle protocol.SessionID, batch protocol.Batch, c *Call) {
	batch.Count = len(c.payloads)
	if err := f.checkBatch(c); err != nil || batch.Count == 0 {
		f.finish(c, err)
		return
	}
	c.batch = batch
	begin := func(now protocol.Time) {
		if handle == 0 {
			f.Append(c)
		} else {
			f.AppendIn(now, handle, batch.First, c)
		}
	}
	switch {
	case features.Enabled(f.list, control.FeatureBatches):
		begin(now)
	case f.barrierBytes+c.Size() > MaxBytes:
		f.finish(c, ErrBusy)
	case handle == 0 || c.Begin(): // in a session, an earlier request may have been applied
		f.AfterBarrier(c, func(now protocol.Time) { // the members must be the current ones
			f.awaitFeature(now, control.FeatureBatches, &retain{call: c, then: begin})
		})
	}
}

// checkBatch returns why a call can never be a batch, or nil.
func (f *Frontend) checkBatch(c *Call) error {
	if f.cfg.Features == nil || f.cfg.Features.Own().Machine {
		return errNoBatches
	}
	if len(c.payloads) > protocol.SessionWindow || c.Size() > f.cfg.WindowBytes {
		return fmt.Errorf("%w: a batch has at most %d commands and %d bytes", ErrTooLong, protocol.SessionWindow, f.cfg.WindowBytes)
	}
	for _, p := range c.payloads {
		if protocol.PayloadSize(len(p)) > f.cfg.SubmitBytes-protocol.BatchOverhead {
			return fmt.Errorf("%w: %d bytes do not fit a part of a batch", ErrTooLong, len(p))
		}
	}
	return nil
}

// offerBatch is offer for a batch: the client core takes all of its payloads, or none.
func (f *Frontend) offerBatch(c *Call) bool {
	if !f.client.OfferBatch(c.batch, c.block) {
		return false
	}
	f.flight.push(c)
	c.offered = len(c.payloads)
	f.queuedBytes -= len(c.block)
	return true
}

// overtaken returns the error of a batch whose session has advanced to last, within its numbers. The list never applies it.
func overtaken(run protocol.Run, last protocol.Seq) error {
	return fmt.Errorf("%w: the batch begins with command %d, but other commands up to %d are applied", ErrOutOfTurn, run.First, last)
}

// failedNumber returns the error of a run whose number seq belongs to a batch that failed when the list had that length.
func (f *Frontend) failedNumber(c *Call, run protocol.Run, seq protocol.Seq, length uint64) error {
	switch {
	case !f.failedAt(run, length):
		return usedUpError{seq: seq}
	case c.Submitted:
		return &ConditionError{Length: length}
	}
	return fmt.Errorf("%w at the first attempt; seq %d is used up, so a new request needs new numbers", &ConditionError{Length: length}, seq)
}

// failedAt reports whether a run can be the batch that failed at a length. The list keeps neither
// the payloads nor the condition of that batch. If it returns true, none of the run's numbers has an entry.
func (f *Frontend) failedAt(run protocol.Run, length uint64) bool {
	for seq := run.First; seq <= run.Last(); seq++ {
		if at, failed := f.list.Failed(run.Session, seq); !failed || at != length {
			return false
		}
	}
	return run.Batch.Conditional && run.Batch.Length != length
}

// placeOf returns the index of an applied command. The error is a *ConditionError if it was not appended, or else lost.
func (f *Frontend) placeOf(id protocol.SessionID, seq protocol.Seq, lost error) (uint64, error) {
	if index, ok := f.list.Result(id, seq); ok {
		return index, nil
	}
	if length, failed := f.list.Failed(id, seq); failed {
		return 0, &ConditionError{Length: length}
	}
	return 0, fmt.Errorf("%w: the list no longer has the result of command %d of session %d", lost, seq, id)
}
