package servers

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"path/filepath"
	"slices"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/spf13/cobra"

	"paxos/cmd/paxos/internal/cli"
	"paxos/engine"
	"paxos/internal/server"
	"paxos/internal/sys/config"
	"paxos/internal/sys/httpx"
)

// defaultReserve is how many bytes of the disk are kept free unless --reserve is given, but at
// most defaultReservePercent of the volume.
const (
	defaultReserve        = 256 << 20
	defaultReservePercent = 10
)

// serverFlags are the flags of a list server.
type serverFlags struct {
	cluster     string
	port        uint16
	node        string
	dataDir     string
	init        bool
	initAll     bool
	join        bool
	autoRebuild bool
	witness     bool
	clusterName string
	listen      string
	reserve     int64
	logBytes    cli.LogBytes
	priority    uint32
	scrub       cli.ScrubFlag
	maxValue    cli.MaxValue

	reservePercent int // 0 if --reserve was given
	checkpoint     int
	election       time.Duration
	drain          time.Duration
	security       securityFlags
	monitoring     cli.Monitoring

	wrapEngine func(server.Engine) server.Engine // see NewServer
}

// NewServer returns the command "server". If wrapEngine is not nil, the HTTP server uses the engine that it returns.
func NewServer(wrapEngine func(server.Engine) server.Engine) *cobra.Command {
	f := serverFlags{wrapEngine: wrapEngine}
	cmd := &cobra.Command{
		Use:   "server --cluster FILE [--node HOST:PORT]",
		Short: "Run a list server, which replicates a list and serves it over HTTP",
		Long: `Run a list server, which replicates a list and serves it over HTTP.

The list servers of a cluster replicate one append-only list. A majority of them must be
running. Every server accepts all requests; see docs/reference/http-api.md. The cluster file names
the servers, one HOST:PORT per line, and is the same on all of them.

A server that listens beyond loopback needs --token-file or --admin-token-file, or else exits
with code 2. If its line has a host name other than localhost, it listens on all addresses.
All servers need the same token files, because a token also keeps other hosts from joining.
--insecure lifts both rules; see docs/servers/security.md.

Without --node, the server detects its own line: it listens on the address of each line
and sends a request to each, until one returns to itself. If none does within 20 s, it
exits with code 1 and lists what each line answered.

With --init-all, a server without a store waits for its peers. If every server in the cluster
file answers that it is new, they found the cluster. If a running cluster has a member at this
address, the server continues as with --join. So the flag can stay on. --init needs only
a majority, and can therefore found a second cluster after the loss of some disks.
With --init, --join or --witness, --init-all has no effect.

To add a server to a running cluster, run 'paxos member add', then start the server with
--join. It gets the members from the other servers, copies the list, and votes once it has
caught up. Later starts need only its folder and the same --node. One that was added with
--witness must always be started with --witness, too.

With --auto-rebuild, a server whose store is damaged beyond repair, outdated or missing
joins again as a new member, instead of exiting with 3 or 5. It waits until the others are
a majority with a whole copy, and exits after five rebuilds in a day; see docs/reference/recovery.md.

SIGTERM and SIGINT stop the server cleanly, after --drain; a leader transfers its leadership.
The server reloads its certificates and tokens when their files change, and at SIGHUP;
for an unusable file, it keeps the old contents. It logs a warning before a certificate expires,
and an error when it has. If stderr is not read, the server drops log lines and keeps working.

Each flag except --init and --join can also be set by an environment variable, such as
PAXOS_DATA_DIR for --data-dir. A flag overrides its variable. 'paxos server FILE HOST:PORT'
is short for --cluster and --node.`,
		Example: `  # once: make the token, and copy it to each machine
  (umask 077; paxos keygen > token)

  # every start, on each machine; the server replaces a lost or damaged store by itself
  paxos server --cluster servers --token-file token --init-all --auto-rebuild

  # or only at the first start of each machine, if one of them comes later
  paxos server --cluster servers --token-file token --init

  # an additional server, in a new folder, after: paxos member add servers n4:5000 --token-file token
  paxos server --cluster servers --token-file token --node n4:5000 --data-dir /var/lib/paxos --join

  # with an explicit line and folder, and TLS
  paxos server --cluster servers --node n1:5000 --data-dir /var/lib/paxos \
      --tls-cert n1.pem --tls-key n1.key --peer-ca servers-ca.pem --token-file token`,
		Annotations: cli.ExitsOfProcess(),
		PreRunE:     func(cmd *cobra.Command, _ []string) error { return flagsFromEnvironment(cmd) },
		RunE:        cli.Action(f.run),
	}
	f.register(cmd)
	cli.FlagsAsArguments(cmd, 0, "cluster", "node")
	return cmd
}

