package learner

import (
	"testing"
	"time"

	"paxos/internal/verify/transcript/args"
	"paxos/protocol"
)

// lagging is a learner that knows of a million decided instances, and has asked for the first ones.
type lagging struct {
	*Learner
	now protocol.Time
}

func newLagging(reliable bool) *lagging {
	l := &lagging{Learner: New(Config{Self: self, Quorum: members(3), Peers: peers(3), Reliable: reliable}, 0, nil)}
	l.Step(0, leader, &protocol.Heartbeat{Ballot: args.Ballot("1.1"), Decided: 1e6}, new(protocol.Output))
	l.timeOut()
	return l
}

// page delivers the decision of instance i after a pause.
func (l *lagging) page(pause time.Duration, i protocol.Instance) {
	l.now = l.now.Add(pause)
	l.Step(l.now, acceptor(1), &protocol.Decided{Decisions: []protocol.Decision{{Instance: i}}}, new(protocol.Output))
}

// wait returns how long the learner waits before it asks again.
func (l *lagging) wait() time.Duration {
	at, _ := l.Deadline()
	return at.Sub(l.now)
}

func (l *lagging) timeOut() {
	l.now = l.now.Add(l.wait())
	l.Tick(l.now, new(protocol.Output))
}

// newPatient returns a lagging learner that has received a copy of a page after a pause.
func newPatient(reliable bool, pause time.Duration) *lagging {
	l := newLagging(reliable)
	l.page(0, 1)
	l.page(pause, 1)
	return l
}

func TestACopyOfAnAnswerMakesALearnerWaitLonger(t *testing.T) {
	for pause, want := range map[time.Duration]time.Duration{0: 3 * time.Millisecond, 20 * time.Millisecond: 60 * time.Millisecond, time.Minute: maxPatience} {
		if got := newPatient(true, pause).wait(); got != want {
			t.Errorf("after a copy that took %v, it waits %v, want %v", pause, got, want)
		}
	}
	l := newLagging(true)
	if l.page(time.Second, 1); l.wait() != 3*time.Millisecond {
		t.Errorf("after a late answer, which may replace a lost one, it waits %v", l.wait())
	}
}

func TestCopiesOnAMulticastGroupDoNotDelayALearner(t *testing.T) {
	if got := newPatient(false, 2*time.Millisecond).wait(); got != time.Millisecond {
		t.Errorf("it waits %v, want the rest of its 3 ms", got)
	}
}

func TestALearnersPatienceEnds(t *testing.T) {
	l := newPatient(true, time.Second)
	for range 4 {
		l.timeOut()
	}
	if l.page(0, 2); l.wait() > maxPatience/16 {
		t.Errorf("after four timeouts it waits %v", l.wait())
	}
	l = newPatient(true, time.Second)
	if l.Disconnected(l.now); l.wait() != 3*time.Millisecond {
		t.Errorf("after a disconnection it waits %v", l.wait())
	}
}

func TestDisconnectionsDoNotPostponeARequest(t *testing.T) {
	l := newLagging(true)
	due := l.now.Add(l.wait())
	for ; l.now < due; l.now = l.now.Add(time.Millisecond) {
		l.Disconnected(l.now)
	}
	if l.wait() > 0 {
		t.Errorf("the request is due %v later than without them", l.wait())
	}
}

func TestALearnerIsPatientOnlySoonAfterAnAnswer(t *testing.T) {
	for quiet, want := range map[time.Duration]time.Duration{maxPatience: maxPatience, time.Minute: 3 * time.Millisecond} {
		l := &lagging{Learner: New(Config{Self: self, Quorum: members(3), Peers: peers(3), Reliable: true}, 0, nil)}
		l.page(time.Hour, 1)
		l.page(time.Second, 1)
		l.now = l.now.Add(quiet)
		l.Step(l.now, leader, &protocol.Heartbeat{Ballot: args.Ballot("1.1"), Decided: 2}, new(protocol.Output))
		if l.wait() != want {
			t.Errorf("for a gap after %v it waits %v, want %v", quiet, l.wait(), want)
		}
	}
}

func TestTheTimeWithoutAGapIsNotTakenForTheTimeOfAnAnswer(t *testing.T) {
	l := &lagging{Learner: New(Config{Self: self, Quorum: members(3), Peers: peers(3), Reliable: true}, 1, nil)}
	l.now = l.now.Add(time.Hour)
	l.Step(l.now, leader, &protocol.Heartbeat{Ballot: args.Ballot("1.1"), Decided: 2}, new(protocol.Output))
	if l.page(2*time.Millisecond, 1); l.wait() != 6*time.Millisecond {
		t.Errorf("after a copy that took 2 ms, it waits %v", l.wait())
	}
}
