package listclient

import (
	"bufio"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strconv"
	"time"

	"paxos/internal/response"
)

// conn is an HTTP/1.1 connection to a server, used by one goroutine at a time. It replaces
// http.Transport for speed: with the latter's two goroutines per connection, a single
// append takes an eighth longer and a read a fifth (BenchmarkHTTP).
type conn struct {
	net.Conn
	server *server
	in     *bufio.Reader
	usedAt time.Time // end of the last response; zero before that and during a request
	reused bool      // the request is not the first, and no part of its response has arrived
	over   bool      // no further request can be sent

	patience time.Duration // timeout of each read of a stream; 0: the deadline is that of the request
}

const (
	readBuffer  = 64 << 10
	idleLimit   = 30 * time.Second // servers close idle connections after 2 min
	maxAnswer   = 32 << 20         // 1024 values of 16 KiB, with a margin
	maxRefusal  = 64 << 10
	maxEmptying = 4 << 10 // rest of a body that is read in order to reuse the connection
)

// dial opens a connection. timeout includes the TLS handshake.
func dial(ctx context.Context, s *server, timeout time.Duration) (*conn, *Error) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	raw, err := s.cfg.Dial(ctx, "tcp", s.name)
	if err == nil && s.cfg.TLS != nil {
		raw, err = secure(ctx, raw, s)
	}
	if err != nil {
		return nil, &Error{Code: codeUnreachable, Message: "connect", Outcome: NotDone, Server: s.name, Err: err}
	}
	c := &conn{Conn: raw, server: s}
	c.in = bufio.NewReaderSize(c, readBuffer)
	return c, nil
}

// secure adds TLS to a connection, or closes it.
func secure(ctx context.Context, raw net.Conn, s *server) (net.Conn, error) {
	cfg := s.cfg.TLS
	if cfg.ServerName == "" {
		cfg = cfg.Clone()
		cfg.ServerName, _, _ = net.SplitHostPort(s.name)
	}
	conn := tls.Client(raw, cfg)
	if err := conn.HandshakeContext(ctx); err != nil {
		raw.Close()
		return nil, err
	}
	return conn, nil
}

// usable reports whether another request can be sent: the last response was completely read,
// no unsolicited data follows it, and the server has probably not closed the connection since.
func (c *conn) usable() bool {
	return !c.over && !c.usedAt.IsZero() && c.in.Buffered() == 0 && time.Since(c.usedAt) < idleLimit
}

// Read reads into the buffer of c.in.
func (c *conn) Read(p []byte) (int, error) {
	if c.patience > 0 {
		c.SetReadDeadline(time.Now().Add(c.patience))
	}
	return c.Conn.Read(p)
}

// request is an HTTP request. accept may be empty; body is nil for GET.
type request struct {
	method, path string
	accept       string
	body         []byte
	wait         time.Duration // timeout; 0: Config.Timeout
	anyCluster   bool          // a server of another cluster may answer
}

// timeoutBytes is how much of a request or a response must be transferred within one Config.Timeout.
const timeoutBytes = 1 << 20

// appendRequest returns the request for an append, with a time limit that suits the size of its body.
func (c *Client) appendRequest(body []byte) *request {
	wait := c.cfg.Timeout * time.Duration(1+len(body)/timeoutBytes)
	return &request{method: http.MethodPost, path: "/v1/list?timeout=" + serverTimeout(wait), body: body, wait: wait}
}

// copiedBody is the size, in bytes, up to which a body is copied after the header, so that TLS
// needs no record for the header alone. A longer body is sent from where it is.
const copiedBody = 16 << 10

