package links

import (
	"slices"
	"testing"
	"time"

	"paxos/protocol"
)

// end is one of two servers. Each knows the other one as 1.
type end struct {
	Table
	sent   uint64
	queue  []*protocol.LinkReport // to the other one; nil is any other message
	held   bool                   // the queue does not move
	losses []Loss
}

const messageBytes = 100

type pair struct {
	now  protocol.Time
	a, b *end
}

func newEnd(now protocol.Time, life uint64) *end {
	e := new(end)
	e.Config = Config{Life: life, Sent: func(protocol.NodeID) uint64 { return e.sent }}
	e.setPeers(now, []protocol.NodeID{1})
	return e
}

func newPair() *pair {
	p := &pair{a: newEnd(0, 1), b: newEnd(0, 2)}
	p.pass(time.Second)
	return p
}

func (e *end) put(r *protocol.LinkReport) {
	if r != nil {
		r.Sent = e.sent
	}
	e.sent += messageBytes
	e.queue = append(e.queue, r)
}

func (e *end) turn(now protocol.Time, other *end) {
	for ; !other.held && len(other.queue) > 0; other.queue = other.queue[1:] {
		if r := other.queue[0]; r != nil {
			if loss, _ := e.step(now, 1, *r); loss != None {
				e.losses = append(e.losses, loss)
			}
		}
		e.Arrived(now, 1, messageBytes)
	}
	var out protocol.Output
	e.report(now, func(*protocol.LinkReport) {}, &out)
	for _, s := range out.Now {
		e.put(s.Msg.(*protocol.LinkReport))
	}
}

func (p *pair) pass(d time.Duration) {
	for range d.Milliseconds() {
		p.now = p.now.Add(time.Millisecond)
		p.a.turn(p.now, p.b)
		p.b.turn(p.now, p.a)
	}
}

func TestEachLossIsPassedOnOnceAndADelayIsNot(t *testing.T) {
	for name, c := range map[string]struct {
		event func(*pair)
		a, b  []Loss
	}{
		"delayed":   {event: func(p *pair) { p.a.held = true; p.a.put(nil); p.pass(9 * time.Second) }},
		"shed":      {func(p *pair) { p.a.sent += 7 }, []Loss{Lost}, []Loss{Lost}},
		"both ways": {func(p *pair) { p.a.sent += 7; p.b.sent += 7 }, []Loss{Lost}, []Loss{Lost}},
		"refused":   {func(p *pair) { p.b.To(1).Refuse() }, []Loss{Refused}, nil},
		"restarted": {func(p *pair) { p.b = newEnd(p.now, 3) }, []Loss{Lost}, []Loss{Lost}},
	} {
		p := newPair()
		c.event(p)
		p.a.held = false
		if p.pass(time.Second); !slices.Equal(p.a.losses, c.a) || !slices.Equal(p.b.losses, c.b) {
			t.Errorf("%s: the losses are %v and %v, want %v and %v", name, p.a.losses, p.b.losses, c.a, c.b)
		}
	}
}

func TestNoCopyJoinsAQueueThatHasNotMoved(t *testing.T) {
	p := newPair()
	p.a.held = true
	p.pass(time.Second)
	p.b.To(1).Refuse()
	p.pass(time.Second)
	p.b.step(p.now, 1, *p.a.queue[0]) // from before the refusal
	if p.pass(time.Second); len(p.a.losses) != 0 {
		t.Errorf("the losses are %v", p.a.losses)
	}
}

func TestAQueuedReportIsNotTakenForARecentOne(t *testing.T) {
	p := newPair()
	if l := p.b.To(1); l.Slow(p.now) || l.RoundTrip(p.now) != time.Millisecond {
		t.Errorf("the round trip of a healthy link is %v", l.RoundTrip(p.now))
	}
	p.a.held = true
	p.pass(14 * time.Second)
	oldest := p.a.queue[0]
	p.b.step(p.now, 1, *oldest)
	if l := p.b.To(1); !l.Slow(p.now) {
		t.Errorf("the receiver has a round trip of %v", l.RoundTrip(p.now))
	}
	if l := p.a.To(1); !l.Slow(p.now) || l.Backlog() < uint64(len(p.a.queue)-1)*messageBytes {
		t.Errorf("the sender has a round trip of %v, and a backlog of %d bytes", l.RoundTrip(p.now), l.Backlog())
	}
}

func TestAPeerIsNotFitByAReportOfAnEarlierConnection(t *testing.T) {
	p := newPair()
	l := p.a.To(1)
	l.Last.Fit = true
	p.a.disconnected(1)
	if p.a.Arrived(p.now, 1, messageBytes); l.Silent(p.now) || l.Last.Fit {
		t.Errorf("silent: %v, fit: %v", l.Silent(p.now), l.Last.Fit)
	}
}

func TestFreshnessIsATimeOfThePeersPresentLife(t *testing.T) {
	p := newPair()
	confirmed := p.now
	p.pass(time.Second)
	p.a.To(1).Fresh(confirmed)
	p.pass(time.Millisecond)
	if got := p.b.To(1).Last.Fresh; got >= confirmed || confirmed.Sub(got) > Every {
		t.Errorf("fresh as of %v, want the last report before %v", got.Sub(0), confirmed.Sub(0))
	}
	p.b = newEnd(p.now, 3)
	if p.pass(time.Second); p.b.To(1).Last.Fresh != 0 {
		t.Error("the time of an earlier life counts")
	}
}
