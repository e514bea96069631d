package server

import (
	"bufio"
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"paxos/internal/lab/testbed"
)

func TestRequestsInFlightEndBeforeTheServerDoes(t *testing.T) {
	testbed.Test(t, func(t *testing.T) {
		release, entered := make(chan struct{}), make(chan time.Duration, 1)
		f := newTestServer(t, stuck(release, entered), Options{})
		c := f.dial()
		c.send(postOf(`{"value": 1}`))
		<-entered
		stopped := make(chan error, 1)
		go func() { stopped <- f.stop() }()
		<-f.server.stopping
		close(release)
		c.succeeds()
		if err := <-stopped; err != nil {
			t.Error(err)
		}
		if _, err := f.dialContext(t.Context(), "tcp", f.addr); err == nil {
			t.Error("the server still listens")
		}
	})
}

func TestRequestsThatTakeTooLongAreCutAtTheEnd(t *testing.T) {
	testbed.Test(t, func(t *testing.T) {
		release, entered := make(chan struct{}), make(chan time.Duration, 1)
		defer close(release)
		f := newTestServer(t, stuck(release, entered), Options{Limits: Limits{Shutdown: 20 * time.Second}})
		c := f.dial()
		c.send(postOf(`{"value": 1}`))
		<-entered
		began := time.Now()
		must(t, f.stop())
		c.ended()
		wantElapsed(t, began, 20*time.Second)
	})
}

func TestARequestOnAnAcceptedConnectionIsAnsweredDuringAStop(t *testing.T) {
	testbed.Test(t, func(t *testing.T) {
		f := newTestServer(t, newFakeEngine(), Options{Limits: Limits{ConnectTime: patience, Shutdown: patience}})
		c := f.dial()
		eventually(t, func() bool { return f.server.conns.Count() == 1 })
		go f.stop()
		<-f.server.stopping
		c.send(postOf(`{"value": 1}`))
		c.succeeds()
	})
}

func TestADrainingServerIsNotReadyButServesUntilItsEngineEnds(t *testing.T) {
	testbed.Test(t, func(t *testing.T) {
		f := newTestServer(t, newFakeEngine(), Options{Limits: Limits{Drain: time.Hour}})
		defer f.engine.Fail() // the test's cleanup waits for Serve
		go f.stop()
		eventually(t, f.server.draining.Load)
		f.fails("GET", "/readyz", "", 503, "unavailable", notDone, "stopping")
		f.get("/healthz")
		c := f.dial()
		c.send(postOf(`{"value": 1}`))
		c.succeeds()
		c.ended()
	})
}

type brokenListener struct{ net.Listener }

func (brokenListener) Accept() (net.Conn, error) { return nil, fmt.Errorf("no more") }

func TestServeReportsWhyItCannotContinue(t *testing.T) {
	ln, err := net.Listen("tcp4", "127.0.0.1:0")
	must(t, err)
	err = New(Options{Engine: newFakeEngine()}).Serve(context.Background(), brokenListener{ln})
	if want := fmt.Sprintf("serve HTTP on %s: no more", ln.Addr()); err == nil || err.Error() != want {
		t.Errorf("%v, want %s", err, want)
	}
}

// A peer's handler takes over the connection. This package
// then no longer counts it, and does not close it at the end.
func TestPeersTakeTheirConnectionsOver(t *testing.T) {
	testbed.Test(t, func(t *testing.T) {
		peer := http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			conn, rw, err := w.(http.Hijacker).Hijack()
			if err != nil {
				t.Error(err)
				return
			}
			_, _ = rw.WriteString("HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: echo\r\n\r\n")
			_ = rw.Flush()
			go func() {
				_, _ = io.Copy(conn, rw)
				_ = conn.Close()
			}()
		})
		f := newTestServer(t, newFakeEngine(), Options{Peer: peer, Token: "secret"})
		c := f.dial()
		c.send("GET /peer HTTP/1.1\r\nHost: x\r\nConnection: Upgrade\r\nUpgrade: echo\r\n\r\n")
		resp, err := http.ReadResponse(c.in, nil)
		if err != nil || resp.StatusCode != 101 {
			t.Fatalf("%v, %v", resp, err)
		}
		eventually(t, func() bool { return f.server.conns.Count() == 0 })
		if err := f.stop(); err != nil {
			t.Error(err)
		}
		c.send("still here\n")
		if line, err := c.in.ReadString('\n'); line != "still here\n" {
			t.Errorf("%q, %v", line, err)
		}
	})
}

func TestTheListenerMayBeOneForTLS(t *testing.T) {
	ln, err := net.Listen("tcp4", "127.0.0.1:0")
	must(t, err)
	certified := httptest.NewTLSServer(nil) // only for its certificate, and a client that trusts it
	defer certified.Close()
	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan error, 1)
	peer := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { _, _ = fmt.Fprint(w, r.TLS != nil) })
	go func() {
		ended <- New(Options{Engine: newFakeEngine(), Peer: peer}).Serve(ctx, tls.NewListener(ln, certified.TLS))
	}()
	client := certified.Client()
	client.Timeout = patience
	for path, want := range map[string]string{"/v1/list/length": `{"length": 0, "applied": 1, "first": 0}` + "\n", "/peer": "true"} {
		resp, err := client.Get("https://" + ln.Addr().String() + path)
		must(t, err)
		body, err := io.ReadAll(resp.Body)
		_ = resp.Body.Close()
		if err != nil || string(body) != want {
			t.Errorf("%s: %q, %v", path, body, err)
		}
	}
	plain, err := net.Dial("tcp4", ln.Addr().String())
	must(t, err)
	defer func() { _ = plain.Close() }()
	_ = plain.SetDeadline(time.Now().Add(patience))
	_, _ = io.WriteString(plain, "GET / HTTP/1.1\r\nHost: x\r\n\r\n")
	if resp, err := http.ReadResponse(bufio.NewReader(plain), nil); err != nil || resp.StatusCode != 400 {
		t.Errorf("plain HTTP: %v, %v", resp, err)
	}
	client.CloseIdleConnections()
	cancel()
	if err := <-ended; err != nil {
		t.Error(err)
	}
}
