package machine

import (
	"paxos/internal/folder/format"
	"paxos/internal/node/space"
	"paxos/protocol"
)

const (
	// logFactor bounds the log (rule 8): a checkpoint starts when the records
	// logged since the last one reach logFactor times the checkpoint threshold.
	// With a stable leader, they are about as large as the threshold. They are larger when leaders
	// change, because each new leader has all instances above the trim points accepted again.
	logFactor = 4
	// restBytes is the size of the values that a sleeping server keeps in memory, at most, instead of a checkpoint.
	restBytes = 64 << 10
)

// Schedule determines when a process writes its next checkpoint. Usually that is when enough was applied or
// logged, but each part of the machine may request one earlier.
//
// There are two kinds of reasons for a checkpoint: it must have a later
// list than the last one (ListDue), or it must be written even with the same list (WriteDue).
type Schedule struct {
	last         protocol.Instance // of the last durable checkpoint
	appliedBytes uint64            // of the values applied since HeadTaken
	loggedBytes  uint64            // of the records since Began
	through      protocol.Instance // a checkpoint must reach this instance
	forced       bool              // one must begin, even if it has no later instance than the last one
}

// Last returns the instance of the last durable checkpoint.
func (s *Schedule) Last() protocol.Instance { return s.last }

// Pending returns the bytes of values applied since the last freeze.
func (s *Schedule) Pending() uint64 { return s.appliedBytes }

// CountValue counts a value that was applied.
func (s *Schedule) CountValue(value []byte) {
	s.appliedBytes += uint64(len(value)) + space.InstanceCost
}

// CountRecords counts records that were passed to the disk.
func (s *Schedule) CountRecords(records []protocol.Record) {
	for _, rec := range records {
		s.loggedBytes += uint64(format.RecordBytes(rec))
	}
}

// Request makes a checkpoint due, unless the last one has everything that is applied.
func (s *Schedule) Request(applied protocol.Instance) { s.through = applied }

// Requested reports whether no durable checkpoint has met the last Request yet.
func (s *Schedule) Requested() bool { return s.last < s.through }

// Force makes a checkpoint due, even if nothing was applied since the last one.
func (s *Schedule) Force() { s.forced = true }

// Require makes a checkpoint of all that is applied due, even if the last one has it.
func (s *Schedule) Require(applied protocol.Instance) {
	s.Force()
	s.Request(applied)
}

// Rest requests a checkpoint if a server that falls asleep would keep too many values in memory, and reports whether it did.
func (s *Schedule) Rest(applied protocol.Instance) (requested bool) {
	if s.appliedBytes < restBytes || s.through == applied {
		return false
	}
	s.Request(applied)
	return true
}

// ListDue reports whether a checkpoint of the applied list is due. threshold is the bytes of values between two checkpoints.
func (s *Schedule) ListDue(threshold uint64) bool {
	return s.appliedBytes >= threshold || s.Requested()
}

// WriteDue reports whether a checkpoint is due that may have the same list as the last one.
func (s *Schedule) WriteDue(threshold uint64) bool {
	return s.forced || s.loggedBytes >= logFactor*threshold
}

// HeadTaken records that the applied list was taken for a checkpoint. A witness does that long before the checkpoint begins.
func (s *Schedule) HeadTaken() { s.appliedBytes = 0 }

// Began records that a checkpoint has begun, which replaces the log up to here.
func (s *Schedule) Began() {
	s.forced = false
	s.loggedBytes = 0
}

// Durable records that the checkpoint of instance i is durable.
func (s *Schedule) Durable(i protocol.Instance) { s.last = i }
