package engine

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"strings"
	"time"

	"github.com/hashicorp/go-hclog"

	"paxos/internal/discovery"
	"paxos/internal/node"
	"paxos/internal/sys/config"
	"paxos/internal/sys/httpx"
	"paxos/internal/sys/logger"
	"paxos/internal/sys/platform"
	"paxos/internal/sys/system"
)

// Options configures a node. Dir and Self must be set, and Peers if there is more than one node.
type Options struct {
	// Dir is the folder of the node's store. It belongs permanently to this
	// node: never copy it to another one, and never delete it to start afresh.
	// A relative path keeps its meaning if the working directory changes later.
	Dir string
	// Self is the host:port at which the other nodes reach this one. The store of a member with another
	// address is refused (ErrWrongStore), unless the member is alone or that address leads here, too. If Start
	// cannot tell, the engine ends with that error when running members have not reached it for 10 s.
	// Port 0 is for tests: it picks a free port, which Engine.Address returns, and which later starts need.
	Self string
	// Peers contains the host:port of the cluster's initial nodes, including Self, in
	// the same order on all nodes. After the first start, the store knows the members,
	// and Peers are only asked if all of these are gone. Empty: a cluster of one node.
	Peers []string
	// Cluster names the cluster, so that two clusters on the same addresses do not
	// mix: up to 64 printable ASCII characters without a space, which must be the same
	// on all nodes and never change. Empty: derived from Peers at the first start.
	Cluster string
	// Init creates the store if Dir contains none: it is missing, or empty, or
	// has only files that are not part of a store, which are kept. It never
	// deletes anything. Use it only for the very first start: a lost store that
	// is created again has lost its votes (docs/reference/recovery.md, Wiped stores).
	Init bool
	// Join also creates the store, for a node that was added to a running
	// cluster (AddMember) with the address Self. If that member already votes,
	// its store is elsewhere or lost, and Start fails (ErrNoStore).
	Join bool
	// JoinLater is Join without the wait: Start returns at once, and the node asks its Peers until it has
	// been added. Until then, calls with a context wait, Begin fails with ErrNotMember, and the others return
	// zero values. If the node cannot join, the engine ends with the error of Join. A Host does not support it.
	// Without Peers, the node joins the first cluster that adds it, which must have the name Cluster if that is set.
	JoinLater bool
	// Preloaded makes the state that Machine has when Init creates the store the first state of the cluster.
	// The node must be the only one in Peers; nodes that Join receive the state as an image. Start calls
	// Snapshot, and then Restore. Without Preloaded, all machines must begin with the same state.
	// A Durable machine may have any position: the indexes of new commands continue above it.
	// If Dir has a store already, this is a restart, which does not preload; if that store has no image, Start fails (ErrWrongStore).
	Preloaded bool
	// AutoRebuild makes Start replace a store that is damaged beyond repair, outdated or missing: the node joins again under a new
	// ID, and gets all data from the others. Start waits until they are a majority with a whole copy; Peers must name one of
	// them. If the store of a running node fails, the engine ends with ErrDamaged or ErrNotVoting, and the next
	// Start, in this process or a new one, rebuilds it. Init still formats an empty folder if no peer answers.
	// See docs/reference/recovery.md, Automatic rebuilds.
	AutoRebuild bool

	// Machine is the state machine; nil: the engine only keeps the list of commands (List).
	// If an earlier Start in this process has used it for this node, and it is not Durable, the
	// engine returns it to its initial state with Restore, or fails with ErrMachine.
	Machine Machine
	// Witness makes the node a witness: it votes, but has neither a machine nor the list of commands,
	// so that two full nodes and a tiny one survive the failure of any one of them. The node must
	// have been added as a KindWitness, and Join. Requests to it fail with ErrWitness.
	Witness bool

	// Listener accepts connections from the other nodes; nil: listen at Self. The engine
	// closes it when it ends, and Start before it returns an error. With Mount, the engine
	// does not listen, and leaves Listener open: the caller's own HTTP/1.1 server must pass
	// requests for PeerPath to PeerHandler. Set Listener to that server's, so that nodes with a
	// stale DNS entry for this one learn its IP address.
	Listener net.Listener
	Mount    bool
	// Dial connects to another node at its host:port, for example through a proxy or a tunnel;
	// nil: TCP. It must return when ctx ends. With DialTLS or GetDialTLS, the engine encrypts
	// the connection. It gets only the addresses of members, so the engine does not bypass a stale DNS entry.
	Dial func(ctx context.Context, address string) (net.Conn, error)
	// Token is a secret that all nodes share, such as the output of "paxos keygen". The node sends it with each request
	// to PeerPath, and refuses requests without it. It may have several lines, to replace a token: the node sends
	// the first one, and accepts each. Only TLS protects it from a host that reads the traffic or takes a member's address.
	//
	// A node that other hosts can reach needs a Token or ClientCAs, or else Start fails. What counts is the address
	// of Listener, or without one Self. If a node has both, its callers need both.
	Token string
	// GetTokens, if set, is called for each request and replaces Token, so that tokens can change while the
	// node runs. It returns up to two tokens to send, and those of which a caller must send one.
	GetTokens func() (send, accept []string)
	// Insecure lets any host that reaches the node take part, and destroy all data. Start then needs no secret,
	// and the node sends its token, but requires none. ClientCAs still apply.
	Insecure bool
	// ServeTLS, if set, applies to the listener, and DialTLS to connections to the other
	// nodes. If ServeTLS, or the result of its GetConfigForClient, has ClientCAs, the other nodes must
	// present a certificate signed by one of these. The engine verifies that itself, also with Mount;
	// the ClientAuth of the listener must request a certificate. Start copies both configurations, so
	// they may be the same, and be shared with the program's server if that begins to serve after Start.
	ServeTLS, DialTLS *tls.Config
	// GetDialTLS, if set, is called for each connection to another node
	// and replaces DialTLS, so that certificates can be renewed while the
	// node runs. For ServeTLS, use tls.Config.GetConfigForClient.
	GetDialTLS func() *tls.Config

	// Logger receives the log lines, with the name of the node as the attribute "logger".
	// Log does the same for an hclog logger; if it is set, Logger is not used. Both nil: no logging.
	// The node never waits for either: lines pass through a queue of 4 MiB, whose older lines are dropped
	// when it is full. Stop and a failed Start wait up to 2 s for the queue, and drop the rest; only a call that is
	// in flight can outlast them. Only Logger gets the source of a line.
	Logger *slog.Logger
	Log    hclog.Logger
	// Name names the cluster in this program's logs and metrics. Programs that are nodes of
	// several clusters need it. It has the form of Cluster, and may change at each start.
	Name string

	// Priority makes this node take over the leadership from a node with a lower one, once it
	// has been up to date for a while. It affects no guarantee, and may change at each start.
	Priority uint32
	// ReserveBytes is the disk space that is kept free. Below it, this node falls behind, and its commands and
	// queries fail with ErrFull. If no majority has room, all nodes refuse commands, and queries continue. 0: no reserve.
	ReserveBytes int64
	// ReservePercent limits the reserve to a percentage of the volume, but not to less than 40 MiB or
	// a quarter of the volume, whichever is smaller; 0: ReserveBytes applies, however small the volume is.
	ReservePercent int
	// CheckpointBytes is the size of the commands decided
	// between two checkpoints, at most 4 MiB; 0: 3 MiB.
	CheckpointBytes int
	// LogBytes is the size of the write-ahead log beyond which old commands are compacted into the database, at least
	// 32 MiB; 0: 1 GiB, or a sixth of a small volume. The log exceeds it under a heavy load. It may change at each start.
	LogBytes int64
	// SnapshotBytes is the minimum size of the commands applied between two images of
	// the machine; 0: 32 MiB. If the last image is larger, its size is the minimum.
	SnapshotBytes int64
	// CommandBytes is the maximum size of a command, from MaxCommand, which is the default, up to
	// MaxLargeCommand. It needs a Machine. It applies to commands that this node proposes, and may
	// differ between nodes.
	CommandBytes int
	// ScrubInterval is the pause between two passes of the scrubber, which reads the store in the
	// background, so that damage is repaired before it is needed. 0: one hour; negative: no scrubber.
	ScrubInterval time.Duration

	// Timing is for networks that are slower than a local one. Times that are 0 are derived from the others.
	Timing Timing

	host *Host // that started the node; nil: none

	logOwner logger.Owner
	caller   *discovery.Caller
}

