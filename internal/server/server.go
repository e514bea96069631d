package server

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"
	"golang.org/x/sync/semaphore"

	"paxos/internal/base/scratch"
	"paxos/internal/core/health"
	"paxos/internal/sys/httpx"
	"paxos/internal/sys/logger"
	"paxos/list"
	"paxos/protocol"
)

// Server serves the HTTP API of a list server. Create it with New.
type Server struct {
	engine     Engine
	chunks     list.ChunkSource
	id         []byte   // the response to GET /server_id
	cluster    []string // the value of the header Paxos-Cluster
	started    time.Time
	token      httpx.Tokens
	adminToken httpx.Tokens
	readToken  httpx.Tokens
	bearers    bearers
	browsers   *httpx.BrowserGuard // checks the requests that need no token
	public     bool                // see Options.PublicReads
	peer       http.Handler
	peerStatus func() []PeerStatus
	log        hclog.Logger
	logOwner   logger.Owner
	version    string
	witness    bool
	limits     Limits
	metrics    *httpMetrics
	handler    http.Handler

	bodies      budget               // bytes
	turns       *semaphore.Weighted  // bytes of the bodies that have a turn
	bulkTurns   *semaphore.Weighted  // the same for bulk requests
	decoding    *semaphore.Weighted  // bytes that bulk requests need besides their bodies
	spareBodies scratch.Pool[[]byte] // empty, with a capacity above maxKeptBody
	appends     budget               // requests
	watches     budget               // clients
	backups     budget               // running backups
	largeReads  *semaphore.Weighted  // bytes of large values that are being sent
	conns       *httpx.Limit
	followers   *pacer       // for watchers near the end of the list
	replays     *pacer       // for other watchers, and for long responses
	copies      *pacer       // for backups
	appendedAt  atomic.Int64 // when the last append ended, in nanoseconds since started; 0: never
	events      recentEvents
	gaps        gapFinder
	refusals    logger.Limiter // of batches
	changes     logger.Limiter // of batches with lines that were kept as text

	foundingValue atomic.Pointer[[]string] // see founding

	draining atomic.Bool
	promoted atomic.Bool // a probe has seen its vote in effect, so later changes of the members are those of others
	stop     sync.Once
	stopping chan struct{}
}

// New returns a Server. It panics if o has no Engine.
func New(o Options) *Server {
	if o.Engine == nil {
		panic("server: a Server needs an Engine")
	}
	s := &Server{
		engine: o.Engine, peer: o.Peer, peerStatus: o.PeerStatus, version: o.Version, witness: o.Witness,
		public: o.PublicReads, limits: o.Limits.withDefaults(), stopping: make(chan struct{}),
	}
	s.log, s.logOwner = logger.Queued(logger.Choose(o.Log, o.Logger))
	s.id = strconv.AppendQuote(nil, cmp.Or(o.ServerID, NewServerID()))
	s.cluster, s.started = []string{o.Engine.Status().Cluster.String()}, time.Now()
	s.bearers.open = make(map[*exchange]revocable)
	s.SetToken(o.Token)
	s.SetAdminToken(o.AdminToken)
	s.SetReadToken(o.ReadToken)
	s.browsers = httpx.NewBrowserGuard(s.names)
	if s.peerStatus == nil {
		s.peerStatus = func() []PeerStatus { return nil }
	}
	s.bodies.limit = s.limits.AllBodiesBytes
	s.turns = semaphore.NewWeighted(turnBytes)
	s.bulkTurns = semaphore.NewWeighted(bulkTurnBytes)
	s.decoding = semaphore.NewWeighted(decodingBytes)
	s.appends.limit, s.watches.limit = int64(s.limits.Appends), int64(s.limits.Watches)
	s.backups.limit = int64(s.limits.Backups)
	s.largeReads = semaphore.NewWeighted(largeReadBytes)
	s.conns = httpx.NewLimit(s.limits.Connections, s.limits.ConnectTime)
	s.followers = newPacer(followersPerProcessor, &s.appends)
	s.replays = newPacer(replaysPerProcessor, &s.appends)
	s.copies = newPacer(replaysPerProcessor, &s.appends)
	s.chunks = list.NewChunkCache(o.Engine.Chunk, s.limits.CacheBytes).WithSections(o.Engine)
	s.metrics = newMeters(s, o.ReloadFailing)
	s.handler = s.newHandler()
	return s
}

