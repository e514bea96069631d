package frontend

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"paxos/internal/node/messages"
	"paxos/list"
	"paxos/protocol"
)

// testFrontend is a front end with a list, and a cluster that decides the messages passed to it.
type testFrontend struct {
	t *testing.T
	*Frontend
	now    protocol.Time
	ballot protocol.Ballot // of the leader
	nonces byte
	opened chan struct{} // never closed: the server does not stop
}

func newTestFrontend(t *testing.T) *testFrontend { return newSeededFrontend(t, 0) }

func newSeededFrontend(t *testing.T, seed uint64) *testFrontend {
	d := &testFrontend{t: t, ballot: protocol.Ballot{Round: 1, Proposer: 1}, opened: make(chan struct{})}
	d.Frontend = New(Config{
		Self: protocol.Peer{Role: protocol.RoleServer, ID: 1}, SubmitBytes: 1000, Seed: seed,
		Nonce: func() protocol.Nonce { d.nonces++; return protocol.Nonce{d.nonces} },
	}, list.New(list.Options{}))
	return d
}

// sent removes and returns the messages that the front end sends to the leader.
func (d *testFrontend) sent() (sent []protocol.Message) {
	d.Flush(d.now, d.ballot)
	for _, s := range d.Out.Now {
		sent = append(sent, messages.Detach(s.Msg))
	}
	d.Out.Now = nil
	return sent
}

// decide applies one value with all openings and commands in the messages.
func (d *testFrontend) decide(messages ...protocol.Message) {
	e := d.decideUnseen(messages...)
	d.Applied(d.now, d.list.Applied(), &e)
	for _, c := range d.TakeFinished() {
		close(c.Done)
	}
}

// decideUnseen is decide for an instance that the front end gets only as a part of a checkpoint.
func (d *testFrontend) decideUnseen(messages ...protocol.Message) (e protocol.Effects) {
	var v protocol.Value
	for _, m := range messages {
		switch m := m.(type) {
		case *protocol.Open:
			v = v.AppendOpen(m.Nonce)
		case *protocol.Submit:
			v = v.AppendRun(m.Run)
		case *protocol.Retain:
			v = v.AppendRetain(m)
		case *protocol.Reconfigure:
			v = v.AppendChange(&m.Change)
		}
	}
	d.list.Apply(d.list.Applied()+1, v, &e)
	return e
}

// passBarrier answers the front end's read with the last applied instance.
func (d *testFrontend) passBarrier() {
	d.sent()
	d.Answer(d.now, &protocol.ReadAt{ID: d.Frontend.reads.id, Instance: d.list.Applied()})
}

func (d *testFrontend) decideAll() { d.decide(d.sent()...) }

func answered(c *Call) bool {
	select {
	case <-c.Done:
		return true
	default:
		return false
	}
}

func (d *testFrontend) appends(values ...string) *Call {
	c := NewCall(texts(values...))
	d.Append(c)
	return c
}

func TestTheFrontEndOpensItsSessionAndPlacesCommandsInOrder(t *testing.T) {
	d := newTestFrontend(t)
	a, b := d.appends("a", "b"), d.appends("c")
	d.decideAll() // opens the session
	if answered(a) || answered(b) {
		t.Fatal("answered before anything was applied")
	}
	d.decideAll()
	if !answered(a) || !answered(b) || fmt.Sprint(a.Placed, b.Placed) != "[{0 2} {1 2}] [{2 2}]" {
		t.Errorf("placed %v and %v", a.Placed, b.Placed)
	}
	if d.Waiting() != 0 {
		t.Errorf("%d calls are still waiting", d.Waiting())
	}
}

func TestPartsOfLargeCommandsKeepTheirMark(t *testing.T) {
	d := newTestFrontend(t)
	parts := NewCall(texts("part", "another"))
	parts.Parts = true
	d.Append(parts)
	d.appends("command")
	d.decideAll() // opens the session
	d.decideAll()
	var marks []bool
	err := d.list.View().Read(0, nil, func(first uint64, _ int, block []byte) error {
		for e := range list.WithParts(first, block) {
			marks = append(marks, e.Part)
		}
		return nil
	})
	if err != nil || fmt.Sprint(marks) != "[true true false]" {
		t.Errorf("parts in the list: %v, %v", marks, err)
	}
}