func (f *serverFlags) register(cmd *cobra.Command) {
	flags := cmd.Flags()
	flags.StringVar(&f.cluster, "cluster", "", "cluster `FILE`; see 'paxos help cluster-file'")
	flags.StringVar(&f.node, "node", "", "`HOST:PORT` of this server, as in its line of the cluster file (default: detected)")
	flags.Uint16Var(&f.port, "port", config.DefaultPort, "`PORT` of lines without one in the cluster file")
	flags.StringVar(&f.dataDir, "data-dir", "", "`DIR` that holds the store (default: paxos-data/server-ID next to the cluster file)")
	flags.BoolVar(&f.init, "init", false, "create a new store, and found the cluster with a majority; only for the very first start")
	flags.BoolVar(&f.initAll, "init-all", false, "without a store, found the cluster once every listed server is new, or else join it; can stay on")
	flags.BoolVar(&f.join, "join", false, "join a running cluster that this server was added to; creates the store if there is none")
	flags.BoolVar(&f.autoRebuild, "auto-rebuild", false, "replace a damaged, outdated or missing store with a copy from the other servers")
	flags.BoolVar(&f.witness, "witness", false, "vote without holding the list; only for a server added with 'paxos member add --witness'")
	flags.StringVar(&f.clusterName, "cluster-name", "", "`NAME` of the cluster, the same for all servers; never change it (default: derived from the addresses)")
	flags.StringVar(&f.listen, "listen", "", "`ADDRESS` to listen on (default: the IP address in the line; all addresses if the line has a host name)")
	cli.ReserveVar(cmd, &f.reserve, defaultReserve)
	f.logBytes.Register(cmd)
	flags.Uint32Var(&f.priority, "priority", 0, "take over the leadership from a server with a lower `PRIORITY` when this one is up to date")
	f.scrub.Register(cmd)
	f.maxValue.Register(cmd, "; raise it on all servers")
	flags.DurationVar(&f.drain, "drain", 0, "before a stop, fail /readyz but serve requests for this `DURATION`, so that load balancers notice")
	f.security.register(cmd)
	f.monitoring.Register(cmd)
	cli.RegisterLog(cmd, "info")
	cli.QueueStderr(cmd)
	flags.IntVar(&f.checkpoint, "checkpoint-bytes", 0, "bytes of values between two checkpoints, for tests")
	_ = flags.MarkHidden("checkpoint-bytes")
	cli.RegisterElection(cmd, &f.election)
	_ = cmd.MarkFlagRequired("cluster")
}

// listServer is a list server with its settings resolved.
type listServer struct {
	flags    *serverFlags
	version  string // of the program
	servers  config.Servers
	security security // as at the start
	live     *liveSecurity
	self     config.Server // its own address
	joinAt   string        // the peer through which --init-all joins; "": it does not
	listener net.Listener
	first    net.Listener   // the first listener, whose address the engine needs also while a rebuild has none
	early    *earlyRequests // nil with --node
	metrics  *cli.Exporter  // nil without --metrics
	log      hclog.Logger
}

func (f *serverFlags) run(cmd *cobra.Command, _ []string) error {
	defer cli.OnHangup(func() {})() // ignore SIGHUP until there are files to reload
	f.reservePercent = cli.ReservePercent(cmd, defaultReservePercent)
	s, err := f.resolve(cmd)
	if err != nil {
		return cli.Fail(cli.ExitUsage, err)
	}
	if s.metrics, err = cli.RetryUntilUp(cmd.Context(), s.log, f.monitoring.Listen); err != nil {
		return cli.IgnoreIfStopped(cmd.Context(), err)
	}
	defer func() { s.metrics.Close() }() // a rebuild replaces it
	if err := s.find(cmd.Context()); err != nil {
		return cli.IgnoreIfStopped(cmd.Context(), err)
	}
	s.first = s.listener
	s.security.warnOfFlaw(s.log, s.self.Host)
	defer s.keepReloading()() // also while the server waits for its store, which may take hours
	if f.initAll {
		err = s.awaitFounding(cmd.Context())
	}
	switch {
	case err != nil:
		_ = s.listener.Close()
		err = cli.IgnoreIfStopped(cmd.Context(), err)
	case f.autoRebuild:
		err = s.serveAndRebuild(cmd.Context())
	default:
		err = s.startAndServe(cmd.Context())
	}
	switch {
	case errors.Is(err, engine.ErrNotMember) && cmd.Context().Err() != nil:
		return nil // the command was stopped before the server was a member
	case errors.Is(err, engine.ErrNotMember) && !errors.Is(err, engine.ErrUnreachable):
		return cli.Fail(cli.ExitUsage, err)
	}
	return cli.LogExit(s.log, cli.StoreExitCode(err), err)
}

