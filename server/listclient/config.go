package listclient

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"strings"
	"time"

	"github.com/hashicorp/go-hclog"

	"paxos/internal/base/rtt"
	"paxos/internal/sys/config"
	"paxos/internal/sys/logger"
	"paxos/protocol"
)

// DefaultPort is the port of servers that are configured without one.
const DefaultPort = "5000"

// MaxValueBytes is the maximum of Config.MaxValue, and the size of the largest value that a list can have.
const MaxValueBytes = protocol.MaxLarge

// maxPipeline is the maximum of Config.Pipeline and Config.ReadPipeline.
const maxPipeline = 16

// Config configures a Client. Only Servers is required.
type Config struct {
	// Servers are the addresses of list servers, as host:port or
	// host (the port is then DefaultPort). The first is tried first.
	// The client never contacts other servers of the cluster.
	Servers []string
	// Token, if not empty, is sent as the bearer token.
	Token string
	// TLS, if not nil, is used for all connections. If it has no ServerName,
	// each certificate must be valid for the host of its server.
	TLS *tls.Config
	// Dial opens the connections, to which TLS is then added. By default they are TCP
	// connections; others lead through a proxy, or to a Unix socket. It gets the
	// server's name, so the client cannot choose among the addresses of that name,
	// and DialTimeout must suffice for the lookup, too.
	Dial func(ctx context.Context, network, address string) (net.Conn, error)
	// Transport, if not nil, sends the requests, for example with tracing or through an HTTP proxy. Dial and
	// DialTimeout then have no effect, and TLS only selects https. It must not repeat a POST that it may
	// have sent. Unless it passes the request's context to an http.Transport, the client cannot
	// tell that a request was never sent, and reports more outcomes as unknown. If it has the
	// method CloseIdleConnections, the client calls that after a failed attempt.
	Transport http.RoundTripper

	// Timeout is how long a request to one server may make no progress; after it, the next server is
	// tried. A large request has longer, and a call with a short deadline less: see docs/servers/clients.md.
	// Default 2 s. If neither this nor DialTimeout is set, both grow up to eightfold while
	// every server exceeds them, and a short GiveUp counts as a short deadline.
	Timeout time.Duration
	// DialTimeout limits the time to connect to one address. Default 500 ms.
	DialTimeout time.Duration
	// GiveUp is how long a request is retried. If a batch was retried
	// for that long, its session is abandoned. It does not end an attempt. Default 1 min.
	GiveUp time.Duration
	// WatchSilence is how long a watch may receive nothing before it continues
	// at another server. Default: Timeout plus the 2 s between a server's keep-alives,
	// or 35 s if the answer does not announce them, as behind a proxy that drops headers.
	WatchSilence time.Duration

	// Pipeline is the number of append batches in flight, 1 to 16. By default it is
	// 1, plus a second batch if values are so large that a full batch (up to 480 KiB) is
	// queued behind the first, and up to 12 if every append takes 8 ms or more.
	// On a shorter round trip, fewer and larger batches are faster. A slow link carries one at a time.
	Pipeline int
	// ReadPipeline is the number of batches of single-entry reads in flight, 1 to 16.
	// Default 1: reads that arrive meanwhile form one larger batch, which costs less.
	ReadPipeline int
	// QueueBytes is the size of the queue of appends that are not yet
	// sent; further calls wait for space. Each value takes 128 bytes
	// in addition to its length. Default 4 MiB, minimum 64 KiB.
	QueueBytes int
	// MaxValue is the maximum length of a value as JSON text, in bytes. Longer ones are
	// rejected without a request. Default 16 KiB; up to MaxValueBytes for servers that allow
	// it (--max-value). Values of all sizes can be read in any case.
	MaxValue int

	// Logger receives events for operators: fail-over at level debug, abandoned sessions at level warn.
	// Log does the same for an hclog logger; if it is set, Logger is not used. Default: no logging.
	Logger *slog.Logger
	Log    hclog.Logger
}

func (cfg Config) withDefaults() Config {
	cfg.Timeout = cmp.Or(cfg.Timeout, rtt.DefaultTimeout)
	cfg.DialTimeout = cmp.Or(cfg.DialTimeout, 500*time.Millisecond)
	cfg.GiveUp = cmp.Or(cfg.GiveUp, time.Minute)
	cfg.ReadPipeline = cmp.Or(cfg.ReadPipeline, 1)
	cfg.QueueBytes = cmp.Or(cfg.QueueBytes, 4<<20)
	cfg.MaxValue = cmp.Or(cfg.MaxValue, protocol.MaxPayload)
	cfg.Log = logger.Choose(cfg.Log, cfg.Logger)
	return cfg
}

func (cfg Config) check() error {
	switch {
	case len(cfg.Servers) == 0:
		return errors.New("no servers given")
	case strings.ContainsFunc(cfg.Token, func(r rune) bool { return r < ' ' && r != '\t' || r == 0x7f }):
		return errors.New("the token contains a line break or another control character")
	case cfg.Timeout < 0 || cfg.DialTimeout < 0 || cfg.GiveUp < 0 || cfg.WatchSilence < 0:
		return errors.New("timeouts must not be negative")
	case cfg.Pipeline < 0 || cfg.Pipeline > maxPipeline || cfg.ReadPipeline < 1 || cfg.ReadPipeline > maxPipeline:
		return errors.New("a pipeline must have 1 to 16 batches")
	case cfg.QueueBytes < 64<<10:
		return errors.New("QueueBytes must be at least 64 KiB")
	case cfg.MaxValue < 1 || cfg.MaxValue > MaxValueBytes:
		return fmt.Errorf("MaxValue must be 1 to %d bytes", MaxValueBytes)
	}
	return nil
}

// hostPort validates the address of a server and adds the default port if there is none.
func hostPort(name string) (string, error) {
	if strings.ContainsAny(name, " \t\r\n/@") {
		return "", fmt.Errorf("%q is not host:port", config.WithoutPassword(name))
	}
	host, port, err := net.SplitHostPort(name)
	if err != nil {
		host, port, err = net.SplitHostPort(net.JoinHostPort(strings.Trim(name, "[]"), DefaultPort))
	}
	if err != nil || host == "" || port == "" {
		return "", fmt.Errorf("%q is not host:port", config.WithoutPassword(name))
	}
	return net.JoinHostPort(host, port), nil
}