func TestAWithdrawnCallIsNeverSent(t *testing.T) {
	d := newTestFrontend(t)
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	c := d.appends("never")
	if err := c.Wait(ctx, d.opened); !errors.Is(err, context.Canceled) || errors.Is(err, ErrUnknown) {
		t.Fatalf("withdrawn: %v", err)
	}
	other := d.appends("a")
	d.decideAll()
	d.decideAll()
	if !answered(other) || d.list.Length() != 1 || d.queuedBytes != 0 {
		t.Errorf("%d entries, %d bytes queued", d.list.Length(), d.queuedBytes)
	}
}

func TestACallThatWasSentMayBeAppliedThoughNobodyWaits(t *testing.T) {
	d := newTestFrontend(t)
	c := d.appends("a")
	d.decideAll()
	under := d.sent()
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if err := c.Wait(ctx, d.opened); !errors.Is(err, ErrUnknown) {
		t.Fatalf("canceled: %v", err)
	}
	d.decide(under...)
	if d.list.Length() != 1 || d.Waiting() != 0 {
		t.Errorf("%d entries, %d calls", d.list.Length(), d.Waiting())
	}
}

func TestTheFrontEndsQueueIsBounded(t *testing.T) {
	d := newTestFrontend(t)
	big := string(make([]byte, 900))
	for {
		c := d.appends(big)
		if f := d.TakeFinished(); len(f) > 0 {
			if !errors.Is(c.Err, ErrBusy) {
				t.Fatal(c.Err)
			}
			break
		}
		if d.queuedBytes > MaxBytes {
			t.Fatalf("%d bytes are queued", d.queuedBytes)
		}
	}
	c := NewCall(texts(string(make([]byte, 2000))))
	if d.Append(c); !errors.Is(c.Err, ErrTooLong) {
		t.Errorf("a command too large for a message: %v", c.Err)
	}
}

func TestACheckpointAnswersWhatItBrought(t *testing.T) {
	d, peer := newTestFrontend(t), newTestFrontend(t)
	peer.nonces = 100
	peer.reopen() // a different session from d's
	a := d.appends("a")
	open := d.sent()
	d.decide(open...)
	peer.decide(open...)
	peer.decide(d.sent()...)
	if err := d.list.Restore(peer.list.AppendHead(nil)); err != nil {
		t.Fatal(err)
	}
	d.CaughtUp(d.now)
	if len(d.finished) != 1 || d.finished[0] != a || a.Err != nil || fmt.Sprint(a.Placed) != "[{0 0}]" {
		t.Errorf("%d answered; placed %v, %v", len(d.finished), a.Placed, a.Err)
	}
}

func (d *testFrontend) reads() *Call {
	c := NewCall(nil)
	d.Read(c)
	return c
}

// question returns the ID of the only Read among the messages.
func question(t *testing.T, messages []protocol.Message) uint64 {
	t.Helper()
	if len(messages) != 1 {
		t.Fatalf("%d messages, want one Read", len(messages))
	}
	return messages[0].(*protocol.Read).ID
}

// Rule 12: a read is answered only by a round that began after the read arrived.
func TestReadsShareAQuestionThatIsAskedAfterThem(t *testing.T) {
	d := newTestFrontend(t)
	a, b := d.reads(), d.reads()
	id := question(t, d.sent())
	late := d.reads()
	if more := d.sent(); len(more) != 0 {
		t.Fatalf("second Read while the first is in flight: %v", more)
	}
	d.Answer(d.now, &protocol.ReadAt{ID: id, Instance: 0})
	d.decide()
	if !answered(a) || !answered(b) || answered(late) {
		t.Fatalf("answered are %v %v, late %v", answered(a), answered(b), answered(late))
	}
	next := question(t, d.sent())
	d.Answer(d.now, &protocol.ReadAt{ID: id, Instance: 0}) // repeated
	if len(d.finished) != 0 {
		t.Error("the answer to an earlier Read was accepted")
	}
	d.Answer(d.now, &protocol.ReadAt{ID: next, Instance: 0})
	if len(d.finished) != 1 {
		t.Error("the answer was ignored")
	}
}

