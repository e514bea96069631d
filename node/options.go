package node

import (
	"cmp"
	"time"

	"github.com/hashicorp/go-hclog"

	"paxos/protocol"
	"paxos/storage/kv"
	"paxos/transport"
	"paxos/vfs"
	"paxos/wal"
)

// Options configure one acceptor, proposer or learner process, or a list server.
type Options struct {
	Self      protocol.Peer // role and id
	Cluster   protocol.ClusterID
	Quorum    protocol.Quorum
	Transport transport.Transport
	Log       hclog.Logger

	DataDir string
	Init    bool // format an empty folder

	// FS and OpenDB replace the file system and the database in tests.
	FS     vfs.FS
	OpenDB kv.Opener
	// NoInspect disables the socket in the data folder through which the store
	// can be inspected while it is in use. There is no socket without real files.
	NoInspect bool
	// CheckpointBytes is the size of the values decided between two checkpoints;
	// 0 means 3 MiB. Budgets limit it to half of Votes and twice Cache.
	CheckpointBytes int

	// Entries, if not nil, is called with the list's entries in order, from
	// index From on: first those on disk, then the new ones as they are applied.
	// block contains count payloads, encoded as in protocol.Run. Calls come from
	// one goroutine, and must not retain block. An error stops the process.
	Entries func(first uint64, count int, block []byte) error
	From    uint64
	// Once makes a learner stop cleanly when it has
	// delivered everything that was decided at its start.
	Once bool

	// Members are the addresses of the list servers in Quorum. Both are
	// used only for a new store; an existing one knows its members.
	Members []Member
	// Address is where the other servers reach this list server; empty if unknown. A store whose
	// list contains it as the address of another member is refused with storage.ErrForeign.
	Address string
	// Moved reports that this member's address is not the one in its list; see Server.MoveMember.
	Moved bool
	// Seeds are servers to query in addition to the members in the store's list; see Server.Seed.
	Seeds []protocol.NodeID
	// OnMembers, if not nil, is called by the event loop with the members
	// of the cluster, at the start and after each change, and with none after
	// Server.Dismiss. A transport that uses connections must connect to them
	// only. It must not block.
	OnMembers func([]Member)
	// Witness makes a list server a member of protocol.KindWitness: it votes, but keeps no list,
	// and answers neither clients nor reads. Its store can never be that of another kind.
	Witness bool
	// Images allows a list server to fetch an image of the caller's
	// state machine from a peer that has dropped the entries themselves.
	Images bool
	// Placed, if not nil, is called by a list server's event loop with the Proposals that have
	// their index in the list, in order, before any View contains them. A reader of Views
	// therefore finds what Placed has recorded. Placed must answer each Proposal, immediately
	// or later, even if its caller no longer waits. It must not block or retain the slice.
	Placed func([]*Proposal)
	// OnLeader, if not nil, is called by a list server's event loop whenever
	// the leader changes. At the start, none is known. It must not block.
	OnLeader func(Leader)
	// Priority makes a list server that is up to date take over the leadership from a leader
	// with a lower one. 0 is the lowest.
	Priority uint32
	// HandOver makes a list server that leads hand over when its disk or its state machine hangs.
	HandOver bool
	// MachineAt, if not nil, returns how many entries of the list the caller's state
	// machine has applied. It is called by the event loop and must not block.
	MachineAt func() uint64
	// Compare makes list servers compare their states while they run, after every protocol.ChunkEntries
	// entries. One that differs from a majority stops with ErrDiverged. See also ReportChecksum.
	Compare bool
	// ReserveBytes is the space to keep free on a list server's disk. With less free
	// space, commands are refused, but votes and checkpoints continue. 0 means no reserve.
	ReserveBytes int64
	// ReservePercent limits the reserve to a percentage of the volume; 0 means no limit.
	ReservePercent int
	// FreeBytes returns the free space on the disk of a
	// folder. If it is nil, the operating system is asked.
	FreeBytes func(dir string) (int64, error)

	// Load, if not nil, is a client that runs in the proposer's process.
	Load *Load

	Timing Timing

	// Probe, if not nil, gives access to the figures of the running process.
	Probe *Probe

	// SegmentBytes is the size of a log file, a multiple of 512; 0 means 4 MiB, or 256 KiB
	// for roles that log little. It must be at least four times the size of a value.
	SegmentBytes int64
	// Journal, if not nil, shares the log's syncs with other nodes of this process.
	Journal *wal.Journal
	// LogBytes limits the length of the log; see storage.Options.
	LogBytes int64
	// TransactionBytes limits a database transaction; see storage.Options.
	TransactionBytes int
	// Budgets limit the memory use.
	Budgets Budgets

	observes    bool // see StartObserver
	environment environment
}

// Budgets limit the structures that grow with the traffic.
// They are in bytes, except for Open. Zero means the default.
type Budgets struct {
	Votes    int // votes of an acceptor that wait for a checkpoint; default 12 MiB
	Open     int // instances above its trim point that an acceptor votes for; default 65536
	Cache    int // recent decisions, kept for peers that missed them; default 4 MiB
	Held     int // values that wait in a learner for earlier ones; default 4 MiB
	Window   int // Accepts in flight; default 1 MiB
	Queue    int // commands that wait in a leader; default 4 MiB
	Frontend int // commands without a session that a list server has in flight; default 2 MiB
	Fetch    int // parts of a checkpoint that are requested at once; default 1 MiB

	// Deprecated: use Frontend.
	Desk int
}

func (b Budgets) withDefaults() Budgets {
	return Budgets{
		Votes: cmp.Or(b.Votes, maxVoteBytes), Open: cmp.Or(b.Open, maxOpen), Cache: cmp.Or(b.Cache, cacheBytes),
		Held: cmp.Or(b.Held, maxHeldBytes), Window: cmp.Or(b.Window, maxWindow), Queue: cmp.Or(b.Queue, maxQueueBytes),
		Frontend: cmp.Or(b.Frontend, b.Desk, maxFrontendBytes), Fetch: cmp.Or(b.Fetch, maxFetchWindow),
	}
}

// Timing configures durations of the protocol. Zero fields mean the defaults.
type Timing struct {
	Heartbeat   time.Duration // interval between a leader's heartbeats; default 50 ms
	ElectionMin time.Duration // shortest silence before a proposer runs for leader; default 500 ms
	ElectionMax time.Duration // longest; default 800 ms
}

// ClientOptions configure a client process.
type ClientOptions struct {
	Self      protocol.Peer
	Cluster   protocol.ClusterID
	Acceptors int // their number determines the size of messages
	Transport transport.Transport
	Log       hclog.Logger
	// Next returns the next payload, which need only stay valid until
	// the next call, and io.EOF after the last one. It may block.
	Next func() ([]byte, error)
	// Pause is the time to wait between two payloads.
	Pause time.Duration
	// Window limits the unacknowledged commands; 0 means protocol.SessionWindow.
	Window int
	// Progress, if not nil, is called periodically from one goroutine.
	Progress func(ClientReport)
	// Acked, if not nil, is called from the same goroutine as soon as payloads
	// are acknowledged. total is their number; they are always the first ones.
	Acked func(total uint64)
	// Probe, if not nil, gives access to the figures of the running process.
	Probe *Probe
}

// ClientReport is the progress of a client.
type ClientReport struct {
	Submitted uint64
	Acked     uint64
	Elapsed   time.Duration // since the client's start
}