// names returns the addresses of the members.
func (s *Server) names() (hosts []string) {
	f, _ := s.engine.Figures() // Status would wait for the loop
	for _, m := range f.Members {
		hosts = append(hosts, m.Address)
	}
	return hosts
}

// SetToken replaces Options.Token. It breaks off the open requests whose token is no longer valid.
func (s *Server) SetToken(token string) {
	s.token.Set(token)
	s.endRevoked()
}

// SetAdminToken is SetToken for Options.AdminToken.
func (s *Server) SetAdminToken(token string) {
	s.adminToken.Set(token)
	s.endRevoked()
}

// SetReadToken is SetToken for Options.ReadToken.
func (s *Server) SetReadToken(token string) {
	s.readToken.Set(token)
	s.endRevoked()
}

// Serve serves HTTP on ln, which may be a TLS listener, until ctx ends and Limits.Drain has passed. It
// then ends watches, gives other requests Limits.Shutdown to complete, and returns nil. It
// always closes ln. It does not close connections that Options.Peer has hijacked.
func (s *Server) Serve(ctx context.Context, ln net.Listener) error {
	defer s.logOwner.Drain() // not Close: the server may have other listeners
	hs := s.httpServer()
	defer hs.Close() // connections that are still open
	ln = s.conns.Listener(ln)
	ended := make(chan error, 1)
	go func() { ended <- hs.Serve(ln) }()
	select {
	case err := <-ended:
		return fmt.Errorf("serve HTTP on %s: %w", ln.Addr(), err)
	case <-ctx.Done():
	}
	s.drain()
	_ = ln.Close() // ends hs.Serve
	<-ended
	s.stop.Do(func() { close(s.stopping) })
	bound, cancel := context.WithTimeout(context.WithoutCancel(ctx), s.limits.Shutdown)
	defer cancel()
	// http.Server.Shutdown would drop the requests that were sent, but not read yet.
	if s.conns.AwaitQuiet(bound) != nil {
		s.log.Warn("requests were aborted at shutdown", "open connections", s.conns.Count())
	}
	return nil
}

// drain sends clients elsewhere, but still serves them: /readyz fails, and each response closes its connection.
func (s *Server) drain() {
	s.draining.Store(true)
	if s.limits.Drain <= 0 {
		return
	}
	s.log.Info("draining before the stop", "duration", s.limits.Drain.String())
	select {
	case <-time.After(s.limits.Drain):
	case <-s.engine.Done():
	}
}

// httpServer returns an http.Server with all limits set. It has no WriteTimeout,
// which would end long responses: each part of a response has its own deadline.
func (s *Server) httpServer() *http.Server {
	l := s.limits
	var protocols http.Protocols
	protocols.SetHTTP1(true) // peer connections are hijacked, which HTTP/2 does not support
	hs := &http.Server{
		Handler:                      s.Handler(),
		Protocols:                    &protocols,
		ReadHeaderTimeout:            l.HeaderTime,
		IdleTimeout:                  l.IdleTime,
		MaxHeaderBytes:               l.HeaderBytes,
		DisableGeneralOptionsHandler: true,
		ErrorLog:                     logger.ForHTTP(s.log),
	}
	s.conns.Apply(hs)
	return hs
}

// Options configure a Server. Only Engine is required.
type Options struct {
	Engine Engine
	// ServerID is the response to GET /server_id. If empty, NewServerID generates one.
	ServerID string
	// Token, if set, is the bearer token that clients must send. Like the others, it may have
	// several lines with one token each, such as the old and the new one during a rotation.
	Token string
	// AdminToken, if set, is the bearer token that is required to trim the list, and to change
	// its retention, the members or the leader. It is also accepted in place of Token.
	AdminToken string
	// ReadToken, if set, is a bearer token that permits only reads of the list, the status, the members
	// and the metrics. Appends and backups then need Token or AdminToken, even if neither is set.
	ReadToken string
	// PublicReads lets clients without the token read the list, the status and the members.
	PublicReads bool
	// ReloadFailing, if set, reports whether the program has failed to reload its tokens or
	// certificates. Each scrape calls it for the metric paxos_reload_failing.
	ReloadFailing func() bool
	// Peer, if set, handles GET /peer, and checks its token. It receives the connection's original ResponseWriter.
	Peer http.Handler
	// PeerStatus, if set, returns the state of the connections to the other members.
	PeerStatus func() []PeerStatus
	// Logger receives the log lines. Log does the same for an hclog logger;
	// if it is set, Logger is not used. Both nil: no logging. Lines pass through
	// a bounded queue, as in package engine.
	Logger  *slog.Logger
	Log     hclog.Logger
	Version string // of the program
	// Witness must be set if Engine is that of a witness: requests for the list are refused.
	Witness bool
	Limits  Limits
}

