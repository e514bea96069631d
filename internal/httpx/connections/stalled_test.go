package connections

import (
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"testing"
	"testing/synctest"
	"time"
)

// queue is a listener whose connections wait in the order of their arrival.
type queue struct {
	net.Listener
	waiting chan net.Conn
}

func (q queue) Accept() (net.Conn, error) {
	if conn, ok := <-q.waiting; ok {
		return conn, nil
	}
	return nil, net.ErrClosed
}

func (q queue) Close() error   { close(q.waiting); return nil }
func (q queue) Addr() net.Addr { return new(net.TCPAddr) }

func (q queue) send(t *testing.T, text string) net.Conn {
	client, server := net.Pipe()
	t.Cleanup(func() { client.Close() })
	q.waiting <- server
	go io.WriteString(client, text)
	return client
}

func TestClientsThatStallAtRandomDoNotLockOutAPeer(t *testing.T) {
	stalls := []string{
		"POST / HTTP/1.1\r\nHost: a\r\nContent-Length: 99\r\n\r\n{", // within its body
		"GET / HTTP/1.1\r\nHost: a\r\n\r\n",                         // without reading its answer
		"GET / HTTP/1.1\r\nHo",
	}
	for seed := range uint64(12) {
		synctest.Test(t, func(t *testing.T) {
			r := rand.New(rand.NewPCG(seed, 0))
			q := queue{waiting: make(chan net.Conn, 1000)}
			limit := New(100, time.Second)
			server := &http.Server{Handler: http.NotFoundHandler()}
			limit.Apply(server)
			go server.Serve(limit.Listener(q))
			defer time.Sleep(time.Second) // net/http lingers before it closes a connection
			defer server.Close()
			kinds := 1 + r.IntN(len(stalls))
			for range 200 + r.IntN(200) {
				q.send(t, stalls[r.IntN(kinds)])
				time.Sleep(time.Duration(r.IntN(5)) * time.Millisecond)
			}
			peer := q.send(t, "GET /peer HTTP/1.1\r\nHost: a\r\n\r\n")
			_ = peer.SetDeadline(time.Now().Add(10 * time.Second)) // of simulated time
			if _, err := peer.Read(make([]byte, 1)); err != nil || limit.Count() > 100+excessConnections {
				t.Errorf("seed %d: %v, with %d connections", seed, err, limit.Count())
			}
		})
	}
}