// Rule 12: the leader may answer late to a Read that
// the server sent before it was killed and restarted.
func TestAnAnswerToAnEarlierLifeDoesNotCount(t *testing.T) {
	before, after := newSeededFrontend(t, 1<<40), newSeededFrontend(t, 2<<40)
	before.reads()
	late := &protocol.ReadAt{ID: question(t, before.sent()), Instance: 0}
	for range 3 {
		c := after.reads()
		id := question(t, after.sent())
		if after.Answer(after.now, late); len(after.finished) != 0 {
			t.Fatalf("Read %d was answered by the response to Read %d", id, late.ID)
		}
		after.Answer(after.now, &protocol.ReadAt{ID: id, Instance: 0})
		if f := after.TakeFinished(); len(f) != 1 || f[0] != c {
			t.Fatal("the correct answer was ignored")
		}
	}
}

func TestAReadWaitsUntilItsInstanceIsApplied(t *testing.T) {
	d := newTestFrontend(t)
	c := d.reads()
	d.Answer(d.now, &protocol.ReadAt{ID: question(t, d.sent()), Instance: 2})
	if d.decide(); answered(c) {
		t.Fatal("answered at instance 1")
	}
	if d.decide(); !answered(c) {
		t.Error("not answered at instance 2")
	}
	if _, ok := d.Deadline(); ok {
		t.Error("the front end has a deadline, but no call is waiting")
	}
}

// If a leader fails, the instance that it named may never be decided.
func TestAReadAsksAgainWhenItsInstanceDoesNotCome(t *testing.T) {
	d := newTestFrontend(t)
	c := d.reads()
	d.Answer(d.now, &protocol.ReadAt{ID: question(t, d.sent()), Instance: 7})
	at, ok := d.Deadline()
	if !ok {
		t.Fatal("no deadline")
	}
	d.now = at
	d.Tick(d.now)
	d.Answer(d.now, &protocol.ReadAt{ID: question(t, d.sent()), Instance: 0})
	if len(d.finished) != 1 || d.finished[0] != c {
		t.Error("the second answer was ignored")
	}
}

func TestANewLeaderIsAskedAtOnce(t *testing.T) {
	d := newTestFrontend(t)
	d.reads()
	id := question(t, d.sent())
	d.Flush(d.now, protocol.Ballot{Round: 2, Proposer: 2})
	if len(d.Out.Now) != 1 || d.Out.Now[0].Msg.(*protocol.Read).ID != id {
		t.Errorf("sent to the new leader: %v", d.Out.Now)
	}
}

func TestNobodyAsksForThoseWhoHaveGone(t *testing.T) {
	d := newTestFrontend(t)
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	read := d.reads()
	d.sent()
	inSession, open := NewCall(texts("x")), NewCall(nil)
	d.AppendIn(d.now, 77, 1, inSession)
	d.Open(d.now, protocol.Nonce{9}, open)
	for _, c := range []*Call{read, inSession, open} {
		if c.Wait(ctx, d.opened) == nil {
			t.Fatal("answered")
		}
	}
	d.sent()
	for range 10 {
		at, ok := d.Deadline()
		if !ok {
			break
		}
		d.now = at
		d.Tick(d.now)
	}
	if m := d.sent(); len(m) != 0 || d.Waiting() != 0 {
		t.Errorf("%v is still sent, %d calls are waiting", m, d.Waiting())
	}
}

func TestASessionsCommandsGoInMessagesThatFit(t *testing.T) {
	d := newTestFrontend(t)
	open := NewCall(nil)
	d.Open(d.now, protocol.Nonce{9}, open)
	d.decideAll()
	var values []string
	for i := range 100 {
		values = append(values, fmt.Sprintf("%050d", i))
	}
	c := NewCall(texts(values...))
	d.AppendIn(d.now, open.Session, 1, c)
	messages := d.sent()
	for _, m := range messages {
		if n := len(m.(*protocol.Submit).Run.Block); n > 1000 {
			t.Errorf("a Submit with %d bytes of commands", n)
		}
	}
	for i := range messages { // each in an instance of its own
		if d.decide(messages[i]); answered(c) != (i == len(messages)-1) {
			t.Fatalf("answered %v after %d of %d messages", answered(c), i+1, len(messages))
		}
	}
	if len(c.Placed) != 100 || c.Placed[99].Index != 99 {
		t.Errorf("placed %v", c.Placed)
	}
}

