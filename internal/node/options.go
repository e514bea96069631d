package node

import (
	"cmp"
	"time"

	"github.com/hashicorp/go-hclog"

	"paxos/internal/folder/datadir"
	"paxos/internal/node/meter"
	"paxos/internal/node/space"
	"paxos/internal/node/submit"
	"paxos/internal/transport"
	"paxos/list"
	"paxos/protocol"
	"paxos/storage/kv"
	"paxos/vfs"
	"paxos/wal"
)

// Options configure one acceptor, proposer or learner process, or a list server.
type Options struct {
	Self      protocol.Peer // role and id
	Cluster   protocol.ClusterID
	Quorum    protocol.Quorum
	Transport transport.Transport
	Log       hclog.Logger // gets its lines through a bounded queue, except in a Process
	// Network, if not nil, describes Transport as it is now, such as its interface and the last error
	// of a send. The start line and each message about silence include it. It must not block.
	Network func() string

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
	// AllowGap lets Entries miss entries that were trimmed before this process got them, which otherwise stops it
	// with list.ErrTrimmed. If From is 0, the first call begins at the first retained entry, unless FromZero or Flush forbids it.
	AllowGap bool
	// FromZero makes a From of 0 mean index 0, and not the first retained entry.
	FromZero bool
	// Flush, if not nil, makes a gap between two runs an error, too: the store remembers how far the output
	// has come, and the first retained entry must not be beyond that. Flush waits until all that Entries has received
	// is written, and reports whether it is; next is the index that Entries gets next. It is called from the same goroutine.
	// If it is not, the process stops before its store drops such entries.
	Flush func(next uint64) bool
	// Once makes a learner stop cleanly when it has delivered everything that was decided at its start.
	// If no leader confirms within 3 s what that is, it delivers what it has, and Run returns an error.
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
	// HandOver makes a list server that leads hand over when its disk or its state machine hangs,
	// when that machine stays behind those of others, or when another server with this option reaches a majority much sooner.
	HandOver bool
	// MachineAt, if not nil, returns how many entries of the list the caller's state
	// machine has applied. It is called by the event loop and must not block. A server
	// requests its vote, and accepts a transfer of the leadership, only when the machine has caught up.
	MachineAt func() uint64
	// Compare makes list servers compare their states while they run, after every protocol.ChunkEntries
	// entries, when a member joins or returns, and when the list is idle.
	// One that differs from a majority stops with ErrDiverged. See also ReportChecksum.
	Compare bool
	// ReserveBytes is the space to keep free on the disk of a list server, acceptor or learner.
	// With less free space, it stores no new values; see ErrFull and ErrFullHere. 0 means no reserve.
	ReserveBytes int64
	// ReservePercent limits the reserve to a percentage of the volume, but not to less
	// than 40 MiB or a quarter of the volume, whichever is smaller. 0 means no limit.
	ReservePercent int
	// FreeBytes returns the free space on the disk of a
	// folder. If it is nil, the operating system is asked.
	FreeBytes func(dir string) (int64, error)

	// Load, if not nil, is a client that runs in the proposer's process.
	Load *submit.Load

	Timing Timing
	// PortCheck makes an acceptor or proposer detect the end of the leader's process without a
	// timeout. When a heartbeat is late, it sends an empty unicast datagram to the leader's
	// UDP port, which the leader's host refuses if the port is closed. Other roles ignore it.
	PortCheck bool

	// Probe, if not nil, gives access to the figures of the running process.
	Probe *meter.Probe

	// SegmentBytes is the size of a log file, a multiple of 512; 0 means 4 MiB, or 256 KiB
	// for roles that log little. It must be at least four times the size of a value.
	SegmentBytes int64
	// Journal, if not nil, shares the log's syncs with other nodes of this process.
	Journal *wal.Journal
	// LogBytes limits the length of the log; see storage.Options. 0 means 1 GiB, or a
	// sixth of the volume if that is less. Under a heavy load, and
	// while the store is inspected, the log may exceed it by as much as the disk has free space.
	LogBytes int64
	// ScrubInterval is the pause between two passes of the scrubber, which reads
	// the store in the background to find damage; 0 means an hour, less means never.
	ScrubInterval time.Duration
	// TransactionBytes limits a database transaction; see storage.Options.
	TransactionBytes int
	// Budgets limit the memory use.
	Budgets Budgets

	observes    bool // see StartObserver
	environment environment
}

// Timing configures durations of the protocol. Zero fields mean the defaults.
type Timing struct {
	Heartbeat   time.Duration // interval between a leader's heartbeats; default 50 ms
	ElectionMin time.Duration // shortest silence before a proposer runs for leader; default 500 ms
	ElectionMax time.Duration // longest; default 800 ms
}

func (o *Options) proposes() bool {
	return o.Self.Role == protocol.RoleProposer || o.Self.Role == protocol.RoleServer
}

func (o *Options) sessionsOnly() bool {
	return o.Self.Role == protocol.RoleProposer || o.observes || o.Witness
}

// firstMembers returns the initial members in the list of a new store.
func firstMembers(o Options) list.Members {
	var voters []protocol.Member
	for _, id := range o.Quorum.Members() {
		m := protocol.Member{ID: id}
		for _, named := range o.Members {
			if named.ID == id {
				m.Address = named.Address
			}
		}
		voters = append(voters, m)
	}
	return list.FirstMembers(voters)
}

// servesReaders reports whether clients read the list at random places. A state machine reads it in order.
func (o *Options) servesReaders() bool { return o.Self.Role == protocol.RoleServer && !o.Images }

// reader fits remedies to this process.
func (o *Options) reader() datadir.Reader { return datadir.ReaderOf(o.Self.Role, o.Images) }

// listOptions returns the options of a list without a callback.
func listOptions(o Options) list.Options {
	return list.Options{SessionsOnly: o.sessionsOnly(), KeepValues: true, Members: firstMembers(o)}
}

func (o *Options) segmentSize() int64 {
	switch {
	case o.SegmentBytes != 0:
		return o.SegmentBytes
	case o.Self.Role.Votes():
		return segmentBytes
	}
	return smallSegmentBytes
}

// checkpointThreshold returns how many bytes are applied before a checkpoint starts.
// The budgets may make this less than requested, because until there is a checkpoint
//
//   - the acceptor must hold the votes. Without space for them, it would stop
//     voting, and nothing would be decided that could lead to a checkpoint;
//   - the cache must hold the decisions, for which it may grow to twice
//     its budget. Otherwise, peers that lack them could get them neither
//     from the cache nor in a checkpoint until something new is decided.
func (o *Options) checkpointThreshold() uint64 {
	b := &o.Budgets
	wanted, votes, open := cmp.Or(o.CheckpointBytes, checkpointBytes), b.Votes/2, b.Open/2
	if o.Witness { // its votes wait for the other voters' checkpoints, too
		votes, open = votes/2, open/2
	}
	return uint64(max(min(wanted, votes, open*space.InstanceCost, 2*b.Cache), 1))
}
