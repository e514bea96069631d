package stream

import (
	"context"
	"errors"
	"net"
	"net/http"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"paxos/internal/lab/testbed"
	"paxos/internal/transport"
	"paxos/protocol"
)

// simulatedPair returns two connected transports in the network of a testbed.Test.
func simulatedPair(t *testing.T) (sender, receiver *Transport) {
	network := testbed.NetworkOf(t)
	addresses := map[protocol.NodeID]string{1: "a:1", 2: "b:1"}
	start := func(id protocol.NodeID) *Transport {
		o := options(id)
		o.Dial = func(ctx context.Context, to string) (net.Conn, error) { return network.Dial(ctx, addresses[id], to) }
		s := New(o)
		s.SetPeers(addresses)
		l, err := network.Listen(addresses[id])
		must(t, err)
		go http.Serve(l, s.Handler())
		t.Cleanup(func() { must(t, errors.Join(l.Close(), s.Close())) })
		return s
	}
	return start(1), start(2)
}

func TestReceiveWaitsWithoutADescriptor(t *testing.T) {
	testbed.Test(t, func(t *testing.T) {
		sender, receiver := simulatedPair(t)
		for _, c := range []struct {
			name            string
			event           func()
			after           time.Duration
			datagrams, lost int
		}{
			{"a datagram", func() { sender.Send([]transport.Datagram{{Data: []byte("x")}}) }, time.Second + testbed.Delay, 1, 0},
			{"Wake", receiver.Wake, time.Second, 0, 0},
			{"the alarm", func() {}, time.Hour, 0, 0},
			{"the end of a connection", func() { sender.Close() }, time.Second, 0, 1},
		} {
			began := time.Now()
			receiver.WakeAt(began.Add(time.Hour))
			time.AfterFunc(time.Second, c.event)
			got, err := receiver.Receive(nil)
			if err != nil || time.Since(began) != c.after || len(got) != c.datagrams || len(receiver.Disconnected()) != c.lost {
				t.Errorf("%s: %d datagrams after %v, lost %v: %v", c.name, len(got), time.Since(began), receiver.Disconnected(), err)
			}
		}
	})
}

// Rule 8.
func TestARelayHoldsLittleAndLosesNothing(t *testing.T) {
	testbed.Test(t, func(t *testing.T) {
		const count, size = 6 << 10, 1 << 10
		sender, receiver := simulatedPair(t)
		flood := func() {
			time.Sleep(time.Second)
			sender.Send(slices.Repeat([]transport.Datagram{{Data: make([]byte, size)}}, count))
			time.Sleep(time.Second)
		}
		flood()
		receiver.WakeAt(time.Now().Add(time.Second))
		for received := 0; received < count; {
			got, err := receiver.Receive(nil)
			if err != nil || len(got) == 0 || len(got)*size > (maxReads+1)*readBytes {
				t.Fatalf("%d datagrams at once, after %d: %v", len(got), received, err)
			}
			received += len(got)
		}
		flood() // Close must end a relay that waits for Receive
	})
}

// Rule 11.
func TestARelayEndsAtAMalformedFrame(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		near, far := net.Pipe()
		go near.Write(append(appendFrame(nil, transport.Datagram{Data: []byte("x")}), "\xff\xff\xff\x00"...))
		r := newRelay(far)
		r.run(func() {})
		if got, err := r.read(nil); len(got) != 1 || !errors.Is(err, errTooLarge) {
			t.Errorf("%d datagrams, %v", len(got), err)
		}
	})
}

// A connection is shut down under Transport.mu, and the alert of TLS would wait for a peer that does not read.
func TestAbortClosesTheConnectionUnderAWrapper(t *testing.T) {
	near, _ := net.Pipe()
	outer, _ := net.Pipe()
	abort(layered{Conn: outer, under: layered{Conn: near}})
	if near.SetDeadline(time.Time{}) == nil {
		t.Error("it is still open")
	}
}

type layered struct {
	net.Conn
	under net.Conn
}

func (l layered) NetConn() net.Conn { return l.under }
