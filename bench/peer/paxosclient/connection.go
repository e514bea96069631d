package main

import (
	"bufio"
	"bytes"
	"context"
	"fmt"
	"net"
	"net/http"
	"time"
)

// connection sends plain HTTP/1.1 requests for one caller, and keeps its TCP connection alive.
// It replaces http.Client, which costs more CPU time than the server that shares the machine.
type connection struct {
	server *listServer
	// lifetime closes the TCP connection when it ends, which interrupts a request.
	// To do so for the context of each request would cost more.
	lifetime context.Context
	tcp      net.Conn
	detach   func() bool // separates tcp from lifetime
	in       *bufio.Reader
	request  []byte
	body     bytes.Buffer
}

// connect opens a connection that lasts until ctx ends or Close is called.
func (s *listServer) connect(ctx context.Context) (*connection, error) {
	c := &connection{server: s, lifetime: ctx, in: bufio.NewReaderSize(nil, 16<<10)}
	if err := c.dial(); err != nil {
		return nil, err
	}
	return c, nil
}

func (c *connection) dial() error {
	tcp, err := new(net.Dialer).DialContext(c.lifetime, "tcp", c.server.address)
	if err != nil {
		return err
	}
	c.tcp = tcp
	c.detach = context.AfterFunc(c.lifetime, func() { tcp.Close() })
	c.in.Reset(tcp)
	return nil
}

func (c *connection) Close() error {
	c.detach()
	return c.tcp.Close()
}

// send sends a request, and returns the response with its body unread.
func (c *connection) send(method, target string, body []byte) (*http.Response, error) {
	c.request = fmt.Appendf(c.request[:0], "%s %s HTTP/1.1\r\nHost: %s\r\n", method, target, c.server.address)
	if body != nil {
		c.request = fmt.Appendf(c.request, "Content-Length: %d\r\n", len(body))
	}
	c.request = append(c.request, "\r\n"...)
	c.request = append(c.request, body...)
	if _, err := c.tcp.Write(c.request); err != nil {
		return nil, err
	}
	return http.ReadResponse(c.in, nil)
}

// do returns the body of a response with status 200, which is valid until the next
// request. It repeats a request that the server refuses, until ctx ends.
func (c *connection) do(ctx context.Context, method, target string, body []byte) ([]byte, error) {
	for ctx.Err() == nil {
		response, err := c.send(method, target, body)
		if err != nil {
			return nil, err
		}
		c.body.Reset()
		if _, err := c.body.ReadFrom(response.Body); err != nil {
			return nil, err
		}
		if response.Close {
			_ = c.Close() // the server has closed it
			if err := c.dial(); err != nil {
				return nil, err
			}
		}
		switch response.StatusCode {
		case http.StatusOK:
			return c.body.Bytes(), nil
		case http.StatusTooManyRequests, http.StatusServiceUnavailable:
			c.server.refused.Add(1)
			time.Sleep(10 * time.Millisecond)
		default:
			return nil, fmt.Errorf("%s %s: %s: %s", method, target, response.Status, &c.body)
		}
	}
	return nil, context.Cause(ctx)
}
