package client

import (
	"errors"
	"fmt"
	"testing"

	"paxos/protocol"
)

// afterPause is a time at which the client of paused has been quiet for long.
const afterPause = 60_000 * ms

// describe returns the Opens and Submits of an output.
func describe(out *protocol.Output) (list []string) {
	for _, s := range out.Now {
		switch m := s.Msg.(type) {
		case *protocol.Open:
			list = append(list, fmt.Sprint("open ", m.Nonce[0]))
		case *protocol.Submit:
			list = append(list, fmt.Sprintf("%d: %d-%d", m.Run.Session, m.Run.First, m.Run.Last()))
		}
	}
	return list
}

// turn passes messages to the client, does what is due, and describes what it sends.
func turn(c *Client, now protocol.Time, messages ...protocol.Message) []string {
	var out protocol.Output
	for _, m := range messages {
		c.Step(now, protocol.Sender{}, m, &out)
	}
	if due, ok := c.Deadline(); ok && due <= now {
		c.Tick(now, &out)
	}
	c.Flush(now, &out)
	return describe(&out)
}

func opened(id protocol.SessionID) protocol.Message {
	return &protocol.Opened{Nonce: protocol.Nonce{5}, Session: id}
}

func acked(id protocol.SessionID, through protocol.Seq) protocol.Message {
	return &protocol.Acks{Acks: []protocol.Ack{{Session: id, Through: through}}}
}

// paused returns a client with two commands applied in session 7, and a third that waits for the answer to an Open.
func paused(t *testing.T) *Client {
	t.Helper()
	c := open(t, Config{})
	offer(t, c, "a", "b")
	expect(t, turn(c, at(2)), "7: 1-2")
	expect(t, turn(c, at(3), acked(7, 2)))
	expect(t, turn(c, afterPause))
	offer(t, c, "c")
	expect(t, turn(c, afterPause), "open 5")
	return c
}

func TestAfterAPauseALivingSessionContinues(t *testing.T) {
	c := paused(t)
	expect(t, turn(c, afterPause+at(500)), "open 5")
	expect(t, turn(c, afterPause+at(501), &protocol.Heartbeat{}), "open 5")
	expect(t, turn(c, afterPause+at(502), opened(7)), "7: 3-3")
}

func TestAfterAPauseANewSessionNumbersFromOne(t *testing.T) {
	c := paused(t)
	expect(t, turn(c, afterPause, opened(9)), "9: 1-1")
	expect(t, turn(c, afterPause+at(500), acked(7, 1), acked(7, 3), &protocol.Expired{Session: 7}), "9: 1-1")
	expect(t, turn(c, afterPause+at(501), acked(9, 1)))
	if c.Acked() != 3 || c.Err() != nil {
		t.Fatalf("acknowledged %d, %v", c.Acked(), c.Err())
	}
	c.OfferBatch(protocol.Batch{Count: 1}, protocol.AppendPayload(nil, []byte("d")))
	var out protocol.Output
	c.Flush(afterPause+at(502), &out)
	if run := out.Now[0].Msg.(*protocol.Submit).Run; run.First != 2 || run.Batch.First != 2 {
		t.Errorf("sent the batch as %+v", run)
	}
}

func TestAPauseBeforeTheFirstCommandCountsToo(t *testing.T) {
	c := open(t, Config{})
	offer(t, c, "a")
	expect(t, turn(c, afterPause), "open 5")
}

func TestAClientNeverReturnsToAnEarlierSession(t *testing.T) {
	c := paused(t)
	turn(c, afterPause, opened(9), acked(9, 1))
	offer(t, c, "d")
	expect(t, turn(c, 2*afterPause), "open 5")
	expect(t, turn(c, 2*afterPause, opened(7)))
	expect(t, turn(c, 2*afterPause, opened(9)), "9: 2-2")
}

func TestACommandThatWasSentStaysInItsSession(t *testing.T) {
	c := paused(t)
	expect(t, turn(c, afterPause, opened(7), opened(9)), "7: 3-3")
	offer(t, c, "d")
	expect(t, turn(c, 2*afterPause), "7: 3-3", "7: 4-4")
	expect(t, turn(c, 2*afterPause, &protocol.Expired{Session: 7}, opened(9)))
	if !errors.Is(c.Err(), ErrExpired) {
		t.Errorf("got %v", c.Err())
	}
}

// A late copy of an acknowledged Submit gets such an answer.
func TestAnExpiryWithNothingInFlightIsHarmless(t *testing.T) {
	c := open(t, Config{})
	offer(t, c, "a")
	expect(t, turn(c, at(2), &protocol.Expired{Session: 7}), "open 5")
	expect(t, turn(c, at(3), opened(9)), "9: 1-1")
}

func TestAReliableClientKeepsItsSession(t *testing.T) {
	c := open(t, Config{Reliable: true})
	offer(t, c, "a")
	expect(t, turn(c, afterPause), "7: 1-1")
}
