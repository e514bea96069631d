package servers

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"slices"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"paxos/cmd/paxos/internal/cli"
	"paxos/internal/lab/local/servers"
	"paxos/internal/sys/config"
	"paxos/internal/sys/input"
)

// startServersFlags are the flags of start-servers.
type startServersFlags struct {
	port      uint16
	dataDir   string
	temporary bool
	restart   bool
	reserve   int64
	logBytes  cli.LogBytes
	maxValue  cli.MaxValue
	security  securityFlags
}

// NewStartServers returns the command "start-servers".
func NewStartServers() *cobra.Command {
	var f startServersFlags
	cmd := &cobra.Command{
		Use:   "start-servers FILE",
		Short: "Run all list servers in a cluster file on this host",
		Long: `Run all list servers in a cluster file on this host.

Each server is a child process. The list is kept in the folder FILE.data, or in --data-dir,
and the next start continues it. The subfolder server-N is the store of server N, and
server-N.log is its log. "ready" is printed when a majority follows a leader. If FILE is a
pipe or in a read-only folder, use --data-dir or --temporary.

Later starts need the same addresses in FILE, in any order, or else exit with code 3. To change
them, use 'paxos member'; a member that was added with its own folder is not started.
To begin with an empty list, use --temporary, or delete the folder.

Servers beyond loopback need a token or --insecure, as with 'paxos server'. The flags for tokens
and certificates, and --insecure, also have its variables, such as PAXOS_TOKEN_FILE.

SIGHUP is forwarded to the servers, which reload their certificates and tokens. SIGTERM
and SIGINT stop all servers cleanly. If a server exits by itself, all others are stopped
and its exit code is returned; with --restart it is started again.`,
		Example: `  printf 'localhost:%d\n' 5001 5002 5003 > servers
  paxos start-servers servers

  # an empty list for an experiment
  paxos start-servers servers --temporary

  # keep the list in another folder, and restart servers after a crash
  paxos start-servers servers --data-dir data --restart`,
		Annotations: cli.ExitsOfProcess(),
		Args:        cobra.ExactArgs(1),
		// This hook runs before PreRun. The servers get the result as flags.
		PersistentPreRunE: func(cmd *cobra.Command, _ []string) error {
			return errors.Join(cli.ProtectionsFromEnvironment(cmd), f.logBytes.FromEnvironment(cmd))
		},
		PreRun: DropVariables(cli.EnvLogLevel, cli.EnvMetrics), // it reads no log, and with PAXOS_METRICS=0 each server chooses a port
		RunE:   cli.Action(f.run),
	}
	flags := cmd.Flags()
	flags.Uint16Var(&f.port, "port", config.DefaultPort, "`PORT` of lines without one in the cluster file")
	flags.StringVar(&f.dataDir, "data-dir", "", "`DIR` for stores and logs, reused by later starts (default: FILE.data)")
	flags.BoolVar(&f.temporary, "temporary", false, "begin with an empty list, in a new temporary folder that is not removed")
	flags.BoolVar(&f.restart, "restart", false, "restart a server that exited by itself, after 0.2 to 10 s")
	cli.ReserveVar(cmd, &f.reserve, defaultReserve)
	f.logBytes.Register(cmd)
	f.maxValue.Register(cmd, "")
	f.security.register(cmd)
	flags.String("log-level", "", "log `LEVEL` of the servers: trace, debug, info, warn, error or off (also "+cli.EnvLogLevel+"; default info)")
	flags.Bool("log-json", false, "make the servers log in JSON, one object per line")
	return cmd
}

