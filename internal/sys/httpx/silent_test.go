package httpx

import (
	"net"
	"net/http"
	"testing"
	"testing/synctest"
	"time"
)

// testConn reports its end to a Limit, as net/http does.
type testConn struct {
	net.Conn
	limit  *Limit
	closed bool
}

func (c *testConn) Close() error {
	c.closed = true
	c.limit.state(c, http.StateClosed)
	return nil
}

// accept admits a connection, which then goes through the given states.
func accept(l *Limit, states ...http.ConnState) *testConn {
	c := &testConn{limit: l}
	l.admit(c, nil)
	l.state(c, http.StateNew)
	for _, s := range states {
		l.state(c, s)
	}
	return c
}

func TestSilentConnectionsDisplaceOnlyEachOther(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := NewLimit(56, time.Second)
		client := accept(l, http.StateActive, http.StateIdle)
		began := time.Now()
		for range 1000 {
			accept(l)
		}
		if client.closed {
			t.Error("a client's connection was closed between two requests")
		}
		if took := time.Since(began); took > 2*time.Second { // of simulated time
			t.Errorf("a client behind them in the listener's queue waited for %v", took)
		}
	})
}

func TestANewConnectionHasTimeForItsFirstRequest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := NewLimit(3, time.Second)
		older := accept(l, http.StateActive, http.StateIdle)
		time.Sleep(time.Second)
		newer, silent := accept(l, http.StateActive, http.StateIdle), accept(l)
		time.Sleep(time.Second / 2)
		if accept(l, http.StateActive); silent.closed || !older.closed {
			t.Errorf("within its time: closed are the silent one: %t, the oldest idle one: %t", silent.closed, older.closed)
		}
		time.Sleep(time.Second / 2)
		if accept(l); !silent.closed || newer.closed {
			t.Errorf("after its time: closed are the silent one: %t, the idle one: %t", silent.closed, newer.closed)
		}
	})
}
