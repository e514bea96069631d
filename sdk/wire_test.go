//go:build integration

package sdk

import (
	"bytes"
	"context"
	"io"
	"net"
	"sync"
	"sync/atomic"
	"time"
)

// wire relays TCP connections to the first server, with the faults of a real network.
type wire struct {
	address string

	rate       atomic.Int64 // of the uplink that all connections share, in bytes per second; 0: unlimited
	uplink     sync.Mutex   // held while bytes cross it
	generation atomic.Int64 // connections of earlier ones are dead
	cut        atomic.Pointer[cut]

	connections atomic.Int64 // that were opened
	sent        atomic.Int64 // bytes that have reached the server
	posts       atomic.Int64 // POST requests that have
	lostPosts   atomic.Int64 // POST requests on dead connections
}

// cut is the place at which a connection ends: some bytes after a text in a response.
type cut struct {
	text  string
	bytes int
}

// listen returns a listener that lasts as long as the test. Unless something accepts its connections, it acts like a frozen server.
func (w *world) listen(address string) net.Listener {
	listener, err := net.Listen("tcp", address)
	must(w, err)
	w.Cleanup(func() { listener.Close() })
	return listener
}

func (w *world) newWire() *wire {
	listener := w.listen("127.0.0.1:0")
	link := &wire{address: listener.Addr().String()}
	go func() {
		for {
			client, err := listener.Accept()
			if err != nil {
				return
			}
			link.connections.Add(1)
			go link.relay(w.Context(), client, w.Address(1))
		}
	}()
	return link
}

// throughWire makes the client reach the first server through a wire.
func (w *world) throughWire() *wire {
	link := w.newWire()
	w.open([]string{link.address}, token)
	return link
}

// forget makes the open connections drop all requests, as a firewall does that has lost its state.
func (l *wire) forget() { l.generation.Add(1) }

func (l *wire) relay(ctx context.Context, client net.Conn, address string) {
	defer client.Close()
	server, err := net.Dial("tcp", address)
	if err != nil {
		return
	}
	defer server.Close()
	defer context.AfterFunc(ctx, func() { server.Close() })()
	go func() {
		l.upload(server, client)
		server.Close()
	}()
	l.download(client, server)
}

func (l *wire) upload(server io.Writer, client io.Reader) {
	generation := l.generation.Load()
	for buf := make([]byte, 4<<10); ; {
		n, err := client.Read(buf)
		if err != nil {
			return
		}
		posts := int64(bytes.Count(buf[:n], []byte("POST /")))
		if generation != l.generation.Load() {
			l.lostPosts.Add(posts)
			continue
		}
		l.uplink.Lock()
		if rate := l.rate.Load(); rate > 0 {
			time.Sleep(time.Duration(n) * time.Second / time.Duration(rate))
		}
		l.uplink.Unlock()
		l.posts.Add(posts)
		l.sent.Add(int64(n))
		if _, err := server.Write(buf[:n]); err != nil {
			return
		}
	}
}

func (l *wire) download(client io.Writer, server io.Reader) {
	for buf := make([]byte, 64<<10); ; {
		n, err := server.Read(buf)
		if err != nil {
			return
		}
		if c := l.cut.Load(); c != nil {
			if at := bytes.Index(buf[:n], []byte(c.text)); at >= 0 && l.cut.CompareAndSwap(c, nil) {
				_, _ = client.Write(buf[:at+len(c.text)+c.bytes]) // the connection ends anyway
				return
			}
		}
		if _, err := client.Write(buf[:n]); err != nil {
			return
		}
	}
}