// resolve reads all files. All its errors are usage errors.
func (f *serverFlags) resolve(cmd *cobra.Command) (s listServer, err error) {
	s.flags = f
	s.version = cmd.Root().Version
	if err := cmp.Or(cli.CheckMinimum("--reserve", f.reserve, 0), cli.CheckMinimum("--checkpoint-bytes", f.checkpoint, 0), cli.CheckMinimum("--port", f.port, 1),
		cli.CheckMinimum("--drain", f.drain, 0), cli.CheckMinimum("--election-timeout", f.election, 0)); err != nil {
		return s, err
	}
	if !config.ValidName(f.clusterName) {
		return s, fmt.Errorf("--cluster-name %q: want one word of up to 64 printable ASCII characters", f.clusterName)
	}
	if _, _, err := net.SplitHostPort(f.listen); err != nil && f.listen != "" {
		return s, fmt.Errorf("--listen %q: want HOST:PORT or :PORT, such as 127.0.0.1:5000", f.listen)
	}
	if f.witness && f.init {
		return s, errors.New("--witness excludes --init: start the other servers first, add this one with 'paxos member add --witness', and start it with --join")
	}
	// These say more about this one start, while --init-all may come from a file that all servers share.
	f.initAll = f.initAll && !f.init && !f.join && !f.witness
	if f.join && f.node == "" {
		return s, errors.New("--join requires --node HOST:PORT, the address given to paxos member add")
	}
	if f.join && f.dataDir == "" {
		return s, errors.New("--join requires --data-dir DIR, where later starts find the identity of this server")
	}
	// The name is added once the engine knows it.
	if s.log, err = cli.NewLogger(cmd, "", "info"); err != nil {
		return s, err
	}
	if unknown := unknownVariables(cmd); len(unknown) > 0 {
		s.log.Warn("ignored unknown environment variables", "variables", unknown)
	}
	if err = f.monitoring.Resolve(cmd); err != nil {
		return s, err
	}
	if s.servers, err = config.LoadServers(cli.FilesOf(cmd.Context()), f.cluster, f.port); err != nil {
		return s, err
	}
	if s.security, err = f.security.load(cli.FilesOf(cmd.Context())); err != nil {
		return s, err
	}
	s.live = newLiveSecurity(s.security)
	lines := s.servers // a server that detects its line listens for each of them
	if f.node != "" {
		if s.self, err = s.namedLine(); err != nil {
			return s, err
		}
		lines = config.Servers{s.self}
	}
	return s, s.security.checkExposure(cli.PlatformOf(cmd.Context()), lines, f.listen)
}

// namedLine returns the line that --node names. The address of an added server need not be in the cluster file.
func (s *listServer) namedLine() (config.Server, error) {
	f := s.flags
	self, err := s.servers.Find(f.node, f.port)
	switch {
	case err == nil:
		return self, nil
	case !f.join && !f.awaitsStore() && !cli.HasStore(f.dataDir):
		return self, fmt.Errorf("--node: %w", err)
	}
	if self, err = config.ParseServer(f.node, f.port); err != nil {
		return self, fmt.Errorf("--node %q: %w", config.WithoutPassword(f.node), err)
	}
	return self, nil
}

// find listens on the server's address. Without --node, it first detects the server's line.
func (s *listServer) find(ctx context.Context) (err error) {
	if s.flags.node == "" {
		d, err := cli.RetryUntilUp(ctx, s.log, newLineFinder(cli.PlatformOf(ctx), s.servers, s.flags.listen, s.security, s.log).begin)
		if err != nil {
			return err // stopped while it waited for an address
		}
		s.early = d.early
		s.self, s.listener, err = d.run(ctx)
		return cli.Fail(cli.ExitFailed, err) // the network may not be up yet
	}
	s.listener, err = cli.RetryUntilUp(ctx, s.log, s.listen)
	return cli.Fail(cli.NetworkExitCode(err), err)
}