const usualSnapshotBytes = 32 << 20

// PeerPath is the path whose requests the caller's server passes to PeerHandler.
const PeerPath = discovery.Path

// complete validates o and sets the defaults. It returns the initial members.
func (o *Options) complete() (config.Servers, error) {
	self, err := config.ParseServer(o.Self, config.DefaultPort)
	if err != nil {
		return nil, fmt.Errorf("Options.Self %q: %w", config.WithoutPassword(o.Self), err)
	}
	o.Self, o.Join = self.Address(), o.Join || o.JoinLater
	if len(o.Peers) == 0 && (!o.Join || o.JoinLater) {
		o.Peers = []string{o.Self}
	}
	first, err := config.ParseServers("Options.Peers", strings.NewReader(strings.Join(o.Peers, "\n")), config.DefaultPort)
	switch {
	case err != nil:
		return nil, err
	case o.Dir == "":
		return nil, errors.New("Options.Dir is empty: name the folder of the store")
	case o.JoinLater && (o.Init || o.host != nil):
		return nil, errors.New("Options.JoinLater: want neither Init nor a Host")
	case o.Preloaded && o.Init && (o.Machine == nil || o.Join || len(first) > 1):
		return nil, errors.New("Options.Preloaded: want a Machine and no other node in Peers; add the others with AddMember")
	case o.Token != "" && !validTokens(o.Token):
		return nil, errors.New(`Options.Token: want one word of printable ASCII characters on each line, such as the output of "paxos keygen"`)
	case o.Witness && o.Machine != nil:
		return nil, errors.New("Options.Witness with a Machine: a witness has no state")
	case o.Witness && o.Init:
		return nil, errors.New("Options.Witness with Init: start the cluster without it, add it (AddMemberAs; paxos member add --witness), and start it with Join")
	case !config.ValidName(o.Cluster):
		return nil, fmt.Errorf("Options.Cluster %q: want one word of up to 64 printable ASCII characters", o.Cluster)
	case !config.ValidName(o.Name):
		return nil, fmt.Errorf("Options.Name %q: want one word of up to 64 printable ASCII characters", o.Name)
	case o.ReservePercent < 0 || o.ReservePercent > 100:
		return nil, fmt.Errorf("Options.ReservePercent %d: want 0 to 100", o.ReservePercent)
	case o.ReserveBytes < 0 || o.CheckpointBytes < 0 || o.SnapshotBytes < 0:
		return nil, fmt.Errorf("Options.ReserveBytes %d, CheckpointBytes %d, SnapshotBytes %d: want at least 0",
			o.ReserveBytes, o.CheckpointBytes, o.SnapshotBytes)
	case o.LogBytes != 0 && o.LogBytes < node.MinLogBytes:
		return nil, fmt.Errorf("Options.LogBytes %d: want at least %d, or 0 for the default", o.LogBytes, node.MinLogBytes)
	case o.CommandBytes != 0 && (o.CommandBytes < MaxCommand || o.CommandBytes > MaxLargeCommand):
		return nil, fmt.Errorf("Options.CommandBytes %d: want %d to %d", o.CommandBytes, MaxCommand, MaxLargeCommand)
	case o.CommandBytes > MaxCommand && o.Machine == nil:
		return nil, fmt.Errorf("Options.CommandBytes %d: without a Machine, want at most %d", o.CommandBytes, MaxCommand)
	}
	if o.Timing, err = completeTiming(o.Timing); err != nil {
		return nil, err
	}
	o.Dir = system.Anchor(o.Dir)
	o.SnapshotBytes = cmp.Or(o.SnapshotBytes, usualSnapshotBytes)
	o.CommandBytes = cmp.Or(o.CommandBytes, MaxCommand)
	// These are copies: net/http modifies a configuration that the program shares with its server.
	o.ServeTLS = httpx.WithoutHTTP2(o.ServeTLS)
	o.DialTLS = httpx.WithoutHTTP2(o.DialTLS)
	if err := o.checkExposure(); err != nil {
		return nil, err
	}
	o.caller = new(discovery.Caller)
	o.Log, o.logOwner = logger.Queued(logger.Choose(o.Log, o.Logger))
	return first, nil
}

