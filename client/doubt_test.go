package client

import (
	"strings"
	"testing"
	"time"

	"paxos/protocol"
)

// lateCopies keeps the window full of commands of that size, which are acknowledged 50 ms after they were first
// sent. With echoes, each copy is answered too. It returns the number of copies in the third second.
func lateCopies(t *testing.T, size int, echoes bool) (late int) {
	c, command := open(t, Config{}), make([]byte, size)
	offered, copies := protocol.Seq(0), 0
	for now := at(10); now < at(3000); now += ms {
		if now%at(50) == at(10) {
			ack(c, now, offered)
			for ; echoes && copies > 0; copies-- {
				ack(c, now, offered)
			}
			for c.Offer(command) {
				offered++
			}
			flush(c, now)
		}
		if due, _ := c.Deadline(); due <= now {
			n := len(tick(c, now))
			if copies += n; now >= at(2000) {
				late += n
			}
		}
	}
	return late
}

func TestAClientWhoseCopiesAreNeedlessLearnsTheRoundTrip(t *testing.T) {
	if n := lateCopies(t, 1000, true); n > 0 {
		t.Errorf("%d Submits were retransmitted, although none was lost", n)
	}
}

func TestCopiesThatAreNeededOrSmallDoNotWait(t *testing.T) {
	if lateCopies(t, 1000, false) == 0 {
		t.Error("the timeout has grown, although no copy was needless")
	}
	if lateCopies(t, 8, true) == 0 {
		t.Error("the timeout has grown for a few bytes")
	}
}

func TestADoubtStaysWithinTheMaximumDelay(t *testing.T) {
	c := streaming(t, false)
	for range 200 {
		offer(t, c, strings.Repeat("x", 8000))
	}
	flush(c, at(12))
	c.doubt.lasted = time.Minute
	if len(tick(c, at(12+160))) == 0 {
		t.Errorf("nothing is retransmitted after the maximum delay; the timeout is %v", c.timeout())
	}
}

func TestAnIdleTimeIsNoDoubt(t *testing.T) {
	var d doubt
	d.echo()
	if d.advance(at(60_000), false); d.timeout(1<<20) > 10*time.Millisecond {
		t.Errorf("after one echo, the timeout is %v", d.timeout(1<<20))
	}
}

func TestADoubtEnds(t *testing.T) {
	for _, measured := range []bool{false, true} {
		var d doubt
		for range 1000 {
			d.echo()
		}
		if d.advance(at(800), measured); (d.timeout(1<<20) == 0) != measured {
			t.Errorf("measured %t: the timeout is %v", measured, d.timeout(1<<20))
		}
		for range maxEchoes {
			d.advance(at(900), false)
		}
		if !measured && d.timeout(1<<20) != 0 {
			t.Errorf("without further echoes, the timeout is %v", d.timeout(1<<20))
		}
	}
}