// The client core's messages alias its memory. An acknowledgement and a new
// command in the same turn must not change a message that is yet to be sent.
func TestARepeatedCommandIsSentAsItWas(t *testing.T) {
	d := &testFrontend{t: t, opened: make(chan struct{})}
	d.Frontend = New(Config{
		Self: protocol.Peer{Role: protocol.RoleServer, ID: 1}, SubmitBytes: 8000,
		Nonce: func() protocol.Nonce { d.nonces++; return protocol.Nonce{d.nonces} },
	}, list.New(list.Options{}))
	want := map[protocol.Seq]string{}
	var seq protocol.Seq
	add := func(p []byte) {
		seq++
		want[seq] = string(p)
		d.Append(NewCall([][]byte{p}))
	}
	d.now = 1
	add(bytes.Repeat([]byte("a"), 2100))
	d.decideAll() // opens the session
	var first []protocol.Message
	first = append(first, d.sent()...)
	for d.queue.len() == 0 { // fill the window, one run for each turn
		add(bytes.Repeat([]byte("a"), 2100))
		first = append(first, d.sent()...)
	}
	for range 8 {
		add(bytes.Repeat([]byte("b"), 1000)) // waits for space
	}
	// The first command in the queue takes 2102 bytes in the client's arena. It
	// does not fit into [0:2102), because a block there must end before the head.
	//
	// One turn of the loop: a timeout, then an instance is applied, then a flush.
	d.now = d.now.Add(time.Second)
	d.Tick(d.now)
	// decide only commands 1 and 2, which the old leader received
	var v protocol.Value
	for _, m := range first[:2] {
		v = v.AppendRun(m.(*protocol.Submit).Run)
	}
	var e protocol.Effects
	d.list.Apply(d.list.Applied()+1, v, &e)
	d.Applied(d.now, d.list.Applied(), &e)
	last, _ := d.list.Session(d.session)
	for _, m := range d.sent() {
		s, ok := m.(*protocol.Submit)
		if !ok {
			continue
		}
		if err := s.Run.Check(); err != nil {
			t.Errorf("Submit of %d to %d: %v", s.Run.First, s.Run.Last(), err)
		}
		block := s.Run.Block
		for q := s.Run.First; q <= s.Run.Last(); q++ {
			p, rest, err := protocol.NextPayload(block)
			if err != nil {
				t.Errorf("seq %d: %v", q, err)
				break
			}
			block = rest
			if q > last && string(p) != want[q] {
				t.Errorf("seq %d (applied to %d) is sent as %d bytes %.5s, want %d bytes %.5s", q, last, len(p), p, len(want[q]), want[q])
			}
		}
	}
}

// Session IDs are easy to guess. A client that uses another one's ID must do no harm.
func TestNobodyAppendsInTheFrontEndsOwnSession(t *testing.T) {
	d := newTestFrontend(t)
	d.appends("a")
	d.decideAll()
	d.decideAll()
	for _, handle := range []protocol.SessionID{d.session, d.session << 32, d.session<<32 | 5} {
		c := NewCall(texts("evil"))
		d.AppendIn(d.now, handle, 2, c)
		d.passBarrier()
		if !errors.Is(c.Err, ErrExpired) || d.list.Length() != 1 {
			t.Errorf("handle %x: %v, %d entries", uint64(handle), c.Err, d.list.Length())
		}
	}
}

// If another client does guess the ID, the front end continues in a new session.
func TestTheFrontEndSurvivesCommandsOfOthersInItsSession(t *testing.T) {
	d := newTestFrontend(t)
	d.appends("a")
	d.decideAll()
	d.decideAll()
	d.decide(&protocol.Submit{Run: protocol.Run{Session: d.session, First: 2, Count: 1, Block: protocol.AppendPayload(nil, []byte("evil"))}})
	next := d.appends("b")
	d.decideAll()
	d.decideAll()
	if !answered(next) || next.Err != nil || d.list.Length() != 3 {
		t.Errorf("answered %v, %v, %d entries", answered(next), next.Err, d.list.Length())
	}
}

