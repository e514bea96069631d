package memory

import (
	"errors"
	"net"
	"runtime"
	"sync/atomic"
	"testing"
	"time"

	"paxos/internal/transport"
	"paxos/protocol"
)

// patience limits every wait, so that a blocked test fails.
const patience = 3 * time.Minute

// CheckContract tests what ends a blocked Receive. Each call of open returns two new
// transports: one that sends to the acceptors, and one that belongs to them.
func CheckContract(t *testing.T, open func(*testing.T) (sender, receiver transport.Transport)) {
	for name, test := range map[string]func(t *testing.T, sender, receiver transport.Transport){
		"ADatagramEndsReceive":         aDatagramEndsReceive,
		"NoWakeIsMissed":               noWakeIsMissed,
		"AnAlarmIsReplacedByTheNext":   anAlarmIsReplacedByTheNext,
		"CloseEndsReceiveAndIsForEver": closeEndsReceiveAndIsForEver,
	} {
		t.Run(name, func(t *testing.T) {
			sender, receiver := open(t)
			defer time.AfterFunc(patience, func() {
				sender.Close()
				receiver.Close()
			}).Stop()
			test(t, sender, receiver)
		})
	}
}

func aDatagramEndsReceive(t *testing.T, sender, receiver transport.Transport) {
	time.AfterFunc(10*time.Millisecond, func() { sender.Send(datagrams(1)) })
	if got, err := receiver.Receive(nil); len(got) != 1 || err != nil {
		t.Errorf("received %d datagrams, %v", len(got), err)
	}
}

func noWakeIsMissed(t *testing.T, _, m transport.Transport) {
	const most = 20_000
	var signalled, seen atomic.Int64
	go func() {
		for signalled.Load() < most {
			signalled.Add(1)
			m.Wake()
			for i := 0; seen.Load() < signalled.Load() && i < 100; i++ { // mostly in turn with Receive
				runtime.Gosched()
			}
		}
	}()
	for seen.Load() < most { // does not end if a Wake is missed
		if got, err := m.Receive(nil); len(got) != 0 || err != nil {
			t.Fatalf("received %d datagrams, %v", len(got), err)
		}
		seen.Store(signalled.Load())
	}
}

func anAlarmIsReplacedByTheNext(t *testing.T, _, m transport.Transport) {
	for _, after := range []time.Duration{-time.Second, 0, 10 * time.Millisecond} { // including times in the past
		begin := time.Now()
		m.WakeAt(begin.Add(time.Hour))
		m.WakeAt(begin.Add(after))
		if got, err := m.Receive(nil); len(got) != 0 || err != nil {
			t.Fatalf("received %d datagrams, %v", len(got), err)
		}
		if early := after - time.Since(begin); early > 0 {
			t.Errorf("woken %v too early", early)
		}
	}
}

func closeEndsReceiveAndIsForEver(t *testing.T, sender, receiver transport.Transport) {
	for _, m := range []transport.Transport{sender, receiver} {
		closed := make(chan error, 1)
		time.AfterFunc(10*time.Millisecond, func() { closed <- m.Close() })
		var err error
		for err == nil { // the end of a connection makes Receive return, too
			_, err = m.Receive(nil)
		}
		if _, again := m.Receive(nil); !errors.Is(err, transport.ErrClosed) || !errors.Is(again, transport.ErrClosed) {
			t.Errorf("Receive returned %v, then %v", err, again)
		}
		if err := errors.Join(<-closed, m.Close()); err != nil {
			t.Error(err)
		}
		m.Wake()
		m.Send(datagrams(70)) // more than a batch
		s := m.Stats()
		if s.SendFailures < 70 || !errors.Is(s.LastSendError, transport.ErrClosed) && !errors.Is(s.LastSendError, net.ErrClosed) {
			t.Errorf("after Close, Send counts %+v", s)
		}
	}
}

// datagrams returns datagrams for the acceptors.
func datagrams(count int) []transport.Datagram {
	out := make([]transport.Datagram, count)
	for i := range out {
		out[i] = transport.Datagram{Group: protocol.GroupAcceptors, Data: []byte("x")}
	}
	return out
}
