package storage

import (
	"bytes"
	"errors"
	"sync"

	"paxos/protocol"
	"paxos/vfs"
)

// decidedPositions records where recently decided values are in the log, so that a peer with a
// gap can fetch them after they have left memory. Invariant: a vote is returned as a decision
// only if its value was compared with the decided one.
type decidedPositions struct {
	mu   sync.Mutex        // guards ring
	ring []decidedPosition // instance i is at index i modulo the length
	from uint64            // the first segment that still exists; guarded by Reader.logFrontMu
}

type decidedPosition struct {
	instance protocol.Instance
	ref      ref
}

// maxDecided is the largest number of instances recorded: several seconds of load. The ring starts
// with leastDecided.
const (
	maxDecided   = 1 << 15
	leastDecided = 1 << 7
)

// maxLate is the number of instances whose votes may be in flight to the disk.
const maxLate = 128

// add records the decisions whose values are in the log as votes. It returns the others, which the next
// checkpoint passes as retried: their votes may not have been durable yet.
func (d *decidedPositions) add(retried, decided []protocol.Decision, votes *votePositions) (late []protocol.Decision) {
	found, _ := votes.matchDecisions(retried)
	now, late := votes.matchDecisions(decided)
	found = append(found, now...)
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, p := range found {
		d.put(p)
	}
	return late[max(len(late)-maxLate, 0):]
}

// put records a position. The ring doubles, up to maxDecided, before it forgets an instance.
func (d *decidedPositions) put(p decidedPosition) {
	if d.ring == nil {
		d.ring = make([]decidedPosition, leastDecided)
	}
	for at := d.at(p.instance); at.instance != 0 && at.instance != p.instance && len(d.ring) < maxDecided; at = d.at(p.instance) {
		old := d.ring
		d.ring = make([]decidedPosition, 2*len(old))
		for _, q := range old {
			if q.instance != 0 {
				*d.at(q.instance) = q
			}
		}
	}
	*d.at(p.instance) = p
}

// at returns the place of an instance in the ring.
func (d *decidedPositions) at(i protocol.Instance) *decidedPosition {
	return &d.ring[i%protocol.Instance(len(d.ring))]
}

// matchDecisions splits decisions into those whose values are in the log, and the others.
func (v *votePositions) matchDecisions(decided []protocol.Decision) (found []decidedPosition, others []protocol.Decision) {
	v.mu.Lock()
	defer v.mu.Unlock()
	for _, d := range decided {
		if p, voted := v.at[d.Instance]; voted && bytes.Equal(p.value, d.Value) {
			found = append(found, decidedPosition{d.Instance, p.ref(0, len(p.value))})
		} else {
			others = append(others, d)
		}
	}
	return found, others
}

// find returns the places of consecutive instances from span.First on: up to most bytes, but
// at least one instance if it is recorded.
func (d *decidedPositions) find(span protocol.Span, most int) (refs []ref) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for i := span.First; i <= span.Last && d.ring != nil; i++ {
		p := *d.at(i)
		if p.instance != i || p.ref.segment < d.from {
			break
		}
		if most -= p.ref.bytes + protocol.DecisionOverhead; most < 0 && len(refs) > 0 {
			break
		}
		refs = append(refs, p.ref)
	}
	return refs
}

// Decisions reads decided values from the log: those of consecutive instances from span.First
// on, up to most bytes, but at least one. It returns none if the value of span.First is not in
// the log, or was decided too long ago.
func (r *Reader) Decisions(span protocol.Span, most int) ([]protocol.Decision, error) {
	if err := r.firstErr.get(); err != nil {
		return nil, err
	}
	r.logFrontMu.RLock() // no segment is dropped meanwhile
	defer r.logFrontMu.RUnlock()
	refs := r.decided.find(span, most)
	if len(refs) == 0 {
		return nil, nil
	}
	all, err := r.files.logReader().join(nil, InLog{refs: refs})
	// Damage matters only if the checkpoint needs these bytes, and then the scrubber finds it.
	if vfs.TooManyFiles(err) || r.onDamage != nil && errors.Is(err, ErrCorrupt) {
		return nil, nil // the peer asks again, or asks another one
	}
	if err != nil {
		return nil, r.firstErr.fail("read decided values", err)
	}
	decisions := make([]protocol.Decision, len(refs))
	for n, at := range refs {
		i := span.First + protocol.Instance(n)
		decisions[n] = protocol.Decision{Instance: i, Value: all[:at.bytes:at.bytes]}
		all = all[at.bytes:]
	}
	return decisions, nil
}