// startAndServe runs the server until ctx is done or something fails.
func (s *listServer) startAndServe(ctx context.Context) error {
	e, err := engine.Start(ctx, s.engineOptions())
	if err != nil {
		return errors.Join(err, s.listener.Close())
	}
	return s.serve(ctx, e)
}

// serve answers requests until ctx is done or the engine ends, and stops the engine.
func (s *listServer) serve(ctx context.Context, e *engine.Engine) error {
	s.log = s.log.Named(e.Name())
	s.security.warn(s.log, s.listener.Addr())
	s.log.Info("serving", "listen", s.listener.Addr().String(), "node", s.self.Address(), "servers", len(e.Status().First),
		"tls", s.security.tls != nil, "peers_authenticated", s.security.checksPeers(), "token", s.security.token != "",
		"admin_token", s.security.adminToken != "", "read_token", s.security.readToken != "")

	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	go func() {
		<-e.Done()
		cancel() // requests must not wait for a stopped engine
	}()
	if wanted := s.flags.security.maxConnections; httpx.LimitWithin(wanted) < wanted {
		s.log.Warn("open file limit allows fewer client connections than --max-connections", "allowed", httpx.LimitWithin(wanted), "wanted", wanted)
	}
	var served server.Engine = certifiedList{e.List(), s.live}
	if s.flags.wrapEngine != nil {
		served = s.flags.wrapEngine(served)
	}
	front := server.New(server.Options{
		Engine: served,
		Token:  s.security.token, AdminToken: s.security.adminToken, ReadToken: s.security.readToken, PublicReads: s.flags.security.publicReads,
		Peer: e.PeerHandler(), PeerStatus: peerStatus(e), ReloadFailing: s.live.reloadFailing,
		Log: s.log, Version: s.version, Witness: s.flags.witness,
		Limits: server.Limits{Connections: s.flags.security.maxConnections, ValueBytes: int(s.flags.maxValue), Drain: s.flags.drain},
	})
	s.live.protect(front)
	s.metrics.Serve(cli.ExporterOptions{
		Page: front.MetricsPage(), Health: front.Healthy, Profiles: s.flags.monitoring.Pprof, Log: s.log,
	})
	s.early.passTo(front.Handler())
	err := front.Serve(ctx, s.live.listener(httpx.Graceful{Listener: s.listener}))
	return errors.Join(e.Stop(), err)
}

// dir returns the folder of the store. The server's line must be known.
func (s *listServer) dir() string {
	return cmp.Or(s.flags.dataDir, filepath.Join(filepath.Dir(s.flags.cluster), "paxos-data", fmt.Sprintf("server-%d", s.self.ID)))
}

// engineOptions returns the options of an engine without a state machine: the list is all it keeps.
func (s *listServer) engineOptions() engine.Options {
	o := engine.Options{
		Dir:  s.dir(),
		Self: s.self.Address(), Peers: s.servers.Addresses(), Cluster: s.flags.clusterName,
		Init: s.flags.init, Join: s.flags.join, Witness: s.flags.witness, Mount: true, Listener: s.first, Log: s.log,
		ReserveBytes: s.flags.reserve, ReservePercent: s.flags.reservePercent, CheckpointBytes: s.flags.checkpoint,
		Priority: s.flags.priority, Timing: cli.ElectionTiming(s.flags.election), ScrubInterval: s.flags.scrub.Option(),
		AutoRebuild: s.flags.autoRebuild, LogBytes: int64(s.flags.logBytes),
		GetTokens: s.live.peerTokens, Insecure: s.security.insecure,
	}
	if s.joinAt != "" {
		o.Join = true
		o.Peers = append(slices.DeleteFunc(o.Peers, func(peer string) bool { return peer == s.joinAt }), s.joinAt)
	}
	if s.security.peers != nil {
		o.ServeTLS = s.live.serveTLS()
		o.GetDialTLS = func() *tls.Config { return s.live.now.Load().peers }
	}
	return o
}

// peerStatus returns a function that reports the engine's connections to the HTTP server.
func peerStatus(e *engine.Engine) func() []server.PeerStatus {
	return func() (all []server.PeerStatus) {
		for _, p := range e.Peers() {
			all = append(all, server.PeerStatus{
				ID: p.ID, Address: p.Address, Connected: p.Connected, QueuedBytes: int64(p.QueuedBytes), Shed: p.Shed, WrongToken: p.WrongToken,
			})
		}
		return all
	}
}
