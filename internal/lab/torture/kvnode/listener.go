package main

import (
	"bufio"
	"context"
	"net"

	"paxos/engine"
)

// branch is a listener that gets some of the connections of another one.
type branch struct {
	net.Listener
	conns chan net.Conn
	life  context.Context
	end   context.CancelFunc
}

func newBranch(l net.Listener) *branch {
	life, end := context.WithCancel(context.Background())
	return &branch{Listener: l, conns: make(chan net.Conn), life: life, end: end}
}

func (b *branch) Accept() (net.Conn, error) {
	select {
	case c := <-b.conns:
		return c, nil
	case <-b.life.Done():
		return nil, net.ErrClosed
	}
}

func (b *branch) Close() error {
	b.end()
	return nil
}

// peekedConn is a connection whose first bytes are in a buffer.
type peekedConn struct {
	net.Conn
	in *bufio.Reader
}

func (c *peekedConn) Read(p []byte) (int, error) { return c.in.Read(p) }

// split divides the connections of l by their first request, for as long as the process runs.
func split(l net.Listener) (peers, clients *branch) {
	const peerRequest = "GET " + engine.PeerPath
	const tlsHandshake = 22 // only peers use TLS
	peers = newBranch(l)
	clients = newBranch(l)
	route := func(c *peekedConn) {
		to := clients
		if head, _ := c.in.Peek(len(peerRequest)); string(head) == peerRequest || len(head) > 0 && head[0] == tlsHandshake { // the next read repeats an error
			to = peers
		}
		select {
		case to.conns <- c:
		case <-to.life.Done():
			c.Close()
		}
	}
	go func() {
		defer clients.Close()
		for {
			c, err := l.Accept()
			if err != nil {
				return
			}
			go route(&peekedConn{Conn: c, in: bufio.NewReader(c)})
		}
	}()
	return peers, clients
}
