package proposer

import (
	"slices"
	"testing"
	"time"

	"paxos/protocol"
)

// connected is a leader of three list servers, which answer its heartbeats.
type connected struct {
	*Proposer
	t   *testing.T
	now protocol.Time
	out protocol.Output
}

// newConnected returns a leader that has proposed one value, and accepted it itself.
func newConnected(t *testing.T, recipients ...protocol.NodeID) *connected {
	c := &connected{Proposer: leader3(t, Config{Reliable: true}, newListModel()), t: t}
	c.SetRecipients(recipients)
	c.open(1)
	c.Step(0, storeOf(1), &protocol.Accepted{Ballot: c.Ballot(), Spans: []protocol.Span{{First: 1, Last: 1}}}, &c.out)
	return c
}

func (c *connected) open(nonce byte) {
	c.Step(c.now, protocol.Sender{}, &protocol.Open{Nonce: protocol.Nonce{nonce}}, &c.out)
	c.Flush(c.now, &c.out)
}

// pass lets time pass, while that many acceptors answer.
func (c *connected) pass(ms, acceptors int) {
	for range ms {
		c.now = c.now.Add(time.Millisecond)
		c.Tick(c.now, &c.out)
		for a := range acceptors {
			c.Step(c.now, storeOf(a+1), &protocol.HeartbeatAck{Ballot: c.Ballot(), Round: c.lead.reads.round}, &c.out)
		}
		c.Flush(c.now, &c.out)
	}
}

// want checks the receivers of the Accepts since the last call; 0 is a broadcast.
func (c *connected) want(when string, ids ...protocol.NodeID) {
	c.t.Helper()
	var got []protocol.NodeID
	for _, s := range c.out.Now {
		if s.Msg.Type() == protocol.TypeAccept {
			got = append(got, s.Only.ID)
		}
	}
	if c.out.Now = nil; !slices.Equal(got, ids) {
		c.t.Fatalf("%s: Accepts went to %v, want %v", when, got, ids)
	}
}

func TestAnAcceptIsSentAgainOnlyAfterALossOrAsALastResort(t *testing.T) {
	c := newConnected(t)
	c.pass(1999, 3)
	c.want("within 2 s", 0)
	c.pass(1, 3)
	c.want("as a last resort", 2, 3)
	c.Resend(1, &c.out)
	c.Resend(3, &c.out)
	c.want("after losses", 3)
}

func TestASparedAcceptorGetsTheAcceptsThatTheOthersDoNotSettle(t *testing.T) {
	c := newConnected(t, 1, 2)
	c.Resend(3, &c.out)
	c.pass(159, 3)
	c.want("at first", 1, 2)
	c.pass(1, 3)
	c.want("after a wait", 3)
	c.open(2)
	c.want("the next instance", 0)
}

func TestALeadersListIsFreshOnlyAsOfAConfirmedRound(t *testing.T) {
	c := newConnected(t)
	c.pass(120, 3)
	if at, ok := c.Confirmed(); ok {
		t.Errorf("confirmed at %v, although others may have applied the open instance", at.Sub(0))
	}
	c.Applied(c.now, 1, new(protocol.Effects), &c.out)
	c.pass(300, 1)
	if at, _ := c.Confirmed(); at.Sub(0) != 100*time.Millisecond {
		t.Errorf("confirmed at %v, want the last heartbeat that a majority answered", at.Sub(0))
	}
}

func TestNewValuesDoNotRestartTheQuickCopiesWhileNothingIsAccepted(t *testing.T) {
	c := &connected{Proposer: leader3(t, Config{}, newListModel()), t: t}
	c.open(1)
	c.lead.slot(1).cost = 8000
	c.pass(200, 3)
	before := c.Stats().Retransmitted
	c.open(2)
	if c.pass(80, 3); c.Stats().Retransmitted > before+2 {
		t.Errorf("%d copies within 80 ms", c.Stats().Retransmitted-before)
	}
}