// Limits bound the resources that clients can use. Each field's
// default, used if the field is zero, is at the end of its comment.
type Limits struct {
	HeaderBytes    int           // size of the request line and headers; 64 KiB (net/http adds 4 KiB)
	HeaderTime     time.Duration // to receive the headers; 5 s
	BodyBytes      int           // size of a request body, except for /v1/values; 1 MiB, plus ValueBytes if that is raised
	BodyTime       time.Duration // to receive the body, or each 32 KiB of it; 10 s
	IdleTime       time.Duration // between two requests on a connection; 2 min
	WriteTime      time.Duration // for the client to receive 64 KiB of a response; 30 s
	Connections    int           // excluding peers; 4096, or what the limit on open files allows
	ConnectTime    time.Duration // at that limit: for a first request, or to wait if all are busy; 1 s
	AllBodiesBytes int64         // request bodies in memory, excluding 4 KiB of each; /v1/values can use three eighths; 64 MiB

	Appends  int           // concurrent append requests; 4096
	Watches  int           // concurrent watches; a quarter of Connections, at most 1024
	Backups  int           // concurrent backups, each with a part of the list in memory; 2
	Wait     time.Duration // for the cluster, unless the request sets a timeout; 10 s
	MaxWait  time.Duration // maximum timeout that a request can set; 60 s
	Alive    time.Duration // between keep-alive comments to a watcher; 2 s
	MaxStale time.Duration // age of its list above which a server sends its clients elsewhere; 5 s. Slow links add up to 8 s
	Drain    time.Duration // for load balancers to notice a stop: /readyz fails, but requests are served; none
	Shutdown time.Duration // for requests to complete when the server stops; 5 s

	CacheBytes int // cache for the chunks that must be read whole; 8 MiB, or 40 MiB if ValueBytes is raised

	// ValueBytes is the size of a value that can be appended, as JSON text, from 16 KiB to MaxValueBytes.
	// Raise it only when all servers run a release that has this field.
	// Values of all sizes can be read; 16 KiB
	ValueBytes int
}

func (l Limits) withDefaults() Limits {
	l.ValueBytes = min(max(l.ValueBytes, protocol.MaxPayload), MaxValueBytes)
	if l.ValueBytes > protocol.MaxPayload {
		l.BodyBytes = cmp.Or(l.BodyBytes, 1<<20+l.ValueBytes)
		l.CacheBytes = cmp.Or(l.CacheBytes, 40<<20) // a value may span two chunks of 16 MiB
	}
	l.HeaderBytes = cmp.Or(l.HeaderBytes, 64<<10)
	l.HeaderTime = cmp.Or(l.HeaderTime, 5*time.Second)
	l.BodyBytes = cmp.Or(l.BodyBytes, 1<<20)
	l.BodyTime = cmp.Or(l.BodyTime, 10*time.Second)
	l.IdleTime = cmp.Or(l.IdleTime, 2*time.Minute)
	l.WriteTime = cmp.Or(l.WriteTime, 30*time.Second)
	l.Connections = cmp.Or(l.Connections, 4096)
	l.Connections = httpx.LimitWithin(l.Connections)
	l.ConnectTime = cmp.Or(l.ConnectTime, time.Second)
	l.AllBodiesBytes = cmp.Or(l.AllBodiesBytes, 64<<20)
	l.Appends = cmp.Or(l.Appends, 4096)
	l.Watches = cmp.Or(l.Watches, max(1, min(1024, l.Connections/4))) // each occupies a connection
	l.Backups = cmp.Or(l.Backups, 2)
	l.Wait = cmp.Or(l.Wait, 10*time.Second)
	l.MaxWait = cmp.Or(l.MaxWait, time.Minute)
	l.Alive = cmp.Or(l.Alive, 2*time.Second)
	l.MaxStale = cmp.Or(l.MaxStale, health.MaxStale)
	l.Shutdown = cmp.Or(l.Shutdown, 5*time.Second)
	l.CacheBytes = cmp.Or(l.CacheBytes, 8<<20)
	return l
}
