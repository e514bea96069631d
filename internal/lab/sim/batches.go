package sim

import (
	"errors"

	"paxos/internal/lab/history"
	"paxos/internal/node"
	"paxos/protocol"
)

// appendBatch appends new commands atomically, half of the time with a condition.
func (c *serversClient) appendBatch(h *host) {
	j := c.l.w.checker
	count, size := c.batch(), c.size
	if c.rng.IntN(3) == 0 { // it spans instances, so that a leader can fail halfway
		count, size = 5+c.rng.IntN(20), func() int { return c.l.w.plan.datagram / 5 }
	}
	batch := &history.Batch{IfLength: history.Unknown}
	c.atomic = &node.Atomic{}
	if c.rng.IntN(2) == 0 { // it fails if a rival is in flight
		c.atomic.IfLength = new(j.reference.values() + pick[uint64](c.rng, 0, 0, 0, 1))
		batch.IfLength = int64(*c.atomic.IfLength)
	}
	var numbers []uint32
	for range count {
		numbers = append(numbers, c.submitter.draft(size()))
		batch.Values = append(batch.Values, c.submitter.value(numbers[len(numbers)-1]))
	}
	c.submitter.ops[numbers[0]-1].batch = batch
	for _, n := range numbers {
		j.submitted(c.submitter, n)
	}
	if c.session {
		c.open = numbers
		c.atomic.Session, c.atomic.First = c.handle, protocol.Seq(numbers[0])
		c.appendIn(h)
		return
	}
	c.doing = "appends a batch"
	c.ask(h, h.process.AppendAtomic(*c.atomic, c.payloads(numbers)), func(r *request) {
		if !c.conditionFailed(numbers, r) {
			c.appended(numbers, r)
			return
		}
		c.later()
	})
}

// conditionFailed reports whether the answer to a batch is a failed condition, and checks it.
func (c *serversClient) conditionFailed(numbers []uint32, r *request) bool {
	failed, ok := errors.AsType[*node.ConditionError](r.call.Err())
	if !ok {
		return false
	}
	j := c.l.w.checker
	if length, ok := j.reference.failed[c.submitter.value(numbers[0])]; !ok || length != failed.Length {
		j.fail(checkLinear, "command %d of %s is answered with %q, which was not decided", numbers[0], c.submitter.name, failed)
	}
	for _, n := range numbers {
		j.refused(c.submitter, n)
	}
	return true
}

// applyPart collects the parts of a batch. It applies them as one run, if no other run has come between them.
func (j *checker) applyPart(i protocol.Instance, part protocol.Run) {
	b := &j.reference
	whole := b.parts
	b.parts = protocol.Run{}
	if part.First == part.Batch.First {
		if whole.Count > 0 {
			j.w.count("batches that were cut short", 1)
		}
		whole = protocol.Run{Session: part.Session, First: part.First, Batch: part.Batch}
	}
	a := b.sessions[part.Session]
	if a == nil || whole.Session != part.Session || whole.Batch != part.Batch || whole.First != a.last+1 || part.First != whole.First+protocol.Seq(whole.Count) {
		return
	}
	whole.Count, whole.Block = whole.Count+part.Count, append(whole.Block, part.Block...)
	switch {
	case whole.Count < whole.Batch.Count:
		b.parts = whole
	case whole.Batch.Conditional && whole.Batch.Length != b.values():
		j.w.count("failed conditions", 1)
		first, _, _ := protocol.NextPayload(whole.Block)
		if by, number := j.sentBy(first); by != nil {
			b.failed[by.value(number)] = b.values()
		}
		b.uses++
		a.last, a.used = whole.Last(), b.uses
	default:
		j.w.count("batches", 1)
		j.applyRun(i, whole)
	}
}
