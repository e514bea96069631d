package sim

import (
	"bytes"
	"fmt"
	"time"

	"paxos/internal/core/large"
	"paxos/internal/core/notes"
	"paxos/list"
	"paxos/protocol"
)

// referenceList is a simple reference model of the list, to which the decided
// values are applied. It shares only the encoding of values with package list.
type referenceList struct {
	applied   protocol.Instance
	appliedAt []time.Duration // when a process first applied each instance, from instance 1
	entries   []uint64        // hashes of the entries
	sessions  map[protocol.SessionID]*referenceSession
	nonces    map[protocol.Nonce]protocol.SessionID
	next      protocol.SessionID
	uses      uint64
	sums      []uint64 // checksums of the first n commands, by n, as in testMachine; only with images
	commands  []uint64 // number of commands in the first n entries, by n; only with images

	// Large commands consist of several entries (package internal/core/large).
	data           map[uint64][]byte // by index
	void           map[uint64]bool   // last parts without effect, by index
	fragments      []uint64          // indexes of the entries with data of large values
	firstFragments map[uint64]uint64 // of the large values, by the entries of their references
	costs          []uint64          // cost of the first n entries, by n

	parts  protocol.Run     // the beginning of a batch; zero: none
	failed map[int64]uint64 // the length at which a condition has failed, by the first value of its batch
}

// referenceSession is a session in the reference list.
type referenceSession struct {
	nonce     protocol.Nonce
	last      protocol.Seq
	earlier   protocol.Seq // commands that its submitter had in earlier sessions
	used      uint64
	submitter *submitter // the submitter of its commands, if known
}

func newReferenceList() referenceList {
	return referenceList{sessions: map[protocol.SessionID]*referenceSession{}, nonces: map[protocol.Nonce]protocol.SessionID{}, next: 1, failed: map[int64]uint64{},
		data: map[uint64][]byte{}, void: map[uint64]bool{}, firstFragments: map[uint64]uint64{}, costs: []uint64{0}, sums: []uint64{0}, commands: []uint64{0}}
}

func (b *referenceList) length() uint64 { return uint64(len(b.entries)) }

// has reports whether the entry at an index is payload.
func (b *referenceList) has(index uint64, payload []byte) bool {
	return index < b.length() && b.entries[index] == hashOf(payload)
}

// opened reports whether a session was opened with a nonce, or was opened and has
// since been evicted.
func (b *referenceList) opened(id protocol.SessionID, n protocol.Nonce) bool {
	a := b.sessions[id]
	return a == nil && id < b.next || a != nil && a.nonce == n
}

// open returns the session with a nonce, and opens it if necessary. It may evict
// the least recently used session.
func (b *referenceList) open(n protocol.Nonce) *referenceSession {
	b.uses++
	if id, known := b.nonces[n]; known {
		b.sessions[id].used = b.uses
		return b.sessions[id]
	}
	if len(b.sessions) >= protocol.MaxSessions {
		// the result does not depend on the order of the map, because no two sessions have
		// the same value of used
		var oldest protocol.SessionID
		for id, a := range b.sessions {
			if oldest == 0 || a.used < b.sessions[oldest].used {
				oldest = id
			}
		}
		delete(b.nonces, b.sessions[oldest].nonce)
		delete(b.sessions, oldest)
	}
	a := &referenceSession{nonce: n, used: b.uses}
	b.sessions[b.next], b.nonces[n] = a, b.next
	b.next++
	return a
}

// lag returns how long a host has lacked an instance that another one has applied, 0 if it lacks none.
func (j *checker) lag(h *host) time.Duration {
	applied := j.stateOf(h).applied
	if applied >= j.reference.applied {
		return 0
	}
	return j.w.now - j.reference.appliedAt[applied]
}

