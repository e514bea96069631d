package listclient

import (
	"bytes"
	"context"
	"fmt"
	"net/http"
	"time"
)

// sender sends each request to the current server, and records which servers work.
// If ctx ends, the request in flight is aborted. It is used by one goroutine.
type sender struct {
	c    *Client
	ctx  context.Context
	only *server // the only server to use; nil: any

	server *server      // of the last request
	header http.Header  // of the last response to call
	in     bytes.Buffer // its body
}

// keepBuffer is the size, in bytes, up to which a sender keeps its buffer for the next response.
const keepBuffer = 1 << 20

// open sends a request with a potentially long response, which the caller must close. The time
// limit of the request applies to the head only; patience limits each read of the body.
func (l *sender) open(r *request, patience time.Duration) (*response, *Error) {
	if l.server = l.only; l.server == nil {
		l.server = l.c.servers.pick()
	}
	began := time.Now()
	answer, err := l.c.roundTrip(l.ctx, l.server, r, patience)
	if l.ctx.Err() == nil {
		l.c.stretch.observe(time.Since(began), err == nil)
	}
	if err != nil {
		return nil, l.failed(err)
	}
	l.worked()
	return answer, nil
}

// call sends a request and returns its response, which is valid until the next call.
func (l *sender) call(r *request) ([]byte, *Error) {
	answer, err := l.open(r, l.c.timeout())
	if err != nil {
		return nil, err
	}
	defer answer.close()
	if l.in.Reset(); l.in.Cap() > keepBuffer {
		l.in = bytes.Buffer{}
	}
	if err := answer.readAll(&l.in); err != nil {
		return nil, l.failed(err)
	}
	l.header = answer.header
	l.c.servers.recordReport(nil)
	return l.in.Bytes(), nil
}

// worked records that the server of the last request works.
func (l *sender) worked() { l.c.servers.worked(l.server) }

// failed records the failure of the last request, and returns it.
func (l *sender) failed(err *Error) *Error {
	l.c.servers.recordReport(err)
	if l.ctx.Err() == nil {
		l.c.servers.recordError(l.server, err)
		// Behind a load balancer, idle connections may lead to the same server. Only a new one can reach another.
		if l.c.own != nil && l.only == nil && err.Is(ErrUnavailable) {
			l.c.own.CloseIdleConnections()
		}
		l.c.cfg.Log.Debug("request failed", "server", l.server.name, "code", err.Code, "error", err)
	}
	return err
}

// reject records and returns the error for an invalid response.
func (l *sender) reject(what string) *Error { return l.failed(badAnswer(l.server.name, what)) }

// exchange sends a request that is not part of a batch, to only or, if that is nil, to any
// server. A request that is not idempotent is repeated only if it certainly was not executed.
func (c *Client) exchange(ctx context.Context, only *server, r *request, idempotent bool) ([]byte, *Error) {
	ctx, cancel := c.within(ctx)
	defer cancel()
	l := c.newSender(ctx, only)
	var body []byte
	unknown := false // an attempt may have been executed, whatever later ones report
	failed := l.repeat(idempotent, func() (err *Error) {
		body, err = l.call(r)
		unknown = unknown || err != nil && err.Outcome != NotDone
		return err
	})
	// In a session, a failed condition is the outcome of all attempts.
	if failed != nil && failed.Outcome == NotDone && failed.Code != codeCondition && unknown && r.method == http.MethodPost {
		failed = failed.with(Unknown)
	}
	return body, failed
}

// repeat calls attempt until it succeeds or a retry cannot help. What
// is not idempotent is repeated only if it certainly was not executed.
func (l *sender) repeat(idempotent bool, attempt func() *Error) *Error {
	var last *Error
	for tries, since := 1, time.Now(); ; tries++ {
		err := attempt()
		if err == nil {
			return nil
		}
		switch {
		case l.ctx.Err() != nil:
			return l.c.interrupted(l.ctx, err.Outcome, last)
		case err.finalAfter(tries), err.Outcome != NotDone && !idempotent, time.Since(since) > l.c.cfg.GiveUp,
			untrusted(err.Err) && (l.only != nil || tries >= len(l.c.servers.all)):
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

func (c *Client) newSender(ctx context.Context, only *server) *sender {
	return &sender{c: c, ctx: ctx, only: only}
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