// write sends a request, on plain TCP with one system call. It encodes the
// request in scratch and returns the buffer for the next one. cluster may be nil.
func (c *conn) write(r *request, cluster *string, scratch []byte) ([]byte, *Error) {
	c.reused, c.usedAt = !c.usedAt.IsZero(), time.Time{}
	b := append(scratch[:0], r.method...)
	b = append(b, ' ')
	b = append(b, r.path...)
	b = append(b, c.server.head...)
	if cluster != nil && !r.anyCluster {
		b = append(append(append(b, "Paxos-Cluster: "...), *cluster...), "\r\n"...)
	}
	if r.accept != "" {
		b = append(append(append(b, "Accept: "...), r.accept...), "\r\n"...)
	}
	if r.body != nil {
		b = append(b, "Content-Type: application/json\r\nContent-Length: "...)
		b = strconv.AppendInt(b, int64(len(r.body)), 10)
		b = append(b, "\r\n"...)
	}
	b = append(b, "\r\n"...)
	var err error
	if len(r.body) <= copiedBody {
		b = append(b, r.body...)
		_, err = c.Conn.Write(b)
	} else {
		_, err = (&net.Buffers{b, r.body}).WriteTo(c.Conn)
	}
	if err != nil {
		if len(r.body) > timeoutBytes { // a server refuses a body that is too large without reading it
			_, refused := c.head()
			if c.over = true; refused != nil && refused.Outcome == NotDone {
				return b, refused
			}
		}
		return b, c.connError("send the request", err)
	}
	return b, nil
}

// connError returns the error for a connection that failed during a request. If the
// connection was reused and no response arrived, the server had probably closed it.
func (c *conn) connError(what string, err error) *Error {
	code := codeBroken
	if timeout, ok := err.(net.Error); c.reused && !(ok && timeout.Timeout()) {
		code = codeStale
	}
	return &Error{Code: code, Message: what, Outcome: Unknown, Server: c.server.name, Err: err}
}

// head reads the head of a response. If there is no error, the status is 200 and
// the caller must read the body. The body of an error response has been read.
func (c *conn) head() (*http.Response, *Error) {
	if _, err := c.in.Peek(1); err != nil {
		return nil, c.connError("wait for the response", err)
	}
	c.reused = false                        // a response arrived, so the server had not closed the connection
	answer, err := response.Read(c.in, nil) // the request matters only for HEAD
	if err != nil {
		return nil, c.connError("read the response header", err)
	}
	switch answer.StatusCode {
	case http.StatusOK:
		return answer, nil
	case http.StatusSwitchingProtocols:
		c.over = true
		return nil, badAnswer(c.server.name, "unexpected status 101: no protocol upgrade was requested")
	}
	body, err := io.ReadAll(io.LimitReader(answer.Body, maxRefusal))
	if err != nil {
		return nil, c.connError("read the response", err)
	}
	c.keep(answer)
	return nil, responseError(c.server.name, answer.StatusCode, body)
}

// keep records that a response was read, and whether the connection can be reused.
func (c *conn) keep(answer *http.Response) {
	_, err := io.CopyN(io.Discard, answer.Body, maxEmptying)
	c.over = err != io.EOF || answer.Close
	c.usedAt = time.Now()
}

var errLongAnswer = errors.New("response too long")

// body reads the body of a response into buf.
func (c *conn) body(answer *http.Response, buf []byte) ([]byte, *Error) {
	buf = buf[:0]
	for {
		if len(buf) == cap(buf) {
			buf = append(buf, 0)[:len(buf)]
		}
		n, err := answer.Body.Read(buf[len(buf):cap(buf)])
		buf = buf[:len(buf)+n]
		switch {
		case err == io.EOF:
			c.keep(answer)
			return buf, nil
		case err != nil:
			return buf, c.connError("read the response", err)
		case len(buf) > maxAnswer:
			c.over = true
			failed := badAnswer(c.server.name, fmt.Sprintf("more than %d bytes", maxAnswer))
			failed.Err = errLongAnswer
			return buf, failed
		case len(buf)/timeoutBytes > (len(buf)-n)/timeoutBytes:
			c.SetDeadline(time.Now().Add(c.server.cfg.Timeout))
		}
	}
}
