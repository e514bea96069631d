package listclient

import (
	"context"
	"fmt"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/semaphore"

	"paxos/internal/base/rtt"
)

// Client is a client of the list servers. Its methods are safe for concurrent use.
type Client struct {
	cfg     Config
	servers servers
	stretch stretch
	uplink  *rtt.Uplink
	dialer  *dialer
	own     *http.Transport // nil if Config.Transport was set
	ctx     context.Context // ends with Close
	cancel  context.CancelFunc
	running sync.WaitGroup
	looking atomic.Bool                            // findLeader is running
	ids     [len(idHeaders)]atomic.Pointer[string] // each from the first response that had it; nil: none has

	callTimeout time.Duration // of calls without a shorter deadline
	readWait    atomic.Int64  // the longest wait of the latest attempt, as a time.Duration
	writeWait   atomic.Int64  // the same for a POST

	appends *appender
	batches batchSession
	reads   *reader

	mu    sync.Mutex
	over  bool
	local map[string]*Local // by server name; "" is any server
}

// New returns a client. It connects on the first call. The caller must call Close.
func New(cfg Config) (*Client, error) {
	adapts := cfg.Timeout == 0 && cfg.DialTimeout == 0
	cfg = cfg.withDefaults()
	if err := cfg.check(); err != nil {
		return nil, fmt.Errorf("configure the list client: %w", err)
	}
	c := &Client{cfg: cfg, local: map[string]*Local{}, batches: batchSession{turn: make(chan struct{}, 1)}}
	for _, name := range cfg.Servers {
		name, err := hostPort(name)
		if err != nil {
			return nil, fmt.Errorf("configure the list client: server %w", err)
		}
		c.servers.all = append(c.servers.all, &server{name: name})
	}
	c.uplink = rtt.NewUplink(cfg.Timeout)
	c.ctx, c.cancel = context.WithCancel(context.Background())
	c.dialer = newDialer(c.ctx, cfg, &c.stretch)
	c.callTimeout = noTimeout
	if adapts && cfg.GiveUp > minSilence { // a shorter one asks for a single attempt
		c.callTimeout = cfg.GiveUp
	}
	if adapts {
		c.stretch = stretch{servers: len(cfg.Servers), quick: cfg.DialTimeout}
	}
	if c.cfg.Transport == nil {
		c.own = newTransport(cfg, c.dialer)
		c.cfg.Transport = c.own
	}
	a := &appender{c: c, space: semaphore.NewWeighted(int64(c.cfg.QueueBytes)), turn: make(chan struct{}, 1), limit: maxBatch}
	a.more.L, a.full.L, a.inFlightChanged.L = &a.mu, &a.mu, &a.mu
	c.appends = a
	c.reads = newReader(c, nil, false)
	return c, nil
}

// Close closes the client. Calls in flight return an error of class
// ErrClosed, which reports whether the outcome is known. Close waits until
// all goroutines of the client have ended. It does not complete appends:
// wait for them first. It always returns nil, and may be called again.
func (c *Client) Close() error {
	c.mu.Lock()
	c.over = true
	readers := []*reader{c.reads}
	for _, l := range c.local {
		readers = append(readers, l.reads)
	}
	c.mu.Unlock()
	c.cancel()
	c.appends.close()
	for _, r := range readers {
		r.close()
	}
	c.running.Wait()
	if c.own != nil {
		c.own.CloseIdleConnections()
	}
	return nil
}

// start runs f in a goroutine, which Close waits for. It does nothing once the client is closed.
func (c *Client) start(f func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.over {
		c.running.Go(f)
	}
}

// findLeader makes the leader the current server if it is one of Config.Servers
// and works. Any server accepts any request, but only the leader need not
// forward it. findLeader runs in the background after a session was opened, or
// a batch succeeded after a failure. Only one runs at a time.
func (c *Client) findLeader() {
	if len(c.servers.all) < 2 || !c.looking.CompareAndSwap(false, true) {
		return
	}
	c.start(func() {
		defer c.looking.Store(false)
		ctx, cancel := context.WithCancel(c.ctx)
		defer cancel()
		// Not a deadline: on a busy link, that would soon count as a failure of the server.
		defer time.AfterFunc(c.cfg.Timeout, cancel).Stop()
		st, err := c.Status(ctx, "")
		if err != nil {
			return
		}
		for _, m := range st.Members {
			if m.ID == st.Leader {
				c.servers.prefer(m.Address)
			}
		}
	})
}
