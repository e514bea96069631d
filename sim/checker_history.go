package sim

import (
	"bytes"
	"encoding/binary"

	"paxos/protocol"
)

// history holds the clients' operations and their answers. Together with the reference list, it
// shows at every step whether the history is linearizable. The list is the order of all applied
// commands, so each operation has a position: an append its index, a read the length that it saw.
// What remains to be checked is real time: an operation must not have a lower position than one
// that ended before it began. All operations that have ended have positions up to lengthSeen.
//
// An append with an unknown outcome stays open permanently: it may be applied
// once, at any later time, or never.
//
// Package judge checks the same property afterwards, for real clusters, where the order is unknown.
// The simulator knows the order, and so stops at the event that violates it.
type history struct {
	submitters []*submitter
	byNonce    map[protocol.Nonce]*submitter
	lengthSeen uint64 // greatest length that any completed operation has seen
}

// submitter submits commands with numbers from 1. It is one life of a client, or
// all appends of a client without a session.
type submitter struct {
	number  uint32
	name    string
	session bool                               // its commands have the same numbers in its session
	ops     []op                               // number n is at index n-1
	command func(author, number uint32) []byte // nil: arbitrary bytes
}

// op is an append.
type op struct {
	lengthBefore uint64 // lengthSeen when it began
	position     uint64 // index in the list plus 1; 0: not applied
	size         uint32
	rejected     bool // the answer was that the command is not, and never will be, applied
}

// payloadHead is the minimum size of a payload: the submitter's and the command's number.
const payloadHead = 8

// newSubmitter creates a submitter. The nonce is zero if it has no session of its own.
func (j *checker) newSubmitter(name string, nonce protocol.Nonce) *submitter {
	h := &j.history
	a := &submitter{number: uint32(len(h.submitters)), name: name, session: nonce != protocol.Nonce{}}
	if j.machine != nil {
		a.command = j.w.command
	}
	h.submitters = append(h.submitters, a)
	if a.session {
		h.byNonce[nonce] = a
	}
	return a
}

// begins records the start of an append, and returns the command's number.
func (j *checker) begins(a *submitter, size int) (number uint32) {
	a.ops = append(a.ops, op{lengthBefore: j.history.lengthSeen, size: uint32(size)})
	return uint32(len(a.ops))
}

// payload returns the bytes of the command with a number. They never change.
func (a *submitter) payload(number uint32) []byte {
	if a.command != nil {
		head := binary.BigEndian.AppendUint32(binary.BigEndian.AppendUint32(nil, a.number), number)
		return append(head, a.command(a.number, number)...)
	}
	b := make([]byte, max(int(a.ops[number-1].size), payloadHead))
	binary.BigEndian.PutUint32(b, a.number)
	binary.BigEndian.PutUint32(b[4:], number)
	for i := payloadHead; i < len(b); i++ {
		b[i] = byte((uint32(i)*2654435761 + number*40503) >> 13) // hard to compress
	}
	return b
}

// sentBy returns the submitter and number of a payload, nil if no client submitted it.
func (j *checker) sentBy(payload []byte) (a *submitter, number uint32) {
	if len(payload) < payloadHead {
		return nil, 0
	}
	who, number := binary.BigEndian.Uint32(payload), binary.BigEndian.Uint32(payload[4:])
	if who >= uint32(len(j.history.submitters)) {
		return nil, 0
	}
	a = j.history.submitters[who]
	switch {
	case number == 0 || number > uint32(len(a.ops)):
	case bytes.Equal(payload, a.payload(number)):
		return a, number
	case a.command != nil:
		j.fail(checkMachine, "Command returned something else when it was called again: it must depend only on its argument")
	}
	return nil, 0
}

// checkCommand checks a command that is added to the list.
func (j *checker) checkCommand(i protocol.Instance, in *referenceSession, seq protocol.Seq, payload []byte) {
	a, number := j.sentBy(payload)
	index := j.reference.length()
	if a == nil {
		j.fail(checkValidity, "instance %s appends a payload of %d bytes that no client submitted", i, len(payload))
	}
	x := &a.ops[number-1]
	switch {
	case x.position != 0:
		j.fail(checkOnce, "instance %s appends command %d of %s at index %d, but it stands at %d already", i, number, a.name, index, x.position-1)
	case in.submitter != nil && in.submitter != a, a.session && in.submitter != a:
		j.fail(checkFIFO, "instance %s appends command %d of %s in the session of another", i, number, a.name)
	case a.session && seq != protocol.Seq(number):
		j.fail(checkFIFO, "instance %s appends command %d of %s as number %d of its session", i, number, a.name, seq)
	case x.rejected:
		j.fail(checkLinear, "instance %s appends command %d of %s, although the answer was that it never will be", i, number, a.name)
	case index < x.lengthBefore:
		j.fail(checkLinear, "instance %s appends command %d of %s at index %d, but it began when a list of %d entries was known", i, number, a.name, index, x.lengthBefore)
	}
	x.position = index + 1
}

// acknowledged checks an answer that reports a command's index.
func (j *checker) acknowledged(a *submitter, number uint32, index uint64) {
	j.acknowledgedUnplaced(a, number)
	if x := &a.ops[number-1]; x.position != index+1 {
		j.fail(checkLinear, "the answer to %s has command %d at index %d, but it stands at %d", a.name, number, index, x.position-1)
	}
}

// acknowledgedUnplaced checks an answer that reports a command as applied.
func (j *checker) acknowledgedUnplaced(a *submitter, number uint32) {
	x := &a.ops[number-1]
	if x.position == 0 {
		j.fail(checkLinear, "the answer to %s reports command %d as applied, and it was not", a.name, number)
	}
	j.history.lengthSeen = max(j.history.lengthSeen, x.position)
}

// refused checks an answer that reports that a command was not applied, and never will be.
func (j *checker) refused(a *submitter, number uint32) {
	x := &a.ops[number-1]
	if x.rejected = true; x.position != 0 {
		j.fail(checkLinear, "the answer to %s reports that command %d was not applied, and it stands at %d", a.name, number, x.position-1)
	}
}

// reads records the start of a read, and returns the minimum length that it must see.
func (j *checker) reads() (floor uint64) { return j.history.lengthSeen }

// read checks the end of a read at h, which saw a list of the given length.
func (j *checker) read(h *host, floor, length uint64) {
	if length < floor {
		j.fail(checkLinear, "a read at %s sees %d entries, but it began when a list of %d was known", j.stateOf(h), length, floor)
	}
	if length > j.reference.length() {
		j.fail(checkLinear, "a read at %s sees %d entries, but there are only %d", j.stateOf(h), length, j.reference.length())
	}
	j.history.lengthSeen = max(j.history.lengthSeen, length)
	j.w.count("reads", 1)
}