// applyValue applies a decided value to the reference list.
func (j *checker) applyValue(i protocol.Instance, value protocol.Value) {
	b := &j.reference
	b.applied = i
	b.appliedAt = append(b.appliedAt, j.w.now)
	for len(value) > 0 {
		item, rest, err := value.Next()
		if err != nil {
			j.fail(checkValidity, "the value chosen for instance %s is malformed: %v", i, err)
		}
		switch value = rest; {
		case item.Open:
			a := j.reference.open(item.Nonce)
			if a.submitter == nil {
				a.submitter = j.history.byNonce[item.Nonce]
			}
			if a.submitter == nil && !j.w.plan.servers {
				j.fail(checkValidity, "instance %s opens a session with the nonce %s, which no client drew", i, item.Nonce)
			}
		case item.Change != nil:
			j.checkKinds(i, item.Change)
			j.checkRemoval(i, item.Change)
			j.applyChange(i, item.Change)
		case item.Retain != nil:
			j.applyRetain(i, item.Retain)
		case item.Run.Atomic():
			j.applyPart(i, item.Run)
		default:
			if b.parts.Count > 0 {
				j.w.count("batches that were cut short", 1)
				b.parts = protocol.Run{}
			}
			j.applyRun(i, item.Run)
		}
	}
	j.log.at(i).length = b.length()
	j.allowByPolicy()
}

// applyRun applies the commands that are exactly the next ones of their session.
func (j *checker) applyRun(i protocol.Instance, r protocol.Run) {
	a := j.reference.sessions[r.Session]
	if a == nil {
		return
	}
	if j.refersBelowFence(a, r) {
		j.w.count("large values that came too late", 1)
		delete(j.reference.nonces, a.nonce)
		delete(j.reference.sessions, r.Session)
		return
	}
	switch {
	case r.First > a.last+1:
		j.w.count("runs after a gap", 1)
	case r.Last() <= a.last:
		j.w.count("runs that were applied before", 1)
	case r.First <= a.last:
		j.w.count("runs that were applied in part", 1)
	}
	used, block := false, r.Block
	for seq := r.First; seq <= r.Last(); seq++ {
		payload, rest, err := protocol.NextPayload(block)
		if err != nil {
			panic(fmt.Sprintf("sim: a run that was checked is malformed: %v", err))
		}
		e := list.Entry{Index: j.reference.length(), Payload: payload, Part: protocol.StartsWithPart(block)}
		bytes := len(block) - len(rest)
		block = rest
		if seq != a.last+1 {
			continue
		}
		j.trims.add(j.w.now, e, bytes)
		a.last, used = seq, true
		if command, complete := j.commandOf(e); complete {
			j.checkCommand(i, a, seq, command)
			j.noteSum(command)
		} else {
			_ = j.recordEntry(nil) // violates nothing
			j.noteNoCommand()
		}
		j.reference.entries = append(j.reference.entries, hashOf(payload))
	}
	if used {
		j.reference.uses++
		a.used = j.reference.uses
	}
}

// commandOf returns the command that is complete with the next entry, if there is one.
func (j *checker) commandOf(e list.Entry) (command []byte, complete bool) {
	b := &j.reference
	b.costs = append(b.costs, b.costs[e.Index]+large.Cost(e))
	switch {
	case notes.Is(e):
		return j.applyNote(e)
	case e.Fragment():
		b.fragments = append(b.fragments, e.Index)
	case large.IsReference(e.Payload):
		j.w.count("large values", 1)
		b.firstFragments[e.Index] = large.FragmentsOf(e)[0]
		return b.join(large.FragmentsOf(e)), true
	case !e.Part:
		return e.Payload, true
	}
	indexes := large.Indexes(e)
	if len(indexes) == 0 {
		b.data[e.Index] = bytes.Clone(e.Payload[1:])
		return nil, false
	}
	if b.costs[e.Index]-b.costs[indexes[0]] > j.w.plan.images.reach {
		b.void[e.Index] = true
		return nil, false
	}
	j.w.count("large commands", 1)
	return b.join(indexes), true
}

// join returns the data in some entries.
func (b *referenceList) join(indexes []uint64) (data []byte) {
	for _, index := range indexes {
		data = append(data, b.data[index]...)
	}
	return data
}
