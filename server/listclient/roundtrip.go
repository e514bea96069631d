package listclient

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptrace"
	"net/url"
	"os"
	"strings"
	"sync/atomic"
	"time"
)

const (
	readBuffer = 64 << 10
	maxAnswer  = 32 << 20 // 1024 values of 16 KiB, with a margin
	maxRefusal = 64 << 10
	// smallPart is a number of bytes that cross even a slow link well within the silence limit.
	smallPart = 4 << 10
)

// request is an HTTP request.
type request struct {
	method string
	path   string // with the query
	accept string // may be empty
	// body is nil for GET. It must never be modified, because net/http may still read it after a response or an error.
	body       []byte
	once       bool    // it must not be repeated once it is sent, so it waits for as long as its call may take
	load       int     // of a request that measures the link: the bytes that must cross for it to be answered; else 0
	ids        listIDs // that the server must have, in place of the client's
	anyCluster bool    // a server of another cluster may answer
	written    func()  // if not nil, it is called from any goroutine when the request was sent, maybe more than once
}

// appendRequest returns the request for an append. See request for load.
func appendRequest(body []byte, load int) *request {
	return &request{method: http.MethodPost, path: "/v1/list", body: body, load: load}
}

// httpRequest returns r for a server.
func (c *Client) httpRequest(ctx context.Context, s *server, r *request, w *watchdog) *http.Request {
	target := &url.URL{Scheme: "http", Host: s.name}
	if c.cfg.TLS != nil {
		target.Scheme = "https"
	}
	target.Path, target.RawQuery, _ = strings.Cut(r.path, "?")
	req := &http.Request{Method: r.method, URL: target, Header: http.Header{"Timeout": {serverShare(w.silence.atServer(len(r.body))).String()}}}
	if c.cfg.Token != "" {
		req.Header.Set("Authorization", "Bearer "+c.cfg.Token)
	}
	if !r.anyCluster {
		c.expectCluster(req.Header, r.ids)
	}
	if r.accept != "" {
		req.Header.Set("Accept", r.accept)
	}
	if r.body != nil {
		req.Header.Set("Content-Type", "application/json")
		// With GetBody, net/http repeats a POST on another connection, but only if it has not written any of it.
		req.GetBody = func() (io.ReadCloser, error) {
			if len(r.body) > w.silence.part() {
				return io.NopCloser(&upload{watchdog: w, body: r.body}), nil
			}
			w.sent(len(r.body))
			return io.NopCloser(bytes.NewReader(r.body)), nil // net/http sends this type in one write with the head
		}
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

func (p *progress) trace(w *watchdog, written func()) *httptrace.ClientTrace {
	trace := &httptrace.ClientTrace{
		GetConn: func(string) { p.connecting.Store(true) },
		GotConn: func(info httptrace.GotConnInfo) {
			p.connected.Store(true)
			p.reused.Store(info.Reused)
			w.connected(info.Conn)
		},
		TLSHandshakeStart: w.hear,
		GotFirstResponseByte: func() {
			p.answered.Store(true)
			w.hear()
		},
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
	*http.Response
	server   *server
	watchdog *watchdog
	patience time.Duration // for each further part of the body
	abort    context.CancelCauseFunc
}

// roundTrip sends a request once. It starts w.
func (c *Client) roundTrip(ctx context.Context, s *server, r *request, w *watchdog) (*response, *Error) {
	ctx, abort := context.WithCancelCause(ctx)
	w.start(func() { abort(os.ErrDeadlineExceeded) })
	defer w.pause()
	var p progress
	head, err := c.cfg.Transport.RoundTrip(c.httpRequest(httptrace.WithClientTrace(ctx, p.trace(w, r.written)), s, r, w))
	if err != nil {
		err = cmp.Or(causeOf(ctx), err)
		abort(nil)
		return nil, p.failure(s, err)
	}
	answer := &response{Response: head, server: s, watchdog: w, patience: w.silence.limit, abort: abort}
	var failed *Error
	switch {
	case head.StatusCode == http.StatusSwitchingProtocols: // the context does not limit the reads of its body
		failed = badAnswer(s.name, "unexpected status 101: no protocol upgrade was requested")
	case head.StatusCode != http.StatusOK:
		if body, err := io.ReadAll(io.LimitReader(answer, maxRefusal)); err != nil {
			failed = broken(s, "read the response", err)
		} else {
			failed = responseError(s.name, head.StatusCode, body)
		}
	case !r.anyCluster:
		failed = c.checkCluster(s, head.Header, r.ids)
	}
	if failed != nil {
		answer.close()
		return nil, failed
	}
	return answer, nil
}

// Read reads the body. The watchdog runs only meanwhile, because the caller may take any time for what it has read.
func (a *response) Read(p []byte) (int, error) {
	if a.watchdog.connection() == nil { // only a return shows progress, and net/http fills all of p from a long chunk
		p = p[:min(len(p), smallPart)]
	}
	a.watchdog.resume(a.patience)
	defer a.watchdog.pause()
	n, err := a.Body.Read(p)
	if n > 0 && a.StatusCode == http.StatusOK {
		a.watchdog.received()
	}
	return n, err
}

var errLongAnswer = errors.New("response too long")

// readAll reads the body, which is JSON, into buf.
func (a *response) readAll(buf *bytes.Buffer) *Error {
	_, err := buf.ReadFrom(io.LimitReader(a, maxAnswer+1))
	// Behind a proxy, a body may end with its connection. Then only its syntax shows that it was cut.
	unframed := a.Close && a.ContentLength < 0 && len(a.TransferEncoding) == 0
	switch {
	case err != nil:
		return broken(a.server, "read the response", err)
	case buf.Len() > maxAnswer:
		failed := badAnswer(a.server.name, fmt.Sprintf("more than %d bytes", maxAnswer))
		failed.Err = errLongAnswer
		return failed
	case unframed && !json.Valid(buf.Bytes()):
		return broken(a.server, "read the response", io.ErrUnexpectedEOF)
	}
	return nil
}

// close ends the request. Its connection is used again only if the body was read to its end.
func (a *response) close() {
	_ = a.Body.Close() // the body was read, or is not wanted
	a.abort(nil)
}

// untrusted reports whether err is due to a server's certificate, so that only another server can help.
func untrusted(err error) bool {
	_, ok := errors.AsType[*tls.CertificateVerificationError](err)
	return ok
}
