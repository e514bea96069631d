package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"os"
	"os/signal"
	"path/filepath"
	"runtime/debug"
	"strings"
	"syscall"
	"time"

	"paxos/engine"
)

// settings holds the values of the flags.
type settings struct {
	engine.Options
	peers   string
	machine string
	network string
	preload int
	large   bool
}

// exitDiskFull is the exit code that paxos has for a full disk.
const exitDiskFull = 4

func main() {
	debug.SetTraceback("crash") // a panic ends with SIGABRT, as in paxos
	var s settings
	flag.StringVar(&s.Self, "listen", "", "this node's HOST:PORT")
	flag.StringVar(&s.peers, "peers", "", "HOST:PORT of the nodes, separated by commas")
	flag.StringVar(&s.Dir, "dir", "", "folder of the node")
	flag.StringVar(&s.Cluster, "cluster-name", "", "name of the cluster, or of the host's group")
	flag.BoolVar(&s.Init, "init", false, "create the store of a first member")
	flag.BoolVar(&s.Join, "join", false, "create the store of an added member")
	flag.BoolVar(&s.JoinLater, "join-later", false, "the same without a time limit")
	flag.BoolVar(&s.Witness, "witness", false, "vote without a machine")
	flag.StringVar(&s.machine, "machine", "plain", "kind of machine: plain, batcher, durable or durable-batcher")
	flag.StringVar(&s.network, "network", "mount", "what accepts the peers: mount, listener, tls, host, or journal for a host with a journal")
	flag.IntVar(&s.preload, "preload", 0, "begin with a ledger of the numbers from 1 to this one")
	flag.BoolVar(&s.large, "large", false, "pad some commands beyond engine.MaxCommand")
	flag.Parse()
	s.Insecure = os.Getenv("PAXOS_INSECURE") == "true"
	if err := s.run(); err != nil {
		fmt.Fprintln(os.Stderr, "kvnode:", err)
		if errors.Is(err, engine.ErrDiskFull) || errors.Is(err, syscall.ENOSPC) {
			os.Exit(exitDiskFull)
		}
		os.Exit(1)
	}
}

func (s *settings) run() error {
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM, syscall.SIGINT)
	defer stop()
	m := newMachine(s.preload)
	machine, err := m.as(s.machine, filepath.Join(s.Dir, "machine.json"))
	if err != nil {
		return err
	}
	if !s.Witness {
		s.Machine = machine
		s.CommandBytes = 2 * largePadding
	}
	s.Peers = strings.Split(s.peers, ",")
	s.Preloaded = s.preload > 0
	// Short runs must see checkpoints, images and passes of the scrubber.
	s.CheckpointBytes = 64 << 10
	s.SnapshotBytes = 64 << 10
	s.ScrubInterval = 5 * time.Second

	clients, err := net.Listen("tcp", s.Self)
	if err != nil {
		return err
	}
	var peers net.Listener
	if s.Mount = s.network == "mount"; !s.Mount {
		peers, clients = split(clients)
	}
	e, shutdown, err := s.start(ctx, peers)
	if err != nil {
		return err
	}
	web := &http.Server{Handler: abortAtPanic(newHandler(ctx, e, m, s)), ReadHeaderTimeout: patience}
	served := make(chan error, 1)
	go func() { served <- web.Serve(clients) }()
	select {
	case err = <-served:
	case <-ctx.Done():
	case <-e.Done():
		err = e.Err()
	}
	ending, cancel := context.WithTimeout(context.Background(), 30*time.Second)
	defer cancel()
	return errors.Join(shutdown(ending), err)
}

// abortAtPanic ends the process if a call of the engine panics. Package http would only close the connection.
func abortAtPanic(h http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		defer func() {
			switch p := recover(); p {
			case nil:
			case http.ErrAbortHandler:
				panic(p)
			default:
				go panic(fmt.Sprintf("%v\n%s", p, debug.Stack()))
				select {}
			}
		}()
		h.ServeHTTP(w, r)
	})
}

// start starts the engine, by itself or as the only group of a host.
func (s *settings) start(ctx context.Context, peers net.Listener) (e *engine.Engine, shutdown func(context.Context) error, err error) {
	o := s.Options
	switch s.network {
	case "tls":
		if o.ServeTLS, err = peerTLS(); err != nil {
			return nil, nil, err
		}
		o.DialTLS = o.ServeTLS
		o.Dial = func(ctx context.Context, address string) (net.Conn, error) {
			return new(net.Dialer).DialContext(ctx, "tcp", address)
		}
		fallthrough
	case "mount", "listener":
		o.Listener = peers
		o.Logger = slog.Default()
		e, err = engine.Start(ctx, o)
		return e, e.Shutdown, err
	case "host", "journal":
		shared := engine.HostOptions{Dir: s.Dir, Self: s.Self, Journal: s.network == "journal", Listener: peers, Insecure: s.Insecure, Logger: slog.Default()}
		host, err := engine.StartHost(shared)
		if err != nil {
			return nil, nil, err
		}
		o.Dir = ""
		o.Self = ""
		o.Cluster = ""
		o.Machine = nil
		o.Insecure = false
		if e, err = host.Start(ctx, s.Cluster, s.Machine, o); err != nil {
			return nil, nil, errors.Join(err, host.Stop())
		}
		return e, host.Shutdown, nil
	}
	return nil, nil, fmt.Errorf("--network %q: want mount, listener, tls, host or journal", s.network)
}
