package frontend

import (
	"slices"
	"strings"
	"testing"
	"time"

	"paxos/protocol"
)

// appendLong opens a session, and appends 100 commands in it that fill a Submit each. It returns these.
func (d *testFrontend) appendLong(nonce byte) []protocol.Message {
	if d.sent(); d.now == 0 {
		d.now = d.now.Add(eagerFor) // the first leader is not new any more
	}
	open := NewCall(nil)
	d.Open(d.now, protocol.Nonce{100, nonce}, open)
	d.decideAll()
	d.AppendIn(d.now, open.Session, 1, NewCall(texts(slices.Repeat([]string{strings.Repeat("x", 900)}, 100)...)))
	return d.sent()
}

// pass lets time pass, and returns the number of messages that are sent meanwhile.
func (d *testFrontend) pass(ms time.Duration) (sent int) {
	end := d.now.Add(ms * time.Millisecond)
	for at, ok := d.Deadline(); ok && at <= end; at, ok = d.Deadline() {
		d.now = at
		d.Tick(at)
		sent += len(d.sent())
	}
	d.now = end
	return sent
}

func TestAppendsAreNotRepeatedWhileTheyOrEarlierOnesAdvance(t *testing.T) {
	d := newTestFrontend(t)
	for i, m := range slices.Concat(d.appendLong(1), d.appendLong(2)) {
		if n := d.pass(90); n > 0 {
			t.Fatalf("%d messages were repeated before number %d arrived", n, i+1)
		}
		d.decide(m)
	}
}

func TestAnAppendThatWasOvertakenIsRepeated(t *testing.T) {
	d := newTestFrontend(t)
	d.appendLong(1) // lost
	repeated := 0
	for _, m := range d.appendLong(2)[:4] {
		d.decide(m)
		repeated += d.pass(90)
	}
	if repeated != 100 {
		t.Errorf("%d messages were repeated, want the 100 that were lost", repeated)
	}
}

func TestALeaderThatIsElectedAgainGetsAppendsWithoutTheBackOff(t *testing.T) {
	d := newTestFrontend(t)
	d.appendLong(1)
	d.pass(10_000)
	d.ballot.Round++
	sent := d.sent()
	if again := d.pass(300); len(sent) != 100 || again != 300 {
		t.Errorf("%d messages at once and %d within 300 ms, want 100 each 100 ms", len(sent), again)
	}
	d.decide(sent[0]) // it has caught up, and admits commands
	if early, due := d.pass(299), d.pass(1); early != 0 || due != 100 {
		t.Errorf("%d messages within the usual interval and %d at its end, want 0 and 100", early, due)
	}
}

func TestANewLeaderThatAdmitsNothingGetsFewCopies(t *testing.T) {
	d := newTestFrontend(t)
	d.appendLong(1)
	d.ballot.Round++
	d.sent()
	d.pass(5000)
	if n := d.pass(2000); n != 100 {
		t.Errorf("%d messages were repeated within 2 s, want 100", n)
	}
}

func TestALeaderThatReturnsGetsCopiesOnlyIfItsConnectionEnded(t *testing.T) {
	for disconnected, want := range map[protocol.NodeID]int{1: 100, 2: 0} {
		d := newTestFrontend(t)
		d.appendLong(1)
		d.Disconnected(disconnected)
		d.Flush(d.now, protocol.Ballot{})
		if sent := d.sent(); len(sent) != want {
			t.Errorf("server %d was disconnected: %d messages were repeated, want %d", disconnected, len(sent), want)
		}
	}
}

func TestLongAppendsAreRepeatedAtGrowingIntervals(t *testing.T) {
	d := newTestFrontend(t)
	first := d.appendLong(1)
	for _, ms := range []time.Duration{300, 500, 1000, 2000, 2000} {
		if early, due := d.pass(ms-1), d.pass(1); early != 0 || due != 100 {
			t.Fatalf("%d messages were repeated within %d ms, and %d at their end; want 0 and 100", early, ms, due)
		}
	}
	d.decide(first...)
	d.decide(d.appendLong(2)[0]) // sent once
	if n := d.pass(400); n != 100 {
		t.Errorf("%d messages were repeated after the usual interval, want 100", n)
	}
}
