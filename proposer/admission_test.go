package proposer

import (
	"fmt"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"paxos/protocol"
)

// TestAdmissionKeepsEverySessionInOrder checks that no proposed value makes
// the list skip a command, even if runs of any session are lost, repeated,
// overlapping or out of order, and that commands that are sent often enough
// are applied. The reference model is the list's own rule: seq == last+1.
func TestAdmissionKeepsEverySessionInOrder(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		d := newDriver(t, rapid.IntRange(64, 400).Draw(rt, "value bytes"))
		d.list.last[1], d.list.last[2] = 0, 0
		for range rapid.IntRange(1, 80).Draw(rt, "steps") {
			switch rapid.IntRange(0, 9).Draw(rt, "step") {
			case 0, 1:
				d.settle(1)
			case 2:
				d.flush()
			default:
				session := rapid.IntRange(1, 2).Draw(rt, "session")
				first := rapid.IntRange(1, 40).Draw(rt, "first")
				count := rapid.IntRange(1, 12).Draw(rt, "count")
				d.submit(makeRun(session, first, count, rapid.IntRange(1, 30).Draw(rt, "size")))
			}
			d.check(rt)
		}
		for range 12 { // the clients continue until everything is applied, including early runs
			for session := 1; session <= 2; session++ {
				d.submit(makeRun(session, int(d.list.last[protocol.SessionID(session)])+1, 5, 3))
			}
			d.drain()
			d.check(rt)
		}
		for session := protocol.SessionID(1); session <= 2; session++ {
			if d.list.last[session] < 60 {
				rt.Fatalf("session %d is applied only up to %d", session, d.list.last[session])
			}
		}
		if n := d.queued(); n != 0 {
			rt.Fatalf("%d bytes are counted as queued, but the queue is empty", n)
		}
	})
}

// driver is a leader whose acceptors accept everything when settle is called.
type driver struct {
	p     *Proposer
	list  *listModel
	open  []*protocol.Accept // sent, not yet decided
	skips int
	most  int // bytes of the largest value
	acks  map[protocol.SessionID]protocol.Seq
}

func newDriver(t testing.TB, valueBytes int) *driver {
	return newDriverFor(t, Config{ValueBytes: valueBytes})
}

func newDriverFor(t testing.TB, cfg Config) *driver {
	d := &driver{list: newListModel(), acks: make(map[protocol.SessionID]protocol.Seq)}
	d.p = leader3(t, cfg, d.list)
	return d
}

func (d *driver) queued() int { return d.p.Stats().Queued }

func (d *driver) submit(r protocol.Run) {
	d.p.Step(0, protocol.Sender{}, &protocol.Submit{Run: r}, new(protocol.Output))
}

func (d *driver) flush() {
	var out protocol.Output
	d.p.Flush(0, &out)
	d.take(&out)
}

func (d *driver) take(out *protocol.Output) {
	for _, s := range out.Now {
		switch m := s.Msg.(type) {
		case *protocol.Accept:
			d.open = append(d.open, m)
			d.most = max(d.most, len(m.Value))
		case *protocol.Acks:
			for _, a := range m.Acks {
				d.acks[a.Session] = max(d.acks[a.Session], a.Through)
			}
		}
	}
}

// settle decides and applies the n oldest open values.
func (d *driver) settle(n int) {
	for ; n > 0 && len(d.open) > 0; n-- {
		a := d.open[0]
		d.open = d.open[1:]
		var out protocol.Output
		span := []protocol.Span{{First: a.Instance, Last: a.Instance}}
		for id := 1; id <= 2; id++ {
			d.p.Step(0, storeOf(id), &protocol.Accepted{Ballot: a.Ballot, Spans: span}, &out)
		}
		e := d.list.apply(a.Value)
		d.skips += len(e.Skipped)
		d.p.Applied(0, a.Instance, e, &out)
		d.p.Flush(0, &out)
		d.take(&out)
	}
}

func (d *driver) drain() {
	d.flush()
	for len(d.open) > 0 {
		d.settle(1)
	}
}

func (d *driver) check(t interface{ Fatalf(string, ...any) }) {
	if d.skips > 0 {
		t.Fatalf("a command was admitted out of order: %v", d.list.log)
	}
	for session, through := range d.acks {
		if through > d.list.last[session] {
			t.Fatalf("session %d: %d acknowledged, %d applied", session, through, d.list.last[session])
		}
	}
	if d.most > d.p.cfg.ValueBytes {
		t.Fatalf("a value of %d bytes, the limit is %d", d.most, d.p.cfg.ValueBytes)
	}
}

