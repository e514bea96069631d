package proposer

import (
	"slices"
	"testing"
	"time"

	"paxos/protocol"
)

// loaded is a leader that always has commands to propose. Acceptors
// 1 and 2 answer within a millisecond. Acceptor 3 reads at a given
// rate, and loses what does not fit into its receive buffer.
type loaded struct {
	p       *Proposer
	list    *listModel
	now     protocol.Time
	next    int                // the next command to submit
	buffer  []*protocol.Accept // of acceptor 3
	bytes   int                // in the buffer
	lost    int                // Accepts that did not fit into the buffer
	decided int                // bytes
}

const (
	offeredBytes = 100_000 // by each acceptor; half of its receive buffer
	fastest      = 18_000  // bytes per millisecond that the majority accepts
	commandBytes = 900     // one command fills a value
	queued       = 50      // commands that are submitted and not applied; more than the leader's window
)

func newLoaded(t *testing.T) *loaded {
	l := &loaded{list: newListModel(), next: 1}
	l.list.last[1] = 0
	l.p = leader3(t, Config{ValueBytes: 1000, WindowBytes: 20_000}, l.list)
	l.answerHeartbeat(0)
	return l
}

// The leader reports the others as they last answered.
func TestTheLeaderKnowsItsFollowers(t *testing.T) {
	l := newLoaded(t)
	l.now = l.now.Add(time.Second)
	l.answerHeartbeat(0)
	l.p.Step(l.now, storeOf(2), &protocol.HeartbeatAck{Ballot: l.p.ballot, Applied: 7, Low: true}, new(protocol.Output))
	want := []Follower{{ID: 1}, {ID: 2, Applied: 7, Low: true}, {ID: 3}}
	if got := l.p.Followers(); !slices.Equal(got, want) {
		t.Errorf("%+v, want %+v", got, want)
	}
	l.p.state = standby
	if got := l.p.Followers(); got != nil {
		t.Errorf("a follower reports %+v", got)
	}
}

func (l *loaded) answerHeartbeat(round uint64) {
	for id := 1; id <= 3; id++ {
		l.p.Step(l.now, storeOf(id), &protocol.HeartbeatAck{Ballot: l.p.ballot, Round: round, Window: offeredBytes}, new(protocol.Output))
	}
}

// run simulates a duration in which acceptor 3 reads the given number
// of bytes per millisecond. It returns the number of bytes decided.
func (l *loaded) run(d time.Duration, reads int) int {
	before := l.decided
	for end := l.now.Add(d); l.now < end; l.now = l.now.Add(time.Millisecond) {
		for l.next <= int(l.list.last[1])+queued {
			l.p.Step(l.now, protocol.Sender{}, &protocol.Submit{Run: makeRun(1, l.next, 1, commandBytes)}, new(protocol.Output))
			l.next++
		}
		var out protocol.Output
		l.p.Tick(l.now, &out)
		l.p.Flush(l.now, &out)
		for _, s := range out.Now {
			switch m := s.Msg.(type) {
			case *protocol.Heartbeat:
				l.answerHeartbeat(m.Round)
			case *protocol.Accept:
				l.hear(m)
			}
		}
		l.read(reads)
	}
	return l.decided - before
}

// hear has the majority accept a value, which is then applied, and acceptor 3 buffer it.
func (l *loaded) hear(a *protocol.Accept) {
	if l.bytes+acceptCost(a.Value) > 2*offeredBytes {
		l.lost++
	} else {
		l.buffer, l.bytes = append(l.buffer, a), l.bytes+acceptCost(a.Value)
	}
	for id := 1; id <= 2; id++ {
		l.accepted(id, a)
	}
	if a.Instance > l.p.applied {
		l.decided += len(a.Value)
		l.p.Applied(l.now, a.Instance, l.list.apply(a.Value), new(protocol.Output))
		l.list.log = l.list.log[:0] // no test reads it
	}
}

func (l *loaded) accepted(id int, a *protocol.Accept) {
	span := protocol.Span{First: a.Instance, Last: a.Instance}
	l.p.Step(l.now, storeOf(id), &protocol.Accepted{Ballot: a.Ballot, Spans: []protocol.Span{span}}, new(protocol.Output))
}

// read has acceptor 3 accept up to the given number of bytes from its buffer.
func (l *loaded) read(bytes int) {
	for len(l.buffer) > 0 && bytes > 0 {
		a := l.buffer[0]
		l.buffer = l.buffer[1:]
		l.bytes -= acceptCost(a.Value)
		bytes -= acceptCost(a.Value)
		l.accepted(3, a)
	}
}

func TestASlowAcceptorLosesNothing(t *testing.T) {
	l := newLoaded(t)
	for range 5 {
		l.run(100*time.Millisecond, 0) // acceptor 3 waits for its disk
		l.run(200*time.Millisecond, 2*fastest)
	}
	if l.lost > 0 {
		t.Errorf("%d Accepts did not fit into the receive buffer of acceptor 3", l.lost)
	}
}

func TestAPausedAcceptorSlowsTheLeaderForLimitedTime(t *testing.T) {
	const period = 2 * slowAcceptorTimeout
	l := newLoaded(t)
	full := l.run(period, 2*fastest)
	paused := l.run(period, 0)
	if lost := period * time.Duration(full-paused) / time.Duration(full); lost > slowAcceptorTimeout {
		t.Errorf("%d bytes decided in %s with acceptor 3, %d in the next %s without it: %s lost", full, period, paused, period, lost)
	}
	if l.lost == 0 {
		t.Error("the receive buffer of acceptor 3 never overflowed: the test proves nothing")
	}
	if later := l.run(period, 0); later < full*99/100 {
		t.Errorf("%d bytes were decided in the %s after, want %d", later, period, full)
	}
}

func TestAnAcceptorThatHasCaughtUpIsWaitedForAgain(t *testing.T) {
	l := newLoaded(t)
	l.run(2*slowAcceptorTimeout, 0)
	l.run(2*slowAcceptorTimeout, 2*fastest)
	l.lost = 0
	l.run(100*time.Millisecond, 0)
	if l.lost > 0 {
		t.Errorf("%d Accepts did not fit into the receive buffer of acceptor 3", l.lost)
	}
}

func TestHighInstancesAreCountedOn32Bits(t *testing.T) {
	for _, first := range []protocol.Instance{1<<31 - 2, 1<<32 - 2} {
		s := newLeadership(windowConfig(t)).slowest
		for i := range protocol.Instance(5) {
			s.proposed(first+i, 100)
		}
		if got := s.between(first+3, first+5); got != 200 {
			t.Errorf("from instance %d: %d bytes, want 200", first, got)
		}
	}
}

func TestALargeWindowShrinksForASlowAcceptorOn32Bits(t *testing.T) {
	const window = 1 << 20
	cfg := windowConfig(t)
	cfg.WindowBytes = window
	l := newLeadership(cfg)
	l.slowest.proposed(1, window*3/4)
	l.next, l.acceptors[0].window = 2, window
	if l.waitForSlowest(1); l.open != window/2 {
		t.Errorf("%d bytes are open, want %d", l.open, window/2)
	}
}

func TestAHugeReceiveWindowDoesNotLimitTheLeaderOn32Bits(t *testing.T) {
	l := newLoaded(t)
	l.p.Step(l.now, storeOf(2), &protocol.HeartbeatAck{Ballot: l.p.ballot, Window: 3 << 30}, new(protocol.Output))
	if w := l.p.lead.window; w.limit != w.maxBytes {
		t.Errorf("limit %d, want %d", w.limit, w.maxBytes)
	}
}