// Otherwise commands that wait for space would use up the calls that reads need.
func TestAdmittedCommandsLeaveHalfOfTheCallsToOthers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := NewAdmission(make(chan struct{}))
		ctx, cancel := context.WithTimeout(t.Context(), 200*time.Millisecond)
		defer cancel()
		admitted := 0
		for ; admitted < MaxCalls; admitted++ {
			if _, _, err := a.Begin(ctx, []byte("x")); err != nil {
				break
			}
		}
		if admitted == 0 || admitted > MaxCalls/2 {
			t.Errorf("%d commands were admitted, want at most %d", admitted, MaxCalls/2)
		}
	})
}

func TestWithdrawnCallsDoNotStay(t *testing.T) {
	d := newTestFrontend(t)
	d.decide(&protocol.Open{Nonce: protocol.Nonce{9}})
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	for n := range MaxCalls {
		c := NewCall(nil)
		c.Wait(ctx, d.opened)
		d.Open(d.now, protocol.Nonce{1, byte(n), byte(n >> 8)}, c)
		g := NewCall(texts("x"))
		g.Wait(ctx, d.opened)
		d.AppendIn(d.now, handleOf(1, protocol.Nonce{9}), 1, g)
	}
	d.TakeFinished()
	c := d.appends("x")
	if f := d.TakeFinished(); len(f) > 0 {
		t.Errorf("%v; %d calls are waiting", c.Err, d.Waiting())
	}
}

// A server that always lags still answers reads, with the same delay.
func TestReadsOfALaggingServer(t *testing.T) {
	d := newTestFrontend(t)
	c := NewCall(nil)
	d.Read(c)
	step := protocol.Time(10 * time.Millisecond)
	for n := 1; n <= 1000 && !answered(c); n++ { // ten seconds
		d.now = protocol.Time(n) * step
		if at, ok := d.Deadline(); ok && at <= d.now {
			d.Tick(d.now)
		}
		if n > 30 { // applies what the leader had applied 300 ms earlier
			d.decide()
		}
		for _, m := range d.sent() {
			if r, ok := m.(*protocol.Read); ok {
				d.Answer(d.now, &protocol.ReadAt{ID: r.ID, Instance: protocol.Instance(n)})
			}
		}
	}
	if !answered(c) {
		t.Errorf("read not answered in 10 s, want 300 ms")
	}
}

// A lagging server must not report to a client that retries that nothing was done.
func TestALaggingServerDoesNotSayThatNothingWasDone(t *testing.T) {
	d := newTestFrontend(t)
	nonce := protocol.Nonce{77}
	d.decide(&protocol.Open{Nonce: nonce})
	c := NewCall(texts("x"))
	d.AppendIn(d.now, handleOf(1, nonce), protocol.SessionWindow+1, c)
	if f := d.TakeFinished(); len(f) > 0 {
		t.Errorf("%v; want another check after a barrier", c.Err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if err := c.Wait(ctx, d.opened); !errors.Is(err, ErrUnknown) {
		t.Errorf("canceled: %v", err)
	}
	sure := NewCall(texts("x"))
	d.AppendIn(d.now, handleOf(1, nonce), protocol.SessionWindow+1, sure)
	d.passBarrier()
	if !errors.Is(sure.Err, ErrOutOfTurn) {
		t.Errorf("after a barrier: %v", sure.Err)
	}
}

// A lagging server finds the session and its commands once it has caught up.
func TestALaggingServerTakesACommandBehindABarrier(t *testing.T) {
	d := newTestFrontend(t)
	nonce := protocol.Nonce{77}
	c := NewCall(texts("x"))
	d.AppendIn(d.now, handleOf(1, nonce), 1, c)
	d.decide(&protocol.Open{Nonce: nonce}) // what the server was missing
	d.passBarrier()
	d.decideAll()
	if !answered(c) || c.Err != nil || fmt.Sprint(c.Placed) != "[{0 2}]" {
		t.Errorf("answered %v, %v, placed %v", answered(c), c.Err, c.Placed)
	}
}

func texts(values ...string) [][]byte {
	var p [][]byte
	for _, v := range values {
		p = append(p, []byte(v))
	}
	return p
}
