package listclient

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"time"

	"paxos/internal/sys/system"
)

// sender sends each request to the current server, and records which servers work.
// If ctx ends, the request in flight is aborted. It is used by one goroutine.
type sender struct {
	c    *Client
	ctx  context.Context
	only *server // the only server to use; nil: any

	timeout time.Duration // of the call
	// callers returns the shortest timeout of the calls that depend on a shared request. It is nil
	// for a single call. It is called from any goroutine, and only if a response is late.
	callers func() time.Duration

	server   *server      // of the last request
	watchdog *watchdog    // of the last request
	header   http.Header  // of the last response to call
	in       bytes.Buffer // its body
}

// keepBuffer is the size, in bytes, up to which a sender keeps its buffer for the next response.
const keepBuffer = 1 << 20

// open sends a request with a potentially long response, which the caller must close.
func (l *sender) open(r *request) (*response, *Error) {
	if l.server = l.only; l.server == nil {
		l.server = l.c.servers.pick()
		if r.once && len(l.c.servers.all) > 1 && !l.server.answers.Load() {
			if err := l.probe(); err != nil {
				return nil, l.failed(err).with(NotDone)
			}
		}
	}
	began := time.Now()
	answer, err := l.attempt(r)
	if err != nil {
		return nil, l.failed(err)
	}
	if r.load > 0 {
		l.c.uplink.Answered(r.load, time.Since(began))
	}
	l.worked()
	return answer, nil
}

// attempt sends a request once, to the server that was chosen.
func (l *sender) attempt(r *request) (*response, *Error) {
	l.watchdog = &watchdog{silence: l.silence(r), callers: l.callers}
	answer, err := l.c.roundTrip(l.ctx, l.server, r, l.watchdog)
	l.recordWait(r, err)
	return answer, err
}

// probe returns an error unless the server responds in any way. A request that must not
// be repeated would end at a frozen server with an unknown outcome, while others work.
func (l *sender) probe() *Error {
	answer, err := l.attempt(statusRequest)
	if err == nil {
		defer answer.close()
		err = answer.readAll(new(bytes.Buffer))
	}
	if err != nil && err.lacksResponse() {
		return err
	}
	return nil
}

// silence returns how long the next attempt may be silent.
func (l *sender) silence(r *request) silence {
	if r.once {
		return silence{limit: l.c.patience(l.ctx)}
	}
	return silence{limit: l.c.timeout(), latestWait: time.Duration(l.c.latestWait(r).Load()), batchBytes: l.c.batchBytes()}.within(l.timeout)
}

// recordWait adapts the silence limit to the longest wait of the last request, up to the head of its response.
func (l *sender) recordWait(r *request, err *Error) {
	waited := l.watchdog.longestWait()
	if l.ctx.Err() == nil {
		l.c.stretch.observe(waited, err == nil)
	}
	switch limit := l.watchdog.silence.limit; {
	case r == statusRequest && err == nil: // a status is quick even if the cluster is slow
	case err != nil && waited >= serverShare(limit): // the server may have ended the wait in the client's place
		l.c.latestWait(r).Store(int64(limit))
	case err == nil || waited > l.watchdog.silence.latestWait: // a quick failure does not show that answers are quick
		l.c.latestWait(r).Store(int64(waited))
	}
}

// retriesFrom returns the time from which Config.GiveUp counts if the last attempt was the first. A long
// transfer that breaks is thus repeated. Later attempts gain no time, so a call ends even if each one breaks.
func (l *sender) retriesFrom() time.Time { return l.watchdog.lastMoved() }

// call sends a request and returns its response, which is valid until the next call.
func (l *sender) call(r *request) ([]byte, *Error) {
	answer, err := l.open(r)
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
	l.header = answer.Header
	l.c.servers.recordReport(nil)
	return l.in.Bytes(), nil
}

// worked records that the server of the last request works.
func (l *sender) worked() { l.c.servers.worked(l.server) }

// failed records the failure of the last request, and returns it.
func (l *sender) failed(err *Error) *Error {
	l.c.servers.recordReport(err)
	// A server that was silent until the caller's deadline must not get the next call, too.
	timedOut := l.timeout > 0 && errors.Is(l.ctx.Err(), context.DeadlineExceeded)
	if l.ctx.Err() == nil || timedOut && l.watchdog.unanswered() {
		l.c.servers.recordError(l.server, err)
		l.leavePath(err)
		l.c.cfg.Log.Debug("request failed", "server", l.server.name, "code", err.Code, "error", err)
	}
	return err
}

// leavePath makes the next attempt use a new connection and another address, if the path may be at fault.
func (l *sender) leavePath(err *Error) {
	if errors.Is(err, os.ErrDeadlineExceeded) {
		l.c.uplink.Silent()
	}
	if !err.Is(ErrUnavailable) && err.Code != codeBadAnswer && err.Code != codeCluster {
		return
	}
	if conn := l.watchdog.connection(); conn != nil {
		l.c.dialer.avoid(conn.address)
	}
	// A program that keeps asking one server that is down must not lose its connections to the others.
	if l.only != nil && err.Code == codeUnreachable {
		return
	}
	// Idle connections may have died together, or lead to the same server behind a load balancer.
	if pool, ok := l.c.cfg.Transport.(interface{ CloseIdleConnections() }); ok {
		pool.CloseIdleConnections()
	}
}

// reject records and returns the error for an invalid response.
func (l *sender) reject(what string) *Error { return l.failed(badAnswer(l.server.name, what)) }

// exchange sends a request that is not part of a batch, to only or, if that is nil, to any
// server. A request that is not idempotent is repeated only if it certainly was not executed.
func (c *Client) exchange(ctx context.Context, only *server, r *request) ([]byte, *Error) {
	ctx, cancel := c.within(ctx)
	defer cancel()
	return c.newSender(ctx, only).exchange(r)
}

// exchange is Client.exchange. The response is valid until the next request.
func (l *sender) exchange(r *request) ([]byte, *Error) {
	var body []byte
	unknown := false // an attempt may have been executed, whatever later ones report
	failed := l.repeat(r, func() (err *Error) {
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

// repeat calls attempt, which sends r, until it succeeds or a retry cannot help. What
// is not idempotent is repeated only if it certainly was not executed.
func (l *sender) repeat(r *request, attempt func() *Error) *Error {
	var last *Error
	var since time.Time
	for tries := 1; ; tries++ {
		err := attempt()
		if err == nil {
			return nil
		}
		if tries == 1 {
			since = l.retriesFrom()
		}
		switch {
		case l.ctx.Err() != nil:
			return l.c.interrupted(l.ctx, err.Outcome, last)
		case err.finalAfter(tries), err.Outcome != NotDone && r.once, time.Since(since) > l.c.cfg.GiveUp,
			untrusted(err.Err) && (l.only != nil || tries >= len(l.c.servers.all)):
			return l.c.servers.reason(err, since)
		}
		last = err
		if system.Sleep(l.ctx, pauseBefore(tries)) != nil {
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
	err := cancelled(o, causeOf(ctx))
	if last != nil {
		err.Message = fmt.Sprintf("%s (%s); %s", last.describe(), last.Code, err.Message)
	}
	return err
}

func (c *Client) newSender(ctx context.Context, only *server) *sender {
	return &sender{c: c, ctx: ctx, only: only, timeout: min(timeoutOf(ctx), c.callTimeout)}
}

// sharedSender returns a sender for the requests of many calls. See sender for callers.
func (c *Client) sharedSender(only *server, callers func() time.Duration) *sender {
	l := c.newSender(c.ctx, only)
	l.callers = callers
	return l
}
