package listclient

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net/http"
	"time"
)

// link sends requests to the current server, one at a time, over a connection that it
// keeps open. If ctx ends, the request in flight is aborted. It is used by one goroutine.
type link struct {
	c    *Client
	ctx  context.Context
	only *server // the only server to use; nil: any

	conn    *conn
	stop    func() bool // cancels closing conn at the end of ctx
	out, in []byte      // reused for the next request unless larger than keepBuffer
	header  http.Header // of the last response

	anyCluster bool // of the last request
}

const keepBuffer = 1 << 20

// send writes a request, on a new connection if the last one is not usable.
func (l *link) send(r *request) *Error {
	s := l.only
	if s == nil {
		s = l.c.servers.pick()
	}
	if l.conn == nil || l.conn.server != s || !l.conn.usable() {
		l.close()
		c, err := dial(l.ctx, s, l.c.cfg.DialTimeout)
		if err != nil {
			return l.recordAttempt(s, err)
		}
		l.conn, l.stop = c, context.AfterFunc(l.ctx, func() { c.Close() })
	}
	l.conn.SetDeadline(time.Now().Add(cmp.Or(r.wait, l.c.cfg.Timeout)))
	out, err := l.conn.write(r, l.c.cluster.Load(), l.out)
	l.out, l.anyCluster = reusable(out), r.anyCluster
	return l.recordAttempt(s, err)
}

// head reads the head of the response to the request that was sent.
func (l *link) head() (*http.Response, *Error) {
	answer, err := l.conn.head()
	if err == nil && !l.anyCluster {
		err = l.c.checkCluster(l.conn.server, answer.Header)
	}
	if err != nil {
		return nil, l.recordAttempt(l.conn.server, err)
	}
	return answer, nil
}

// open sends a request with a potentially long response, and returns
// the response with its body open. The deadline of the request
// applies to the head only; patience limits each read of the body.
func (l *link) open(r *request, patience time.Duration) (*http.Response, *Error) {
	if err := l.send(r); err != nil {
		return nil, err
	}
	answer, err := l.head()
	if err != nil {
		return nil, err
	}
	l.conn.patience = patience
	return answer, nil
}

// receive reads the response to the request that was
// sent. The result is valid until the next call.
func (l *link) receive() ([]byte, *Error) {
	answer, err := l.head()
	if err != nil {
		return nil, err
	}
	body, err := l.conn.body(answer, l.in)
	l.header, l.in = answer.Header, reusable(body)
	if err == nil {
		l.c.servers.recordReport(nil)
	}
	return body, l.recordAttempt(l.conn.server, err)
}

// call sends a request and returns its response, which is valid until the next call.
func (l *link) call(r *request) ([]byte, *Error) {
	if err := l.send(r); err != nil {
		return nil, err
	}
	return l.receive()
}

// recordAttempt records the result of an attempt. It closes a connection whose response was not
// completely read, because late data must not be taken for the response to the next request.
func (l *link) recordAttempt(s *server, err *Error) *Error {
	if err == nil {
		l.c.servers.worked(s)
		return nil
	}
	if l.conn != nil && !l.conn.usable() {
		l.close()
	}
	l.c.servers.recordReport(err)
	if l.ctx.Err() == nil {
		l.c.servers.recordError(s, err)
		l.c.cfg.Log.Debug("request failed", "server", s.name, "code", err.Code, "error", err)
	}
	return err
}

// reject returns the error for an invalid response.
func (l *link) reject(what string) *Error {
	s := l.conn.server
	l.conn.over = true
	return l.recordAttempt(s, badAnswer(s.name, what))
}

// close closes the connection. The next request opens a new one.
func (l *link) close() {
	if l.conn != nil {
		l.stop()
		l.conn.Close()
		l.conn, l.stop = nil, nil
	}
}

func reusable(b []byte) []byte {
	if cap(b) > keepBuffer {
		return nil
	}
	return b
}

// exchange sends a request that is not part of a batch, to only or, if that is nil, to any
// server. A request that is not idempotent is repeated only if it certainly was not executed.
func (c *Client) exchange(ctx context.Context, only *server, r *request, idempotent bool) ([]byte, *Error) {
	ctx, cancel := c.within(ctx)
	defer cancel()
	l := c.newLink(ctx, only)
	defer l.close()
	var body []byte
	unknown := false // an attempt may have been executed, whatever later ones report
	failed := l.repeat(idempotent, func() (err *Error) {
		body, err = l.call(r)
		unknown = unknown || err != nil && err.Outcome == Unknown
		return err
	})
	if failed != nil && failed.Outcome == NotDone && unknown && r.method == http.MethodPost {
		failed = failed.with(Unknown)
	}
	return body, failed
}

// repeat calls attempt until it succeeds or a retry cannot help. What
// is not idempotent is repeated only if it certainly was not executed.
func (l *link) repeat(idempotent bool, attempt func() *Error) *Error {
	var last *Error
	for tries, since := 1, time.Now(); ; tries++ {
		err := attempt()
		if err == nil {
			return nil
		}
		_, untrusted := errors.AsType[*tls.CertificateVerificationError](err.Err) // only another server can help
		switch {
		case l.ctx.Err() != nil:
			return l.c.interrupted(l.ctx, err.Outcome, last)
		case err.final(), err.Outcome != NotDone && !idempotent, time.Since(since) > l.c.cfg.GiveUp,
			untrusted && (l.only != nil || tries >= len(l.c.servers.all)):
			return l.c.servers.reason(err, since)
		}
		last = err
		if sleep(l.ctx, pauseBefore(tries)) != nil {
			return l.c.interrupted(l.ctx, NotDone, last)
		}
	}
}

// within returns a context that ends with ctx or when the client is closed.
func (c *Client) within(ctx context.Context) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancel(ctx)
	stop := context.AfterFunc(c.ctx, cancel)
	return ctx, func() { stop(); cancel() }
}

// interrupted returns the error for a context of within that has
// ended. last is the error of the last attempt before that, or nil.
func (c *Client) interrupted(ctx context.Context, o Outcome, last *Error) *Error {
	if c.ctx.Err() != nil {
		return closed(o)
	}
	err := cancelled(o, context.Cause(ctx))
	if last != nil {
		err.Message = fmt.Sprintf("%v; %s", last, err.Message)
	}
	return err
}

func (c *Client) newLink(ctx context.Context, only *server) *link {
	return &link{c: c, ctx: ctx, only: only}
}

// sleep waits for d, or returns the error of ctx if that ends first.
func sleep(ctx context.Context, d time.Duration) error {
	select {
	case <-time.After(d):
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}
