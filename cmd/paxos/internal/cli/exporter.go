package cli

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/http/pprof"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/hashicorp/go-hclog"
	"golang.org/x/net/netutil"

	"paxos/internal/sys/httpx"
	"paxos/internal/sys/logger"
	"paxos/internal/sys/platform"
)

// Limits for clients.
const (
	connections = 32
	requestTime = 5 * time.Second
	headerBytes = 8 << 10
	answerTime  = 10 * time.Second
	// profileTime replaces answerTime if profiles are enabled: a CPU profile takes 30 s by default.
	profileTime = 2 * time.Minute
)

// Exporter is a listener for metrics. Serve and Close do nothing if it is nil.
type Exporter struct {
	address  string // the address as given
	listener net.Listener
	server   *http.Server
	patience time.Duration // time limit for receiving a request
}

// ListenForMetrics binds an address returned by parseMetricsAddress.
func ListenForMetrics(network platform.Platform, address string) (*Exporter, error) {
	l, err := network.Listen(address)
	if err != nil {
		return nil, fmt.Errorf("%w%s", err, hint(err))
	}
	return &Exporter{address: address, listener: l, patience: requestTime}, nil
}

func hint(err error) string {
	switch {
	case errors.Is(err, syscall.EADDRINUSE):
		return ": another process listens there; give each process its own port, or 0 for any free one"
	case errors.Is(err, syscall.EADDRNOTAVAIL):
		return ": not an address of this host"
	}
	return ""
}

// ExporterOptions configures the endpoints.
type ExporterOptions struct {
	Page     http.Handler // GET /metrics
	Health   func() error // GET /healthz: why the process is unhealthy, or nil
	Profiles bool         // GET /debug/pprof
	Log      hclog.Logger
}

// Serve answers requests in the background until Close.
func (e *Exporter) Serve(o ExporterOptions) {
	if e == nil {
		return
	}
	e.warn(o)
	e.server = &http.Server{
		Handler:           httpx.NewBrowserGuard(func() []string { return []string{e.address} }).Handler(handler(o)),
		ReadHeaderTimeout: e.patience, ReadTimeout: e.patience, WriteTimeout: answerTime, MaxHeaderBytes: headerBytes,
		DisableGeneralOptionsHandler: true,
		ErrorLog:                     logger.ForHTTP(o.Log),
	}
	if o.Profiles {
		e.server.WriteTimeout = profileTime
	}
	e.server.SetKeepAlivesEnabled(false) // an idle client must not block others
	go func() {
		if err := e.server.Serve(netutil.LimitListener(e.listener, connections)); !errors.Is(err, http.ErrServerClosed) {
			o.Log.Error("metrics are no longer served", "listen", e.listener.Addr().String(), "error", err)
		}
	}()
}

// warn logs the address, with a warning if other hosts can reach it.
func (e *Exporter) warn(o ExporterOptions) {
	address := e.listener.Addr()
	o.Log.Info("serving metrics", "listen", address.String(), "profiles", o.Profiles)
	if tcp, ok := address.(*net.TCPAddr); !ok || !tcp.IP.IsLoopback() {
		o.Log.Warn("METRICS ARE NOT PROTECTED: any host that reaches this port can read them; allow only monitoring in the firewall, or listen on 127.0.0.1",
			"listen", address.String(), "profiles", o.Profiles)
	}
}

// Address returns the host:port of the listener.
func (e *Exporter) Address() string { return e.listener.Addr().String() }

// Close stops the listener and aborts all requests in flight.
func (e *Exporter) Close() {
	if e == nil {
		return
	}
	if e.server != nil {
		_ = e.server.Close() // requests in flight do not matter
	}
	_ = e.listener.Close()
}

// parseMetricsAddress returns the address to listen on for PORT, :PORT or
// HOST:PORT. The default host is 127.0.0.1; port 0 selects any free port.
func parseMetricsAddress(text string) (string, error) {
	address := text
	if !strings.Contains(text, ":") {
		address = ":" + text
	}
	host, port, err := net.SplitHostPort(address)
	n, notNumber := strconv.ParseUint(port, 10, 16)
	if err != nil || notNumber != nil || strconv.FormatUint(n, 10) != port || strings.ContainsAny(host, " \t/") {
		return "", fmt.Errorf("invalid listen address %q: want HOST:PORT, or PORT for 127.0.0.1", text)
	}
	return net.JoinHostPort(cmp.Or(host, "127.0.0.1"), port), nil
}

// handler routes all requests. It does not use http.DefaultServeMux,
// because package pprof registers itself there.
func handler(o ExporterOptions) http.Handler {
	mux := http.NewServeMux()
	mux.Handle("GET /metrics", o.Page)
	for _, pattern := range []string{"GET /healthz", "OPTIONS /healthz"} { // HAProxy checks with OPTIONS
		mux.HandleFunc(pattern, func(w http.ResponseWriter, _ *http.Request) { answerHealth(w, o.Health()) })
	}
	if o.Profiles {
		mux.HandleFunc("GET /debug/pprof/", pprof.Index)
		mux.HandleFunc("GET /debug/pprof/cmdline", pprof.Cmdline)
		mux.HandleFunc("GET /debug/pprof/profile", pprof.Profile)
		mux.HandleFunc("GET /debug/pprof/symbol", pprof.Symbol)
		mux.HandleFunc("GET /debug/pprof/trace", pprof.Trace)
	}
	return mux
}

func answerHealth(w http.ResponseWriter, err error) {
	w.Header().Set("Content-Type", "text/plain; charset=utf-8")
	if err != nil {
		w.WriteHeader(http.StatusServiceUnavailable)
		fmt.Fprintln(w, err)
		return
	}
	fmt.Fprintln(w, "ok")
}
