package httpx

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

// send opens a connection whose parts arrive a long round trip apart.
func (q queue) send(t *testing.T, parts ...string) net.Conn {
	client, server := net.Pipe()
	t.Cleanup(func() { client.Close() })
	q.waiting <- server
	go func() {
		for i, part := range parts {
			time.Sleep(time.Duration(i) * 300 * time.Millisecond)
			_, _ = io.WriteString(client, part)
		}
	}()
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
			limit := NewLimit(100, time.Second)
			server := &http.Server{Handler: http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
				if r.URL.Path == "/peer" {
					time.Sleep(2 * time.Second) // it waits for a majority
				}
			})}
			limit.Apply(server)
			go server.Serve(limit.Listener(q))
			defer time.Sleep(3 * time.Second) // net/http lingers before it closes a connection
			defer server.Close()
			kinds := 1 + r.IntN(len(stalls))
			for range 200 + r.IntN(200) {
				q.send(t, stalls[r.IntN(kinds)])
				time.Sleep(time.Duration(r.IntN(5)) * time.Millisecond)
			}
			request := []string{"GET /peer HTTP/1.1\r\n", "Host: a\r\n\r\n"}
			if kinds == len(stalls) { // in a silent crowd, only a near peer is quick enough; see crowdHaste
				request = []string{request[0] + request[1]}
			}
			peer := q.send(t, request...)
			for range 300 {
				q.send(t, stalls[r.IntN(kinds)])
			}
			_ = peer.SetDeadline(time.Now().Add(15 * time.Second)) // of simulated time
			if _, err := peer.Read(make([]byte, 1)); err != nil || limit.Count() > 100+excessConnections {
				t.Errorf("seed %d: %v, with %d connections", seed, err, limit.Count())
			}
		})
	}
}
