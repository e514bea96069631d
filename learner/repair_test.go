package learner

import (
	"testing"
	"time"

	"paxos/internal/lab/transcript/args"
	"paxos/protocol"
)

// lagging is a learner whose three peers report their links.
type lagging struct {
	*Learner
	now  protocol.Time
	asks []*protocol.Ask
}

// newLagging returns a learner that has heard of that many decided instances 10 ms ago.
func newLagging(decided protocol.Instance) *lagging {
	l := &lagging{Learner: New(Config{Self: self, Quorum: members(3), Peers: peers(3), Reliable: true}, 0, nil)}
	for _, p := range peers(3) {
		l.hear(protocol.Sender{Peer: p}, &protocol.LinkReport{})
	}
	l.hear(leader, &protocol.Heartbeat{Ballot: args.Ballot("1.1"), Decided: decided})
	l.pass(10)
	return l
}

func (l *lagging) take(out *protocol.Output) {
	for _, s := range out.Now {
		if s.Msg.Type() != protocol.TypePing {
			l.asks = append(l.asks, s.Msg.(*protocol.Ask))
		}
	}
}

func (l *lagging) hear(from protocol.Sender, m protocol.Message) {
	var out protocol.Output
	l.Step(l.now, from, m, &out)
	l.take(&out)
}

// pass lets time pass, and returns the number of all Asks so far.
func (l *lagging) pass(ms int) int {
	for range ms {
		var out protocol.Output
		l.now = l.now.Add(time.Millisecond)
		l.Tick(l.now, &out)
		l.take(&out)
	}
	return len(l.asks)
}

func (l *lagging) asked() protocol.Sender { return protocol.Sender{Peer: l.asks[0].Target} }

func TestAPeerInContactIsAskedAgainOnlyAsALastResort(t *testing.T) {
	l := newLagging(1e6)
	l.pass(500)
	l.hear(l.asked(), &protocol.Decided{Decisions: []protocol.Decision{{Instance: 1}}})
	if early, late := l.pass(1990), l.pass(200); early != 1 || late < 2 {
		t.Errorf("%d Asks within 2 s of the last page, and %d soon after", early, late)
	}
}

func TestALearnerStopsWaitingForAnAnswerThatWillNotCome(t *testing.T) {
	for name, event := range map[string]func(*lagging){
		"a loss":           func(l *lagging) { l.Resend(l.now, l.asked().ID) },
		"the answer's end": func(l *lagging) { l.hear(l.asked(), &protocol.Decided{}) },
		"a trim after progress": func(l *lagging) {
			l.hear(leader, &protocol.Decided{Decisions: []protocol.Decision{{Instance: 1}}})
			l.hear(l.asked(), &protocol.Trimmed{Trim: 500})
		},
		"a new leader": func(l *lagging) { l.hear(leader, &protocol.Heartbeat{Ballot: args.Ballot("2.2")}) },
	} {
		l := newLagging(1e6)
		if event(l); l.pass(20) != 2 {
			t.Errorf("%s: %d Asks, want 2", name, len(l.asks))
		}
	}
}

func TestDisconnectionsDoNotPostponeARequest(t *testing.T) {
	l := newLagging(1e6)
	for range 20 {
		l.Resend(l.now, l.asked().ID)
		l.pass(1)
	}
	if len(l.asks) < 2 {
		t.Error("the request was not repeated")
	}
}

func TestValuesThatAreQueuedAtTheLeaderAreNotRequested(t *testing.T) {
	l := newLagging(0)
	l.hear(acceptor(2), &protocol.Decided{Applied: 50})
	if early, late := l.pass(900), l.pass(300); early != 0 || late == 0 {
		t.Errorf("%d Asks while the leader was heard, and %d afterwards", early, late)
	}
}

func TestTheInstancesAfterAnExpectedCheckpointAreRequestedMeanwhile(t *testing.T) {
	l := newLagging(100)
	l.Expect(90)
	if n := l.pass(10); l.asks[n-1].Span != (protocol.Span{First: 91, Last: 100}) {
		t.Errorf("the last Ask is for %v", l.asks[n-1].Span)
	}
	l.Expect(0)
	if n := l.pass(2200); l.asks[n-1].Span.First != 1 {
		t.Errorf("after a failed transfer, the last Ask is for %v", l.asks[n-1].Span)
	}
}

// A newcomer's list does not show yet which of its peers is a witness.
func TestAProcessWithoutDecisionsEndsItsAnswer(t *testing.T) {
	var out protocol.Output
	newLagging(0).Step(0, acceptor(2), &protocol.Ask{Target: self.Peer, Span: protocol.Span{First: 1, Last: 9}}, &out)
	if len(out.Now) != 1 || out.Now[0].Msg.Type() != protocol.TypeDecided {
		t.Errorf("the answer is %v", out.Now)
	}
}

// laggingOnDatagrams returns a learner that has just sent its first Ask.
func laggingOnDatagrams() *lagging {
	l := &lagging{Learner: New(Config{Self: self, Quorum: members(3), Peers: peers(3)}, 0, nil)}
	l.hear(leader, &protocol.Heartbeat{Ballot: args.Ballot("1.1"), Decided: 1e6})
	for len(l.asks) == 0 {
		l.pass(1)
	}
	return l
}

func TestTheSlowPagesOfOneAnswerDoNotEachCauseARequest(t *testing.T) {
	l := laggingOnDatagrams()
	for i := range protocol.Instance(20) {
		l.hear(l.asked(), &protocol.Decided{Applied: 1e6, Decisions: []protocol.Decision{{Instance: i + 1}}})
		l.pass(8)
	}
	if len(l.asks) > 3 {
		t.Errorf("%d Asks for 20 pages", len(l.asks))
	}
}

func TestPagesForOthersDoNotDelayALearner(t *testing.T) {
	l := laggingOnDatagrams()
	for range 50 {
		l.hear(l.asked(), &protocol.Decided{Decisions: []protocol.Decision{{Instance: 900}}})
		l.pass(1)
	}
	if len(l.asks) < 2 {
		t.Error("the request was not repeated")
	}
}

func TestALearnerUnderLossDoesNotWaitForASlowSync(t *testing.T) {
	l := laggingOnDatagrams()
	for range 100 {
		l.hear(l.asked(), &protocol.Ping{At: l.now, Answer: true})
	}
	if l.pass(10); l.repair.timer.Wait(0) != l.cfg.askDelay {
		t.Errorf("the wait is %v", l.repair.timer.Wait(0))
	}
}
