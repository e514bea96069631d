package roles

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"path/filepath"

	"github.com/hashicorp/go-hclog"
	"github.com/spf13/cobra"

	"paxos/cmd/paxos/internal/cli"
	"paxos/internal/folder/rebuilds"
	"paxos/internal/node"
	"paxos/internal/sys/config"
	"paxos/internal/transport/multicast"
	"paxos/internal/transport/sealed"
	"paxos/list"
	"paxos/protocol"
)

// defaultReserves are the defaults of --reserve. By default all roles share a volume, on which the learners
// still store and print their backlog after the acceptors have stopped. What they leave must suffice for a trim.
//
// A learner's reserve is the lower one on a volume of any size, even with the margin of rebuilds.Enough.
// A learner that stopped first would lack values that the acceptors have, and a trim would drop them unprinted.
var defaultReserves = map[protocol.Role]rebuilds.Reserve{
	protocol.RoleAcceptor: {Bytes: 100 << 20, Percent: 40},
	protocol.RoleLearner:  {Bytes: 80 << 20, Percent: 32},
}

const loopbackHelp = `Without a key or --insecure, the process stays on the loopback interface. For a cluster on
several hosts, see 'paxos keygen --help'.`

// Flags are the flags of all roles.
type Flags struct {
	id            uint32
	Config        string
	iface         string
	cluster       string
	runKey        string
	keyFile       string
	insecure      bool
	LogLevel      string // default of --log-level; empty: info
	receiveBuffer int
	monitoring    cli.Monitoring

	defaultInterface string // for harness/paxos/role.sh, which does not read the config file

	// For roles with a store.
	dataDir    string
	init       bool
	join       bool         // for acceptors
	logBytes   cli.LogBytes // for acceptors
	checkpoint int
	reserve    int64 // for acceptors and learners
	scrub      cli.ScrubFlag
}

func (f *Flags) register(cmd *cobra.Command, role protocol.Role) {
	flags := cmd.Flags()
	flags.Uint32Var(&f.id, "id", 0, "number `N` of this "+role.String()+", from 1")
	_ = cmd.MarkFlagRequired("id")
	f.RegisterNetwork(cmd)
	flags.StringVar(&f.defaultInterface, "default-interface", "", "interface if no flag, variable or config key names one, for the harness's scripts")
	_ = flags.MarkHidden("default-interface")
	cli.FlagsAsArguments(cmd, 0, "id", "config")
	cmd.Long += fmt.Sprintf("\n\n%s\n\n'paxos %s N FILE' is short for --id and --config.", loopbackHelp, role)
	cli.QueueStderr(cmd)
	f.monitoring.Register(cmd)
	if role != protocol.RoleClient {
		flags.StringVar(&f.dataDir, "data-dir", "", "`DIR` that holds the store (default: paxos-data/"+role.String()+"-ID next to the config file)")
		flags.BoolVar(&f.init, "init", false, "create a new store; only for the very first start")
		f.scrub.Register(cmd)
		flags.IntVar(&f.checkpoint, "checkpoint-bytes", 0, "bytes of values between two checkpoints, for tests")
		_ = flags.MarkHidden("checkpoint-bytes")
	}
	if role == protocol.RoleAcceptor {
		flags.BoolVar(&f.join, "join", false, "join a running cluster that this acceptor was added to; creates the store if there is none")
		f.logBytes.Register(cmd)
	}
	if reserve, ok := defaultReserves[role]; ok {
		cli.ReserveVar(cmd, &f.reserve, reserve.Bytes)
	}
}