// A client with a larger MTU may send a command that fits into no value. The
// network would always refuse its Accept, so the command is dropped and counted.
func TestACommandThatFitsNoValueIsDropped(t *testing.T) {
	d := newDriver(t, 100)
	longest := 100 - protocol.ItemOverhead - 1 // the length takes one byte
	d.list.last[1], d.list.last[2] = 0, 0
	d.submit(makeRun(1, 1, 2, longest))
	d.submit(makeRun(1, 3, 1, longest+1))
	long := makeRun(1, 3, 2, 30)
	long.Count, long.Block = 3, protocol.AppendPayload(long.Block, make([]byte, longest+1))
	d.submit(long)
	d.submit(makeRun(2, 2, 1, longest+1)) // early
	d.submit(makeRun(3, 1, 1, longest+1)) // of a session that must be probed
	d.drain()
	d.check(t)
	if s := d.p.Stats(); d.list.last[1] != 2 || s.TooLong != 4 || s.Dropped != 0 || d.queued() != 0 {
		t.Fatalf("applied up to %d, %d too long, %d dropped, %d bytes queued", d.list.last[1], s.TooLong, s.Dropped, d.queued())
	}
	d.list.last[1] = 3 // another leader has committed it
	d.submit(makeRun(1, 3, 1, longest+1))
	d.drain()
	if d.acks[1] != 3 || d.p.Stats().TooLong != 4 {
		t.Fatalf("acknowledged up to %d, %d too long", d.acks[1], d.p.Stats().TooLong)
	}
	rest := makeRun(1, 3, 1, longest+1) // sent again, with the commands after it
	rest.Count, rest.Block = 3, append(rest.Block, makeRun(1, 4, 2, 30).Block...)
	d.submit(rest)
	d.drain()
	if d.list.last[1] != 5 {
		t.Fatalf("the session should continue, but is applied up to %d", d.list.last[1])
	}
}

func TestQueueIsBounded(t *testing.T) {
	d := newDriverFor(t, Config{ValueBytes: 1000, QueueBytes: 10_000})
	for session := 1; session <= 200; session++ {
		d.list.last[protocol.SessionID(session)] = 0
		d.submit(makeRun(session, 1, 3, 100))
		if d.queued() > 10_000 {
			t.Fatalf("%d bytes queued", d.queued())
		}
	}
	if s := d.p.Stats(); s.Dropped == 0 {
		t.Fatal("nothing was dropped")
	}
	d.drain()
	if d.queued() != 0 || d.p.admit.QueuedBytes() != 0 {
		t.Fatalf("%d and %d bytes left of an empty queue", d.queued(), d.p.admit.QueuedBytes())
	}
}

// A follower can learn a decision before the leader, and then sends the next window.
func TestASessionsWindowBeginsAtItsCursor(t *testing.T) {
	d := newDriver(t, 1000)
	d.list.last[1] = 10
	d.submit(makeRun(1, 11, protocol.SessionWindow, 1))
	d.submit(makeRun(1, 11+2*protocol.SessionWindow, 1, 1)) // no client may send this yet
	d.submit(makeRun(1, 11+protocol.SessionWindow, protocol.SessionWindow, 1))
	d.drain()
	if got, dropped := d.list.last[1], d.p.Stats().Dropped; got != 10+2*protocol.SessionWindow || dropped != 1 {
		t.Fatalf("applied up to %d, and %d runs dropped", got, dropped)
	}
}

func TestCheckpointVoidsCursors(t *testing.T) {
	d := newDriver(t, 1000)
	d.list.last[1] = 0
	d.submit(makeRun(1, 1, 5, 4))
	d.flush()
	d.list.last[1] = 5 // the checkpoint includes them
	d.p.Applied(0, d.open[0].Instance, nil, new(protocol.Output))
	d.open = nil
	d.submit(makeRun(1, 1, 7, 4))
	d.drain()
	if d.list.last[1] != 7 || d.skips > 0 {
		t.Fatalf("applied up to %d with %d skips", d.list.last[1], d.skips)
	}
}

func TestAcksAreSplitBySize(t *testing.T) {
	d := newDriver(t, 200)
	e := &protocol.Effects{}
	for i := range 100 {
		e.Advanced = append(e.Advanced, protocol.Ack{Session: protocol.SessionID(100 - i/2), Through: protocol.Seq(i + 1)})
	}
	var out protocol.Output
	d.p.admit.Applied(e, 0, &out)
	d.p.Flush(0, &out)
	var got []string
	total := 0
	for _, s := range out.Now {
		m := s.Msg.(*protocol.Acks)
		total += len(m.Acks)
		if n := len(protocol.AppendMessage(nil, 1, protocol.Sender{}, m)); n > 200+protocol.FrameOverhead {
			t.Fatalf("a message of %d bytes", n)
		}
		got = append(got, fmt.Sprint(len(m.Acks)))
	}
	if total != 50 || strings.Join(got, " ") != "10 10 10 10 10" {
		t.Fatalf("messages of %v acks", got)
	}
}

func TestTheRemainderAfterAFullValueDoesNotWait(t *testing.T) {
	d := newDriverFor(t, Config{ValueBytes: 1000})
	d.list.last[1] = 0
	d.submit(makeRun(1, 1, 20, 100)) // two values of nine commands, and two more
	d.flush()
	if len(d.open) != 3 || d.queued() != 0 {
		t.Errorf("%d values were proposed, and %d bytes wait; want 3 and 0", len(d.open), d.queued())
	}
	d.submit(makeRun(1, 21, 2, 100))
	d.flush()
	if len(d.open) != 3 {
		t.Errorf("%d values were proposed: a small one on its own should wait for those in flight", len(d.open))
	}
}

// A follower can learn of a session before the leader, and sends its commands at once.
func TestCommandsThatOvertakeTheOpeningOfTheirSessionAreKept(t *testing.T) {
	d := newDriver(t, 1000)
	delete(d.list.last, 7)
	d.submit(makeRun(7, 1, 3, 1))
	d.submit(makeRun(7, 4, 3, 1))
	d.list.last[7] = 0
	d.p.admit.Applied(&protocol.Effects{Opened: []protocol.Opened{{Session: 7}}}, 0, new(protocol.Output))
	if d.drain(); d.list.last[7] != 6 {
		t.Errorf("applied up to %d, want 6", d.list.last[7])
	}
}
