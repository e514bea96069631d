package listclient

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptrace"
	"net/url"
	"os"
	"strings"
	"sync/atomic"
	"time"

	"paxos/internal/httpx/connections"
)

const (
	readBuffer = 64 << 10
	maxAnswer  = 32 << 20 // 1024 values of 16 KiB, with a margin
	maxRefusal = 64 << 10
	// timeoutBytes is how much of a request or a response must be transferred within one Config.Timeout.
	timeoutBytes = 1 << 20
)

// newTransport returns the default of Config.Transport. It uses no proxy.
func newTransport(cfg Config, slow *stretch) *http.Transport {
	dial := func(ctx context.Context, network, address string) (net.Conn, error) {
		ctx, cancel := context.WithTimeout(ctx, cfg.DialTimeout*slow.factor())
		defer cancel()
		return cfg.Dial(ctx, network, address)
	}
	var protocols http.Protocols
	protocols.SetHTTP1(true) // the servers speak nothing else
	return &http.Transport{
		DialContext:         dial,
		TLSClientConfig:     connections.WithoutHTTP2(cfg.TLS),
		TLSHandshakeTimeout: cfg.DialTimeout * maxStretch, // a request may give up sooner
		Protocols:           &protocols,
		DisableCompression:  true,
		MaxIdleConnsPerHost: 2 * maxPipeline,  // for appends and for reads
		IdleConnTimeout:     30 * time.Second, // servers close idle connections after 2 min
		ReadBufferSize:      readBuffer,
		WriteBufferSize:     readBuffer,
	}
}

// request is an HTTP request.
type request struct {
	method string
	path   string // with the query
	accept string // may be empty
	// body is nil for GET. It must never be modified, because net/http may still read it after a response or an error.
	body       []byte
	wait       time.Duration // for the head of the response; 0: Config.Timeout
	anyCluster bool          // a server of another cluster may answer
	written    func()        // if not nil, it is called from any goroutine when the request was sent, maybe more than once
}

// timeout returns the current time limit for a request.
func (c *Client) timeout() time.Duration { return c.cfg.Timeout * c.stretch.factor() }

// appendRequest returns the request for an append, with a time limit that suits the size of its body.
func (c *Client) appendRequest(body []byte) *request {
	wait := c.timeout() * time.Duration(1+len(body)/timeoutBytes)
	return &request{method: http.MethodPost, path: "/v1/list?timeout=" + serverTimeout(wait), body: body, wait: wait}
}

// httpRequest returns r for a server.
func (c *Client) httpRequest(ctx context.Context, s *server, r *request) *http.Request {
	target := &url.URL{Scheme: "http", Host: s.name}
	if c.cfg.TLS != nil {
		target.Scheme = "https"
	}
	target.Path, target.RawQuery, _ = strings.Cut(r.path, "?")
	req := &http.Request{Method: r.method, URL: target, Header: http.Header{"Timeout": {serverTimeout(c.timeout())}}}
	if c.cfg.Token != "" {
		req.Header.Set("Authorization", "Bearer "+c.cfg.Token)
	}
	if !r.anyCluster {
		c.expectCluster(req.Header)
	}
	if r.accept != "" {
		req.Header.Set("Accept", r.accept)
	}
	if r.body != nil {
		req.Header.Set("Content-Type", "application/json")
		// With GetBody, net/http repeats a POST on another connection, but only if it has not written any of it.
		req.GetBody = func() (io.ReadCloser, error) { return io.NopCloser(bytes.NewReader(r.body)), nil }
		req.Body, _ = req.GetBody()
		req.ContentLength = int64(len(r.body))
	}
	return req.WithContext(ctx)
}

// progress records how far a request got, which determines the outcome if it fails.
type progress struct {
	connecting atomic.Bool // the transport has looked for a connection
	connected  atomic.Bool // it has found one, so the server may have received the request
	reused     atomic.Bool // that connection had carried another request
	answered   atomic.Bool // a byte of the response has arrived
}

