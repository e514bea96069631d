package listclient

import (
	"bufio"
	"bytes"
	"crypto/rand"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"
	"time"

	"paxos/server/value"
)

// interim starts a server that sends the text before ahead of each response. It counts connections.
func interim(t *testing.T, before string) (address string, connections *atomic.Int32) {
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	t.Cleanup(func() { ln.Close() })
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
		l := c.newLink(background(t), nil)
		defer l.close()
		for range 3 {
			if body, err := l.call(&request{method: http.MethodGet, path: "/"}); err != nil || string(body) != `{"state": [7]}` {
				t.Errorf("%q: %s, %v", before, body, err)
			}
		}
		if n := connections.Load(); n != 2 {
			t.Errorf("%q: %d connections, want one for each link", before, n)
		}
	}
}

func TestBodiesArriveWholeWhetherOrNotTheyAreCopied(t *testing.T) {
	echo := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body) // the client compares it
		w.Write(body)
	}))
	defer echo.Close()
	l := open(t, []string{echo.Listener.Addr().String()}).newLink(background(t), nil)
	defer l.close()
	for _, size := range []int{1, copiedBody, copiedBody + 1, 8 << 20, 1} {
		body := make([]byte, size)
		rand.Read(body)
		if got, err := l.call(&request{method: http.MethodPost, path: "/", body: body}); err != nil || !bytes.Equal(got, body) {
			t.Errorf("sent %d bytes, received %d, or the content differs: %v", size, len(got), err)
		}
	}
}

func TestAChangeOfProtocolIsRefused(t *testing.T) {
	address, _ := interim(t, "HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: x\r\n\r\n")
	c := open(t, []string{address})
	l := c.newLink(background(t), nil)
	defer l.close()
	start := time.Now()
	if _, err := l.call(&request{method: http.MethodGet, path: "/"}); err == nil || err.Code != codeBadAnswer || time.Since(start) > patience/2 {
		t.Errorf("%v after %v", err, time.Since(start))
	}
	if l.conn != nil {
		t.Error("the connection is kept")
	}
}