// RegisterNetwork adds the flags that commands without a role need, too.
func (f *Flags) RegisterNetwork(cmd *cobra.Command) {
	flags := cmd.Flags()
	flags.StringVar(&f.Config, "config", "", "config `FILE` (default: the groups 239.0.0.1, ports 5000 to 8000); see 'paxos help config-file'")
	flags.StringVar(&f.iface, "interface", "", "network `INTERFACE` for multicast, such as eth0; lo keeps all traffic on this host (also "+cli.EnvInterface+", config key interface; default: lo, or with a key or --insecure chosen by the routes)")
	flags.StringVar(&f.cluster, "cluster", "", "`NAME` that separates clusters on one network; required without multicast (also "+cli.EnvCluster+", config key cluster)")
	flags.StringVar(&f.runKey, "run-key", "", "`KEY` that separates runs of an unnamed cluster on the same groups")
	cli.ProtectingFileVar(flags, &f.keyFile, "key-file", "`FILE` with the key that authenticates datagrams, the same for all processes (also "+cli.EnvKeyFile+", config key key_file); without a key, the process stays on loopback")
	cli.InsecureVar(flags, &f.insecure, "without a key, leave loopback: any host that reaches the cluster can then read, forge and drop values")
	cli.RegisterLog(cmd, cmp.Or(f.LogLevel, "info"))
	flags.IntVar(&f.receiveBuffer, "receive-buffer", multicast.DefaultBuffer, "requested size of the socket buffers in `BYTES`; 0: system default")
}

// settings combines flags, environment and config file.
type settings struct {
	flags    *Flags
	self     protocol.Peer
	groups   []protocol.Group // to join, with multicast
	config   config.Config
	cluster  protocol.ClusterID
	defaults bool // the cluster has the default settings
	quorum   protocol.Quorum
	secret   sealed.Secret // nil: datagrams are not authenticated
	log      hclog.Logger
	dataDir  string
	folder   string // for messages: --data-dir, or the folder that contains paxos-data
}

// resolve reads the config file and combines all settings. All its errors are usage errors.
func (f *Flags) resolve(cmd *cobra.Command, role protocol.Role) (_ settings, err error) {
	defer func() { err = cli.Fail(cli.ExitUsage, err) }()
	s := settings{
		flags:   f,
		self:    protocol.Peer{Role: role, ID: protocol.NodeID(f.id)},
		groups:  role.Joins(),
		dataDir: cmp.Or(f.dataDir, filepath.Join(filepath.Dir(f.Config), "paxos-data", fmt.Sprintf("%s-%d", role, f.id))),
		folder:  cmp.Or(f.dataDir, filepath.Dir(f.Config)),
	}
	switch {
	case f.id == 0:
		return s, errors.New("--id 0: ids start at 1")
	case f.receiveBuffer < 0 || f.receiveBuffer > math.MaxInt32: // setsockopt takes only the low 32 bits
		return s, fmt.Errorf("--receive-buffer %d: want 0 to %d", f.receiveBuffer, math.MaxInt32)
	case f.checkpoint < 0:
		return s, fmt.Errorf("--checkpoint-bytes %d: must not be negative", f.checkpoint)
	}
	if err = cli.CheckMinimum("--reserve", f.reserve, 0); err != nil {
		return s, err
	}
	if s.log, err = cli.NewLogger(cmd, fmt.Sprintf("%s-%d", role, f.id), cmp.Or(f.LogLevel, "info")); err != nil {
		return s, err
	}
	if err = errors.Join(cli.ProtectionsFromEnvironment(cmd), f.logBytes.FromEnvironment(cmd)); err != nil {
		return s, err
	}
	if err = f.monitoring.Resolve(cmd); err != nil {
		return s, err
	}
	if s.config, err = f.loadConfig(cmd); err != nil {
		return s, err
	}
	if s.secret, err = readSecret(cli.FilesOf(cmd.Context()), s.config.KeyFile, s.log); err != nil {
		return s, err
	}
	if err = s.confine(); err != nil {
		return s, err
	}
	s.cluster = s.config.ClusterID(f.runKey)
	s.defaults = f.Config == "" && s.config.Cluster == "" && f.runKey == "" && s.secret == nil
	if s.quorum, err = protocol.QuorumOf(s.config.Acceptors); err != nil {
		return s, err
	}
	if role == protocol.RoleAcceptor {
		return s, f.checkAcceptor(s)
	}
	return s, nil
}