// endLog waits for the last lines of a node, because the program may exit next.
func (o *Options) endLog() {
	if o.host != nil {
		logger.Flush(o.Log) // the other groups still use the queue
	}
	o.logOwner.Close()
}

// byName returns a function that connects to another node at its own address.
func byName(dial discovery.DialAt) func(ctx context.Context, address string) (net.Conn, error) {
	return func(ctx context.Context, address string) (net.Conn, error) { return dial(ctx, address, address) }
}

// dialAt is a discovery.DialAt with the TLS of the options.
func (o *Options) dialAt(ctx context.Context, address, at string) (conn net.Conn, err error) {
	if o.Dial != nil {
		conn, err = o.Dial(ctx, at)
	} else {
		conn, err = platform.Of(o.Dir).Dial(ctx, o.Self, at)
	}
	if err != nil || o.DialTLS == nil && o.GetDialTLS == nil {
		return conn, err
	}
	return httpx.Encrypt(ctx, conn, address, o.dialTLS())
}

// dialBack returns how the transport gets past a stale name, or nil if it cannot. own is nil with Mount.
func (o *Options) dialBack(own *peerListener, dial discovery.DialAt) *httpx.DialBack {
	listener := o.Listener
	if own != nil {
		listener = own.listener
	}
	if listener == nil || o.Dial != nil { // the program's function may route or authenticate by the name
		return nil
	}
	return &httpx.DialBack{Self: o.Self, Listener: listener.Addr(), Dial: dial}
}

// discovery returns the options for finding the members.
func (o *Options) discovery() discovery.Options {
	return discovery.Options{
		Dir:     o.Dir,
		Self:    o.Self,
		Peers:   o.Peers,
		Cluster: o.Cluster,
		Join:    o.Join,
		Witness: o.Witness,
		Patient: o.JoinLater,
		Caller:  o.caller,
		Log:     o.Log,
		Tokens:  o.tokens,
		Dial:    byName(o.dialAt),
	}
}

// checkNew returns an error if a machine has a state although the store is about to be created. The
// state is that of another store, and may contain commands that this cluster never decided.
func (o *Options) checkNew(c creation) error {
	if o.expectsRebuild() { // a rebuild makes its own check
		return nil
	}
	applied := resolve(o.Machine).Applied
	if applied == nil || c == notCreated || c == byPreload || applied() == 0 {
		return nil
	}
	return fmt.Errorf("%w: it has applied up to command %d, but %s has no store yet: name the folder of its store; "+
		"to begin a cluster with this data, set Init and Preloaded; if it is not needed, remove the machine's data", ErrMachine, applied(), o.Dir)
}