func (f *startServersFlags) run(cmd *cobra.Command, args []string) error {
	if err := cmp.Or(cli.CheckMinimum("--port", f.port, 1), cli.CheckMinimum("--reserve", f.reserve, 0)); err != nil {
		return cli.Fail(cli.ExitUsage, err)
	}
	if slices.Contains(f.security.files(), input.Stdin) {
		return cli.Fail(cli.ExitUsage, errors.New("several servers cannot read a token, key or certificate from standard input; name a file"))
	}
	switch {
	case f.temporary && f.dataDir != "":
		return cli.Fail(cli.ExitUsage, errors.New("--temporary excludes --data-dir; omit one of them"))
	case !f.temporary && f.dataDir == "" && isStream(args[0]):
		return cli.Fail(cli.ExitUsage, fmt.Errorf("cannot keep the list beside %s, which is not a regular file; %s", input.Name(args[0]), chooseFolder))
	}
	s, err := f.security.load(cli.FilesOf(cmd.Context()))
	if err != nil {
		return cli.Fail(cli.ExitUsage, err)
	}
	all, err := config.LoadServers(cli.FilesOf(cmd.Context()), args[0], f.port)
	if err != nil {
		return cli.Fail(cli.ExitUsage, err)
	}
	if err := s.checkExposure(cli.PlatformOf(cmd.Context()), all, ""); err != nil {
		return cli.Fail(cli.ExitUsage, err)
	}
	dir, lock, err := f.lockFolder(args[0])
	if err != nil {
		return err
	}
	defer lock.Close()
	report := cli.StderrOf(cmd)
	o, err := prepareServers(dir, args[0], all.Addresses(), report)
	if err != nil {
		return err
	}
	o.Args = serverArgs(cmd)
	o.TLS = pollTLS(s)
	c, err := servers.New(o)
	if err != nil {
		return err
	}
	defer c.Close()
	defer cli.OnHangup(func() { forwardHangup(cmd.Context(), c) })()
	report("stores and logs are in %s", c.Dir())
	if err := c.StartAll(); err != nil {
		return err
	}
	for i := 1; i <= c.Count(); i++ {
		report("server %d: %s, process %d", c.Number(i), c.Address(i), c.Process(i).Pid())
	}
	return f.watch(cmd.Context(), c, report)
}

// forwardHangup sends SIGHUP to all servers. One that has just been started would be ended by the
// signal, so it is sent when the server listens, but after 10 s in any case.
func forwardHangup(ctx context.Context, c *servers.Cluster) {
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	for i := 1; i <= c.Count(); i++ {
		_ = c.Wait(ctx, "listen", func() bool {
			conn, err := new(net.Dialer).DialContext(ctx, "tcp", c.Address(i))
			if err == nil {
				_ = conn.Close() // only the answer counts
			}
			return err == nil
		})
		if p := c.Process(i); p != nil {
			p.Hangup()
		}
	}
}

// serverArgs returns the flags of each server: those that were given, except for the ones about the whole cluster.
func serverArgs(cmd *cobra.Command) (args []string) {
	cmd.Flags().Visit(func(f *pflag.Flag) {
		if value := f.Value.String(); value != "" && !slices.Contains([]string{"port", "data-dir", "temporary", "restart"}, f.Name) {
			args = append(args, "--"+f.Name+"="+value)
		}
	})
	return args
}

// pollTLS returns the TLS settings to poll our own child processes. It skips verification: the
// request is not secret, and a forged answer could only cause a wrong message.
func pollTLS(s security) *tls.Config {
	if s.tls == nil {
		return nil
	}
	return &tls.Config{InsecureSkipVerify: true}
}

// watch monitors the servers until ctx ends or, without --restart, one of them
// exits. Then it stops all of them.
func (f *startServersFlags) watch(ctx context.Context, c *servers.Cluster, report func(string, ...any)) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	announced := make(chan struct{})
	go func() {
		defer close(announced)
		if c.WaitReady(ctx) == nil {
			report("ready: a leader is known")
		}
	}()
	var restart func(*servers.Ended, time.Duration) // nil: a server that exits by itself ends the command
	if f.restart {
		restart = func(e *servers.Ended, pause time.Duration) {
			report("%v\nrestarting server %d in %s", e, e.Server, pause)
		}
	}
	err := c.Keep(ctx, restart)
	cancel()
	<-announced
	if err != nil {
		report("stopping all servers")
	}
	return errors.Join(withServerExitCode(err), c.Stop())
}

// withServerExitCode returns err with the exit code of the server that exited.
func withServerExitCode(err error) error {
	var ended *servers.Ended
	if !errors.As(err, &ended) {
		return err
	}
	if ended.Code <= cli.ExitOK { // killed by a signal, or exited with 0
		return cli.Fail(cli.ExitFailed, err)
	}
	return cli.Fail(ended.Code, err)
}
