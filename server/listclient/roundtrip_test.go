package listclient

import (
	"bufio"
	"bytes"
	"crypto/rand"
	"io"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"

	"paxos/internal/lab/testbed"
	"paxos/server/value"
)

// interim starts a server that sends the text before ahead of each response. It counts connections.
func interim(t *testing.T, before string) (address string, connections *atomic.Int32) {
	ln := Listen(t)
	connections = new(atomic.Int32)
	go func() {
		for {
			conn, err := ln.Accept()
			if err != nil {
				return
			}
			connections.Add(1)
			go func() {
				defer conn.Close()
				in := bufio.NewReader(conn)
				for {
					r, err := http.ReadRequest(in)
					if err != nil {
						return
					}
					io.Copy(io.Discard, r.Body)
					io.WriteString(conn, before+"HTTP/1.1 200 OK\r\nContent-Length: 14\r\n\r\n{\"state\": [7]}")
				}
			}()
		}
	}()
	return ln.Addr().String(), connections
}

func TestInterimResponsesAreNotTheAnswer(t *testing.T) {
	testbed.Test(t, func(t *testing.T) {
		const (
			goOn  = "HTTP/1.1 100 Continue\r\n\r\n"
			hints = "HTTP/1.1 103 Early Hints\r\nLink: </x>; rel=preload\r\n\r\n"
		)
		for _, before := range []string{"", goOn, hints, "HTTP/1.1 102 Processing\r\n\r\n", "HTTP/1.1 199 \r\n\r\n", goOn + hints + hints} {
			address, connections := interim(t, before)
			c := open(t, []string{address})
			if list, err := c.AppendOld(background(t), "", value.Int(7)); err != nil || len(list) != 1 {
				t.Errorf("%q: %v, %v", before, list, err)
			}
			l := c.newSender(background(t), nil)
			for range 3 {
				if body, err := l.call(&request{method: http.MethodGet, path: "/"}); err != nil || string(body) != `{"state": [7]}` {
					t.Errorf("%q: %s, %v", before, body, err)
				}
			}
			if n := connections.Load(); n > 2 { // AppendOld may leave the end of its body unread
				t.Errorf("%q: %d connections for four requests", before, n)
			}
		}
	})
}

func TestBodiesOfAnySizeArriveWhole(t *testing.T) {
	testbed.Test(t, func(t *testing.T) {
		echo := StartHTTP(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			body, _ := io.ReadAll(r.Body) // the client compares it
			w.Write(body)
		}))
		l := open(t, []string{echo.Listener.Addr().String()}).newSender(background(t), nil)
		for _, size := range []int{1, timeoutBytes, timeoutBytes + 1, 8 << 20, 1} {
			body := make([]byte, size)
			rand.Read(body)
			if got, err := l.call(&request{method: http.MethodPost, path: "/", body: body}); err != nil || !bytes.Equal(got, body) {
				t.Errorf("sent %d bytes, received %d, or the content differs: %v", size, len(got), err)
			}
		}
	})
}

func TestAChangeOfProtocolIsRefused(t *testing.T) {
	testbed.Test(t, func(t *testing.T) {
		address, _ := interim(t, "HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: x\r\n\r\n")
		c := open(t, []string{address})
		l := c.newSender(background(t), nil)
		if _, err := l.call(&request{method: http.MethodGet, path: "/"}); err == nil || err.Code != codeBadAnswer {
			t.Error(err)
		}
	})
}

// roundTripFunc is an http.RoundTripper.
type roundTripFunc func(*http.Request) (*http.Response, error)

func (f roundTripFunc) RoundTrip(r *http.Request) (*http.Response, error) { return f(r) }

func TestOnlyARequestThatWasCertainlyNotSentIsNotDone(t *testing.T) {
	testbed.Test(t, func(t *testing.T) {
		fakes, names := newFake().open(t, 2)
		fakes[0].kill()
		fakes[1].always("/proposer/client-request", resetAfter)
		standard := &http.Transport{DialContext: Dialer(t)}
		defer standard.CloseIdleConnections()
		wrapped := roundTripFunc(standard.RoundTrip)
		opaque := roundTripFunc(func(r *http.Request) (*http.Response, error) { return standard.RoundTrip(r.WithContext(t.Context())) })
		for name, c := range map[string]struct {
			transport http.RoundTripper
			server    string
			want      Outcome
		}{
			"no connection":                           {nil, names[0], NotDone},
			"no connection, with a wrapper":           {wrapped, names[0], NotDone},
			"no connection, but no report of it":      {opaque, names[0], Unknown},
			"the connection breaks":                   {nil, names[1], Unknown},
			"the connection breaks, with a wrapper":   {wrapped, names[1], Unknown},
			"the connection breaks, without a report": {opaque, names[1], Unknown},
		} {
			client := open(t, []string{c.server}, func(cfg *Config) { cfg.Transport = c.transport })
			_, err := client.newSender(background(t), nil).call(&request{method: http.MethodPost, path: "/proposer/client-request", body: []byte(`{"payload": 1}`)})
			if err == nil || err.Outcome != c.want {
				t.Errorf("%s: %v, want %s", name, err, c.want)
			}
		}
	})
}

func TestATransportThatReportsNothingCarriesAppends(t *testing.T) {
	testbed.Test(t, func(t *testing.T) {
		fakes, names := newFake().open(t, 1)
		c := open(t, names, func(cfg *Config) {
			cfg.Transport = roundTripFunc(func(r *http.Request) (*http.Response, error) {
				if r.Body == nil {
					r.Body = http.NoBody
				}
				answer := httptest.NewRecorder()
				fakes[0].ServeHTTP(answer, r)
				return answer.Result(), nil
			})
		})
		fakes[0].kill()
		for want := range uint64(3) {
			if at, err := c.Append(background(t), value.Int(7)); err != nil || at.Index != want {
				t.Fatalf("%v, %v", at, err)
			}
		}
	})
}
