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
	d.sent()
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
	for _, m := range d.appendLong(2)[:30] {
		d.decide(m)
		repeated += d.pass(90)
	}
	if repeated != 100 {
		t.Errorf("%d messages were repeated, want the 100 that were lost", repeated)
	}
}

func TestALeaderThatIsElectedAgainGetsAppendsOnceAndWithoutTheBackOff(t *testing.T) {
	d := newTestFrontend(t)
	d.appendLong(1)
	d.pass(10_000)
	d.ballot.Round++
	if sent, early, due := len(d.sent()), d.pass(1999), d.pass(1); sent != 100 || early != 0 || due != 100 {
		t.Errorf("%d messages at once, %d within 2 s and %d at their end; want 100, 0 and 100", sent, early, due)
	}
}

func TestALeaderThatReturnsGetsCopiesOnlyAfterALoss(t *testing.T) {
	for lost, want := range map[protocol.NodeID]int{1: 100, 2: 0} {
		d := newTestFrontend(t)
		d.appendLong(1)
		d.Resend(lost)
		d.Flush(d.now, protocol.Ballot{})
		if sent := d.sent(); len(sent) != want {
			t.Errorf("messages to server %d were lost: %d were repeated, want %d", lost, len(sent), want)
		}
	}
}

func TestTheLastResortBacksOff(t *testing.T) {
	d := newTestFrontend(t)
	d.appendLong(1)
	for _, ms := range []time.Duration{2000, 4000, 8000, 8000} {
		if early, due := d.pass(ms-1), d.pass(1); early != 0 || due != 100 {
			t.Fatalf("%d messages were repeated within %d ms, and %d at their end; want 0 and 100", early, ms, due)
		}
	}
}

func TestAServerThatIsBehindRepeatsNothing(t *testing.T) {
	d := newTestFrontend(t)
	d.appendLong(1)
	d.SetBehind(true)
	behind := d.pass(10_000)
	d.SetBehind(false)
	if later := d.pass(100); behind != 0 || later != 100 {
		t.Errorf("%d messages were repeated while it was behind and %d afterwards, want 0 and 100", behind, later)
	}
}
