package listclient

import (
	"fmt"
	"sync"
	"time"

	"paxos/internal/sys/system"
	"paxos/server/value"
)

// lane sends batches, one at a time.
type lane struct {
	a      *appender
	extra  bool // sends only batches that are full or due, in addition to the first lane
	sender *sender
	batch  batch
	last   round

	values []value.Value // memory for encode
	answer appendAnswer  // to the batch
}

// run sends batches until the client is closed.
func (l *lane) run() {
	for l.next() {
		began := time.Now()
		// The next lane may send as soon as this request is written. Not every transport reports that.
		passTurn := sync.OnceFunc(l.a.passTurn)
		err := l.send(l.batch.ahead, passTurn)
		passTurn()
		if l.last = (round{}); err == nil {
			took := time.Since(began)
			l.a.measure(took)
			l.last = l.a.answered(&l.batch, took)
		}
		l.settle(err)
	}
}

// next takes the next batch, and returns false if the client
// is closed. If it returns true, the lane holds appender.turn.
func (l *lane) next() bool {
	if !l.extra && l.a.c.cfg.Pipeline == 0 {
		l.a.awaitAdditionOrIdle()
	}
	l.a.takeTurn()
	for l.extra && !l.a.mayStillAdd() { // otherwise it would wait while holding the turn
		l.a.passTurn()
		if !l.a.awaitAddition() {
			return false
		}
		l.a.takeTurn()
	}
	l.a.gather(l.last, systemScheduler)
	if l.a.take(&l.batch) {
		return true
	}
	l.a.passTurn()
	return false
}

// encode returns the body of the batch's request, in a new buffer.
func (l *lane) encode() []byte {
	l.values = l.values[:0]
	for i := range l.batch.commands {
		l.values = append(l.values, l.batch.commands[i].value)
	}
	defer clear(l.values)
	return appendBody{Client: l.batch.session, Seq: l.batch.first, Values: l.values}.encode()
}

// send sends the batch once, and parses the response into l.answer.
// See batch for ahead, and request for written.
func (l *lane) send(ahead int, written func()) *Error {
	r := appendRequest(l.encode(), ahead+l.batch.bytes)
	r.written = written
	body, err := l.sender.call(r)
	if err != nil {
		return err
	}
	if !l.answer.parse(body) || len(l.answer.Indexes) != len(l.batch.commands) {
		return l.sender.reject(fmt.Sprintf("to an append of length %d: %.100q", len(l.batch.commands), body))
	}
	return nil
}

// settle completes the batch after its first request, which it repeats as often as necessary.
func (l *lane) settle(err *Error) {
	if err == nil {
		l.deliver()
		return
	}
	l.a.repeats(+1)
	defer l.a.repeats(-1)
	for tries := 1; ; tries++ {
		l.batch.unknownOutcome = l.batch.unknownOutcome || err.Outcome != NotDone
		if !l.a.oldest(&l.batch) || l.a.decide(&l.batch, err) {
			return
		}
		// A request that overtook its predecessor, or met a
		// closed connection, is repeated without a pause.
		if tries > 1 || err.Code != codeOutOfTurn && err.Code != codeStale {
			if system.Sleep(l.a.c.ctx, pauseBefore(tries)) != nil {
				return // closed: the batch is dissolved, or will be
			}
		}
		if err = l.send(0, nil); err == nil {
			l.deliver()
			l.a.c.findLeader()
			return
		}
	}
}

// deliver returns the position of each value to its caller.
func (l *lane) deliver() {
	if !l.a.oldest(&l.batch) {
		return // dissolved: its commands were answered or queued again
	}
	l.a.delivering.Lock() // before the next batch becomes the oldest
	defer l.a.delivering.Unlock()
	if !l.a.finish(&l.batch) {
		return
	}
	for i, cmd := range l.batch.commands {
		cmd.group.setPosition(cmd.at, Position{Index: l.answer.Indexes[i], Instance: l.answer.Instance})
	}
}
