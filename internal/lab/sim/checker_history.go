package sim

import (
	"bytes"
	"encoding/binary"
	"errors"
	"math/rand/v2"

	"paxos/internal/lab/history"
	"paxos/protocol"
)

// clientHistory passes the clients' operations, their answers, and the entries of the reference list
// to checkers of package history. The simulator knows the order of the list, so that history.Ordered
// stops a run at the event that violates linearizability.
type clientHistory struct {
	submitters []*submitter
	byNonce    map[protocol.Nonce]*submitter
	checkers   []history.Checker
	settings   history.Settings // independent of the list, so it is checked by itself
	processes  int              // each operation has its own, because clients have many in flight
}

// submitter submits commands with numbers from 1. It is one life of a client, or
// all appends of a client without a session.
type submitter struct {
	number  uint32
	name    string
	session bool                               // its commands are numbered consecutively in its sessions
	applied protocol.Seq                       // number of its commands in the list
	random  bool                               // its payloads cannot be compressed, not even together
	ops     []op                               // number n is at index n-1
	command func(author, number uint32) []byte // nil: arbitrary bytes
}

// op is an append.
type op struct {
	size    int
	process int
	batch   *history.Batch // that begins with it
}

// payloadHead is the minimum size of a payload: the submitter's and the command's number.
const payloadHead = 8

// newSubmitter creates a submitter. The nonce is zero if it has no session of its own.
func (j *checker) newSubmitter(name string, nonce protocol.Nonce) *submitter {
	h := &j.history
	a := &submitter{number: uint32(len(h.submitters)), name: name, session: nonce != protocol.Nonce{}, random: j.w.plan.steady()}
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
	number = a.draft(size)
	j.submitted(a, number)
	return number
}

// draft adds a command that is not submitted yet, and returns its number.
func (a *submitter) draft(size int) (number uint32) {
	a.ops = append(a.ops, op{size: size})
	return uint32(len(a.ops))
}

// submitted records the start of the append of a draft.
func (j *checker) submitted(a *submitter, number uint32) {
	a.ops[number-1].process = j.history.newProcess()
	j.recordAppend(a, number, history.Invoke, a.value(number))
}

func (h *clientHistory) newProcess() int {
	h.processes++
	return h.processes - 1
}

// value returns the number that stands for a command in the history.
func (a *submitter) value(number uint32) int64 { return int64(a.number)<<32 | int64(number) }

// payload returns the bytes of the command with a number. They never change.
func (a *submitter) payload(number uint32) []byte {
	if a.command != nil {
		head := binary.BigEndian.AppendUint32(binary.BigEndian.AppendUint32(nil, a.number), number)
		return append(head, a.command(a.number, number)...)
	}
	b := make([]byte, max(a.ops[number-1].size, payloadHead))
	binary.BigEndian.PutUint32(b, a.number)
	binary.BigEndian.PutUint32(b[4:], number)
	if a.random {
		var seed [32]byte
		copy(seed[:], b[:payloadHead])
		_, _ = rand.NewChaCha8(seed).Read(b[payloadHead:]) // never fails
		return b
	}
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

// record adds an entry to the history, and returns the violation that it shows.
func (j *checker) record(o history.Op) error {
	o.Time = int64(j.w.now)
	for _, c := range j.history.checkers {
		if err := c.Add(o); err != nil {
			return err
		}
	}
	return nil
}

// recordAppend records the start or the end of an append.
func (j *checker) recordAppend(a *submitter, number uint32, t history.Type, value any) {
	o := history.Op{Type: t, F: history.Append, Process: a.ops[number-1].process, Client: a.name, Value: value}
	if t == history.Invoke {
		o.Batch = a.ops[number-1].batch
	}
	if err := j.record(o); err != nil {
		j.fail(checkLinear, "command %d of %s is %v", number, a.name, err)
	}
}

// recordEntry records the next entry of the list: the value of a command, or nil.
func (j *checker) recordEntry(value any) error {
	return j.record(history.Op{Type: history.Info, F: history.Apply, Process: history.Nemesis, Value: value})
}

// finishHistory ends the history of a run.
func (j *checker) finishHistory() {
	for _, c := range j.history.checkers {
		if err := c.Finish(); err != nil {
			j.fail(checkLinear, "%v", err)
		}
	}
}

// checkCommand checks a command that is added to the list.
func (j *checker) checkCommand(i protocol.Instance, in *referenceSession, seq protocol.Seq, payload []byte) {
	a, number := j.sentBy(payload)
	if a == nil {
		j.fail(checkValidity, "instance %s appends a payload of %d bytes that no client submitted", i, len(payload))
	}
	if seq == 1 && a.applied > 0 && !j.w.plan.servers {
		j.w.count("clients that continued in a new session", 1)
		in.earlier = a.applied
	}
	a.applied++
	switch err := j.recordEntry(a.value(number)); {
	case errors.Is(err, history.ErrTwice):
		j.fail(checkOnce, "in instance %s, command %d of %s is %v", i, number, a.name, err)
	case in.submitter != nil && in.submitter != a, a.session && in.submitter != a:
		j.fail(checkFIFO, "instance %s appends command %d of %s in the session of another", i, number, a.name)
	case a.session && in.earlier+seq != protocol.Seq(number):
		j.fail(checkFIFO, "instance %s appends command %d of %s as number %d of its session", i, number, a.name, seq)
	case err != nil:
		j.fail(checkLinear, "in instance %s, command %d of %s is %v", i, number, a.name, err)
	}
}

// acknowledged checks an answer that reports a command's index.
func (j *checker) acknowledged(a *submitter, number uint32, index uint64) {
	j.recordAppend(a, number, history.OK, history.Appended{Value: a.value(number), Index: int64(index)})
}

// acknowledgedUnplaced checks an answer that reports a command as applied.
func (j *checker) acknowledgedUnplaced(a *submitter, number uint32) {
	j.recordAppend(a, number, history.OK, a.value(number))
}

// refused checks an answer that reports that a command was not applied, and never will be.
func (j *checker) refused(a *submitter, number uint32) {
	j.recordAppend(a, number, history.Fail, a.value(number))
}

// reads records the start of a read, and returns its process in the history.
func (j *checker) reads() (process int) {
	process = j.history.newProcess()
	_ = j.record(history.Op{Type: history.Invoke, F: history.Read, Process: process}) // a start violates nothing
	_ = j.history.settings.Add(history.Op{Type: history.Invoke, F: history.Get, Process: process})
	return process
}

// read checks the end of a read at h, which saw a list of the given length.
func (j *checker) read(h *host, process int, length uint64) {
	if err := j.record(history.Op{Type: history.OK, F: history.Read, Process: process, Value: history.Length{Length: int64(length)}}); err != nil {
		j.fail(checkLinear, "a read at %s %v", j.stateOf(h), err)
	}
	j.w.count("reads", 1)
}
