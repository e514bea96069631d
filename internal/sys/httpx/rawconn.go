package httpx

import (
	"bufio"
	"bytes"
	"context"
	"fmt"
	"net"
	"net/http"
	"sync/atomic"
	"time"
)

// retryPause is the time after which a refused request is repeated.
const retryPause = 10 * time.Millisecond

// RawConn sends the requests of one caller, and keeps its TCP connection alive.
type RawConn struct {
	// Refused, if not nil, counts the requests that got 429 or 503. Only then are they repeated.
	Refused *atomic.Uint64

	address string
	// lifetime closes the TCP connection when it ends, which interrupts a request.
	// To do so for the context of each request would cost more.
	lifetime context.Context
	tcp      net.Conn
	detach   func() bool // separates tcp from lifetime
	in       *bufio.Reader
	request  []byte
	body     bytes.Buffer
}

// DialRaw opens a connection that lasts until ctx ends or Close is called.
func DialRaw(ctx context.Context, address string) (*RawConn, error) {
	c := &RawConn{address: address, lifetime: ctx, in: bufio.NewReaderSize(nil, 16<<10)}
	if err := c.dial(); err != nil {
		return nil, err
	}
	return c, nil
}

func (c *RawConn) dial() error {
	tcp, err := new(net.Dialer).DialContext(c.lifetime, "tcp", c.address)
	if err != nil {
		return err
	}
	c.tcp = tcp
	c.detach = context.AfterFunc(c.lifetime, func() { tcp.Close() })
	c.in.Reset(tcp)
	return nil
}

// Close closes the connection.
func (c *RawConn) Close() error {
	c.detach()
	return c.tcp.Close()
}

// Send sends a request, and returns the response with its body unread.
func (c *RawConn) Send(method, target string, body []byte) (*http.Response, error) {
	c.request = fmt.Appendf(c.request[:0], "%s %s HTTP/1.1\r\nHost: %s\r\n", method, target, c.address)
	if body != nil {
		c.request = fmt.Appendf(c.request, "Content-Length: %d\r\n", len(body))
	}
	c.request = append(c.request, "\r\n"...)
	c.request = append(c.request, body...)
	if _, err := c.tcp.Write(c.request); err != nil {
		return nil, err
	}
	return ReadResponse(c.in, nil)
}

// Do returns the body of a response with status 200, which is valid until the next
// request. With Refused, it repeats a request that the server refuses, until ctx ends.
func (c *RawConn) Do(ctx context.Context, method, target string, body []byte) ([]byte, error) {
	for ctx.Err() == nil {
		answer, err := c.Send(method, target, body)
		if err != nil {
			return nil, err
		}
		c.body.Reset()
		if _, err := c.body.ReadFrom(answer.Body); err != nil {
			return nil, err
		}
		if answer.Close {
			_ = c.Close() // the server has closed it
			if err := c.dial(); err != nil {
				return nil, err
			}
		}
		switch answer.StatusCode {
		case http.StatusOK:
			return c.body.Bytes(), nil
		case http.StatusTooManyRequests, http.StatusServiceUnavailable:
			if c.Refused != nil {
				c.Refused.Add(1)
				time.Sleep(retryPause)
				continue
			}
		}
		return nil, fmt.Errorf("%s %s: %s: %s", method, target, answer.Status, &c.body)
	}
	return nil, context.Cause(ctx)
}