func (p *progress) trace(written func()) *httptrace.ClientTrace {
	trace := &httptrace.ClientTrace{
		GetConn: func(string) { p.connecting.Store(true) },
		GotConn: func(info httptrace.GotConnInfo) {
			p.connected.Store(true)
			p.reused.Store(info.Reused)
		},
		GotFirstResponseByte: func() { p.answered.Store(true) },
	}
	if written != nil {
		trace.WroteRequest = func(httptrace.WroteRequestInfo) { written() }
	}
	return trace
}

// failure returns the error of a request that got no response. The outcome is NotDone only if the transport has reported
// that it never had a connection. A RoundTripper that reports nothing may have sent the request.
func (p *progress) failure(s *server, err error) *Error {
	switch {
	case p.connecting.Load() && !p.connected.Load():
		return &Error{Code: codeUnreachable, Message: "connect", Outcome: NotDone, Server: s.name, Err: err}
	case p.reused.Load() && !p.answered.Load() && !errors.Is(err, os.ErrDeadlineExceeded):
		return &Error{Code: codeStale, Message: "wait for the response", Outcome: Unknown, Server: s.name, Err: err}
	}
	return broken(s, "wait for the response", err)
}

func broken(s *server, what string, err error) *Error {
	return &Error{Code: codeBroken, Message: what, Outcome: Unknown, Server: s.name, Err: err}
}

// response is a response with status 200 whose body is open. The caller must call close.
type response struct {
	server *server
	header http.Header
	body   io.ReadCloser

	timer    *time.Timer // aborts the request
	patience time.Duration
	abort    context.CancelCauseFunc
}

// roundTrip sends a request once. patience limits each wait for a further part of the body.
func (c *Client) roundTrip(ctx context.Context, s *server, r *request, patience time.Duration) (*response, *Error) {
	ctx, abort := context.WithCancelCause(ctx)
	timer := time.AfterFunc(cmp.Or(r.wait, c.timeout()), func() { abort(os.ErrDeadlineExceeded) })
	defer timer.Stop()
	var p progress
	head, err := c.cfg.Transport.RoundTrip(c.httpRequest(httptrace.WithClientTrace(ctx, p.trace(r.written)), s, r))
	if err != nil {
		err = cmp.Or(context.Cause(ctx), err)
		abort(nil)
		return nil, p.failure(s, err)
	}
	answer := &response{server: s, header: head.Header, body: head.Body, timer: timer, patience: patience, abort: abort}
	var failed *Error
	switch {
	case head.StatusCode == http.StatusSwitchingProtocols: // the context does not limit the reads of its body
		failed = badAnswer(s.name, "unexpected status 101: no protocol upgrade was requested")
	case head.StatusCode != http.StatusOK:
		if body, err := io.ReadAll(io.LimitReader(head.Body, maxRefusal)); err != nil {
			failed = broken(s, "read the response", err)
		} else {
			failed = responseError(s.name, head.StatusCode, body)
		}
	case !r.anyCluster:
		failed = c.checkCluster(s, head.Header)
	}
	if failed != nil {
		answer.close()
		return nil, failed
	}
	return answer, nil
}

// Read reads the body. The timer runs only meanwhile, because the caller may take any time for what it has read.
func (a *response) Read(p []byte) (int, error) {
	a.timer.Reset(a.patience)
	defer a.timer.Stop()
	return a.body.Read(p)
}

var errLongAnswer = errors.New("response too long")

// readAll reads the body into buf, with a time limit for each MiB.
func (a *response) readAll(buf *bytes.Buffer) *Error {
	defer a.timer.Stop()
	for buf.Len() <= maxAnswer {
		a.timer.Reset(a.patience)
		if _, err := io.CopyN(buf, a.body, timeoutBytes); err == io.EOF {
			return nil
		} else if err != nil {
			return broken(a.server, "read the response", err)
		}
	}
	failed := badAnswer(a.server.name, fmt.Sprintf("more than %d bytes", maxAnswer))
	failed.Err = errLongAnswer
	return failed
}

// close ends the request. Its connection is used again only if the body was read to its end.
func (a *response) close() {
	_ = a.body.Close() // the body was read, or is not wanted
	a.abort(nil)
}

// untrusted reports whether err is due to a server's certificate, so that only another server can help.
func untrusted(err error) bool {
	_, ok := errors.AsType[*tls.CertificateVerificationError](err)
	return ok
}
