package listclient

import (
	"cmp"
	"context"
	"io"
	"math"
	"net"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"paxos/internal/base/rtt"
)

// An attempt ends only after silence. docs/servers/clients.md states the rule.
const (
	// A call with a short timeout leaves a silent server after this share of it, but not before minSilence.
	attemptsPerCall = 3
	minSilence      = 250 * time.Millisecond
	// timeoutBytes is how much of a request the servers must store within one silence limit.
	timeoutBytes = 1 << 20
	// maxHidden is how much of a request the buffers of tunnels and proxies are taken to hold.
	maxHidden = 2 << 20
	// pollEvery is how often an attempt that waits asks the kernel for progress, and looks for new callers.
	pollEvery = 100 * time.Millisecond

	noTimeout time.Duration = math.MaxInt64
)

// timeoutOf returns the time that a call has left.
func timeoutOf(ctx context.Context) time.Duration {
	if end, ok := ctx.Deadline(); ok {
		return time.Until(end)
	}
	return noTimeout
}

// timeout returns the attempt timeout: the silence limit of a call that is in no hurry.
func (c *Client) timeout() time.Duration { return c.cfg.Timeout * c.stretch.factor() }

// latestWait returns where the client records its wait for requests like r. Reads may be quick while writes are slow.
func (c *Client) latestWait(r *request) *atomic.Int64 {
	if r.method == http.MethodPost {
		return &c.writeWait
	}
	return &c.readWait
}

// silence describes how long an attempt may make no progress.
type silence struct {
	limit      time.Duration
	latestWait time.Duration // see Client.latestWait; as it was when the attempt began
	batchBytes int           // 0: the limit is fixed, whatever the size of the request
}

// within returns the silence for a call with a timeout.
func (s silence) within(timeout time.Duration) silence {
	s.limit = min(s.limit, max(timeout/attemptsPerCall, minSilence, 2*s.latestWait))
	return s
}

// after returns the limit when n bytes of a body have left this machine. They may still be on their way.
func (s silence) after(n int) time.Duration {
	if s.batchBytes == 0 {
		return s.limit
	}
	hidden := float64(min(n, maxHidden)) / float64(rtt.BatchesPerTimeout*s.batchBytes)
	return s.atServer(n) + time.Duration(hidden*float64(s.limit))
}

// atServer returns the time that a server has for a body of n bytes, once it has arrived.
func (s silence) atServer(n int) time.Duration { return s.limit * time.Duration(1+n/timeoutBytes) }

// part returns how much of a body is written between two reports of progress.
func (s silence) part() int {
	const partsPerBatch = 4 // the link may be much slower than the client believes
	return max(s.batchBytes/partsPerBatch, smallPart)
}

// watchdog follows the progress of one attempt, and aborts it after silence.
type watchdog struct {
	silence silence
	callers func() time.Duration // see sender.callers

	mu       sync.Mutex
	timer    *time.Timer
	waiting  bool          // the timer runs
	patience time.Duration // for a part of the response's body; 0: the head has not arrived
	conn     net.Conn      // nil until the transport reports one
	taken    int           // bytes of the request's body that the transport has
	traffic  traffic       // at the last poll of this wait
	heard    time.Time     // of the last progress of any kind
	moved    time.Time     // of the last progress of the request's body or a successful response's, or of the start
	longest  time.Duration // that a body has stood still before it moved
}

func (w *watchdog) start(abort func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.moved = time.Now()
	w.heard = w.moved
	w.waiting = true
	w.timer = time.AfterFunc(min(w.silence.limit, pollEvery), func() {
		if w.expired() {
			abort()
		}
	})
}

// expired reports whether the attempt was silent for too long. If not, it sets the timer again.
func (w *watchdog) expired() bool {
	silence := w.silence
	if w.callers != nil {
		silence = silence.within(w.callers())
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if !w.waiting {
		return false
	}
	// Writes and reads alone show too little. The kernel takes in an instant what a slow
	// link needs many seconds for, and it holds back what arrives behind a lost packet.
	now := trafficOf(w.conn)
	if now.advancedFrom(w.traffic) {
		w.move()
	}
	w.traffic = now
	limit := cmp.Or(w.patience, silence.after(max(w.taken-now.unacked, 0)))
	left := limit - time.Since(w.heard)
	if left > 0 {
		w.timer.Reset(min(left, pollEvery))
	}
	return left <= 0
}

// move records the progress of a body. The caller holds mu.
func (w *watchdog) move() {
	w.longest = max(w.longest, time.Since(w.moved))
	w.moved = time.Now()
	w.heard = w.moved
}

// hear records a sign of life from the server.
func (w *watchdog) hear() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.heard = time.Now()
}

// connected records the attempt's connection.
func (w *watchdog) connected(conn net.Conn) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.heard = time.Now()
	w.conn = withoutTLS(conn)
	if own, ok := w.conn.(*connection); ok {
		own.watchdog.Store(w)
	}
}

// connection returns the attempt's connection, or nil if it has none that the client has dialled.
func (w *watchdog) connection() *connection {
	w.mu.Lock()
	defer w.mu.Unlock()
	own, _ := w.conn.(*connection)
	return own
}

// sent records how much of the request's body the transport has taken in total.
func (w *watchdog) sent(total int) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.taken = total
	w.move()
}

// received records that a part of a successful response has arrived.
func (w *watchdog) received() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.move()
}

func (w *watchdog) lastMoved() time.Time {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.moved
}

// longestWait returns the longest time for which no body has made progress. The last such time would
// not do: a poll may see a late acknowledgement, or the response itself, just before the attempt ends.
func (w *watchdog) longestWait() time.Duration {
	w.mu.Lock()
	defer w.mu.Unlock()
	return max(w.longest, time.Since(w.moved))
}

// unanswered reports whether the attempt never got as far as the body of a response.
func (w *watchdog) unanswered() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.patience == 0
}

// resume starts a wait for a part of the response's body.
func (w *watchdog) resume(patience time.Duration) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.waiting = true
	w.patience = patience
	w.heard = time.Now()
	w.traffic = traffic{}
	w.timer.Reset(min(patience, pollEvery))
}

// pause ends a wait.
func (w *watchdog) pause() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.waiting = false
	w.timer.Stop()
}

// upload is the body of a request, which reports its progress.
type upload struct {
	watchdog *watchdog
	body     []byte
	at       int
}

func (u *upload) Read(p []byte) (int, error) {
	if u.at == len(u.body) {
		return 0, io.EOF
	}
	n := copy(p[:min(len(p), u.watchdog.silence.part())], u.body[u.at:])
	u.at += n
	u.watchdog.sent(u.at)
	return n, nil
}