// checkAcceptor checks --join. The acceptors that the cluster began with must not have it;
// later ones need it for their first start.
func (f *Flags) checkAcceptor(s settings) error {
	began := s.quorum.Contains(s.self.ID)
	switch {
	case began && f.join:
		return fmt.Errorf("--join: acceptor %d is one of the %d initial acceptors (key acceptor_count); if it is lost, add one with a higher number", f.id, s.config.Acceptors)
	case !began && !f.join && !cli.HasStore(s.dataDir):
		return fmt.Errorf("the initial acceptors are 1 to %d (key acceptor_count, which must not change); use --join if acceptor %d was added later (paxos acceptors add %d)", s.config.Acceptors, f.id, f.id)
	}
	return nil
}

// loadConfig reads the config file. Environment variables and flags override it.
func (f *Flags) loadConfig(cmd *cobra.Command) (config.Config, error) {
	c := config.Default()
	if f.Config != "" {
		var err error
		if c, err = config.Load(cli.FilesOf(cmd.Context()), f.Config); err != nil {
			return c, err
		}
	}
	c.Interface = cli.FlagOrEnv(cmd, "interface", cli.EnvInterface, cmp.Or(c.Interface, f.defaultInterface))
	c.Cluster = cli.FlagOrEnv(cmd, "cluster", cli.EnvCluster, c.Cluster)
	c.KeyFile = cmp.Or(f.keyFile, c.KeyFile) // resolve has applied the variable
	if c.Peers != nil && c.Cluster == "" {
		// Another cluster may get the address of a former process. An acceptor must not vote in both.
		return c, fmt.Errorf("%s: without multicast, a cluster needs a name: add a line like \"cluster my-cluster\", the same on all hosts and not that of another cluster", f.Config)
	}
	return c, nil
}

// roleRunner runs a role until the command's context is done.
type roleRunner func(cmd *cobra.Command, o node.Options) error

// roleCommand completes the command of a role with a store.
func roleCommand(role protocol.Role, cmd *cobra.Command, run roleRunner) *cobra.Command {
	var f Flags
	cmd.Use = role.String() + " --id N [--config FILE]"
	cmd.Annotations = cli.ExitsOfProcess()
	cmd.RunE = cli.Action(func(cmd *cobra.Command, _ []string) error { return f.start(cmd, role, run) })
	f.register(cmd, role)
	return cmd
}

// start joins the network and runs the role. It logs the error that the role ends with.
func (f *Flags) start(cmd *cobra.Command, role protocol.Role, run roleRunner) error {
	s, err := f.resolve(cmd, role)
	if err != nil {
		return err
	}
	leave, err := s.enter()
	if err != nil {
		return err
	}
	defer leave()
	defer cli.OnHangup(func() {})() // ignore SIGHUP: all roles must change their key together
	page, err := cli.RetryUntilUp(cmd.Context(), s.log, s.flags.monitoring.Listen)
	if err != nil {
		return cli.IgnoreIfStopped(cmd.Context(), err)
	}
	defer page.Close()
	l, err := cli.RetryUntilUp(cmd.Context(), s.log, s.open)
	if err != nil {
		return cli.IgnoreIfStopped(cmd.Context(), err)
	}
	err = run(cmd, node.Options{
		Self: s.self, Cluster: s.cluster, Quorum: s.quorum, Transport: l.transport, Network: l.describe,
		Log: s.log, DataDir: s.dataDir, Init: s.flags.init || s.flags.join, CheckpointBytes: s.flags.checkpoint,
		ScrubInterval: s.flags.scrub.Option(), PortCheck: s.config.PortCheck, Probe: s.flags.monitoring.Serve(page, s.log),
		ReserveBytes: s.flags.reserve, ReservePercent: cli.ReservePercent(cmd, int(defaultReserves[role].Percent)), LogBytes: int64(s.flags.logBytes),
	})
	if errors.As(err, new(*cli.Failure)) {
		return err
	}
	if role == protocol.RoleLearner && errors.Is(err, list.ErrTrimmed) {
		return cli.LogExit(s.log, cli.ExitTrimmed, err)
	}
	return cli.LogExit(s.log, cli.StoreExitCode(err), err)
}
