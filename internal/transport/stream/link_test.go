package stream

import (
	"bytes"
	"errors"
	"io"
	"net"
	"testing"
	"time"

	"paxos/internal/transport"
)

// pair returns a link over TCP, its other end, and a peer that uses the link but has no goroutine.
func pair(t *testing.T) (*peer, *link, net.Conn) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	defer listener.Close()
	here, err := net.Dial("tcp", listener.Addr().String())
	must(t, err)
	there, err := listener.Accept()
	must(t, err)
	l, err := newLink(here, patience)
	must(t, err)
	m := New(options(1))
	t.Cleanup(func() { m.Close(); here.Close(); there.Close() })
	there.SetDeadline(time.Now().Add(patience))
	p := &peer{t: m, id: 2, queueReady: make(chan struct{}, 1)}
	p.attach(l)
	return p, l, there
}

// frames returns a batch for peer 2.
func frames(datagrams ...transport.Datagram) *batch {
	var b batch
	b.fill(datagrams, func(transport.Datagram) bool { return true })
	b.encode(2)
	return &b
}

func expect(t *testing.T, from io.Reader, want ...transport.Datagram) {
	t.Helper()
	var wire []byte
	for _, d := range want {
		wire = appendFrame(wire, d)
	}
	got := make([]byte, len(wire))
	if _, err := io.ReadFull(from, got); err != nil || !bytes.Equal(got, wire) {
		t.Errorf("got %q, %v; want %q", got, err, wire)
	}
}

// Nothing reads the connection, so the loop ends only if a write to the full socket returns 0.
func TestTryWriteNeverWaits(t *testing.T) {
	_, l, _ := pair(t)
	full := make([]byte, 1<<20)
	for n := 1; n > 0; {
		var err error
		if n, err = l.tryWrite(full); err != nil {
			t.Fatal(err)
		}
	}
}

func TestNothingOvertakesTheQueue(t *testing.T) {
	p, l, there := pair(t)
	if p.send(frames(datagram("one"))) {
		t.Error("the first was queued")
	}
	p.enqueue(frames(datagram("two")), 0)
	p.send(frames(datagram("three")))
	if len(p.queue) != 2 {
		t.Errorf("%d frames are queued, want 2", len(p.queue))
	}
	if err := p.flush(l); err != nil || p.queued != 0 || p.writing {
		t.Errorf("flush: %v, then %d bytes are queued", err, p.queued)
	}
	p.send(frames(datagram("four")))
	expect(t, there, datagram("one"), datagram("two"), datagram("three"), datagram("four"))
}

func TestAfterAQueueWasWrittenNoDeadlineIsLeft(t *testing.T) {
	p, l, there := pair(t)
	p.enqueue(frames(datagram("one")), 0)
	l.conn.SetWriteDeadline(time.Now().Add(-time.Second))
	must(t, p.flush(l))
	l.conn.SetWriteDeadline(time.Now().Add(-time.Second)) // an earlier write may have left a deadline
	must(t, p.flush(l))
	p.send(frames(datagram("two")))
	expect(t, there, datagram("one"), datagram("two"))
}

func TestALostConnectionTakesItsQueueAlong(t *testing.T) {
	p, l, _ := pair(t)
	p.enqueue(frames(datagram("one"), datagram("two")), 0)
	if err := p.detach(l, errPeerClosed); !errors.Is(err, errPeerClosed) {
		t.Errorf("lost because of %v", err)
	}
	s := p.status()
	if s.Connected || s.QueuedBytes != 0 || s.Shed != 2 || len(p.queue) != 0 || p.writing || s.LastError != errPeerClosed.Error() {
		t.Errorf("peer is %+v with %d frames queued", s, len(p.queue))
	}
	if c := p.t.Stats(); c.SendFailures != 2 || !errors.Is(c.LastSendError, errPeerClosed) {
		t.Errorf("counted %+v", c)
	}
}

func TestABrokenConnectionLosesWhatIsSentAndReportsWhyItBroke(t *testing.T) {
	p, l, _ := pair(t)
	l.conn.Close()
	p.send(frames(datagram("one")))
	p.send(frames(datagram("two")))
	if p.lostDatagrams != 2 || !errors.Is(l.cause, net.ErrClosed) {
		t.Errorf("%d lost because of %v", p.lostDatagrams, l.cause)
	}
}
