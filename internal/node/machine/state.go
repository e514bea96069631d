package machine

import (
	"paxos/internal/core/fetch"
	"paxos/internal/core/health"
	"paxos/internal/node/catchup"
	"paxos/internal/node/compare"
	"paxos/internal/node/cores"
	"paxos/internal/node/founding"
	"paxos/internal/node/frontend"
	"paxos/internal/node/gate"
	"paxos/internal/node/links"
	"paxos/internal/node/meter"
	"paxos/internal/node/space"
	"paxos/internal/node/witness"
	"paxos/protocol"
)

// Parts are the components of a machine. Self, Learner, Fetcher, List and Pins are always set.
// New shares the parts with the side protocols, so none may be replaced afterwards.
type Parts struct {
	cores.Set
	Round uint64 // the highest of this process's proposer, restored from the store

	RestoredFounding founding.Stored // as at the start; Machine.Founding has the present state

	Fetcher       *fetch.Fetcher     // fetches checkpoints
	RepairFetcher *fetch.Fetcher     // fetches copies of damaged parts for package repair; nil: nothing is repaired
	Frontend      *frontend.Frontend // only in list servers, observers, and acceptors that start by recovering
	LinkTable     *links.Table       // only in list servers; New builds Machine.Links on it
	Sightings     *gate.Sightings    // nil in learners, and in versions without sightings
	Progress      *gate.Own          // only with an Acceptor and Sightings
	Chunks        *compare.Chunks    // nil: the list is not compared with those of others

	WitnessHead []byte       // of the restored checkpoint; nil: this process is not a witness
	Images      bool         // an image of the caller's state machine may replace the front of the list
	OwnImage    func() Image // returns the newest image of this node; nil: images are fetched whole

	PolicyConfig PolicyConfig
	Condition    func(now protocol.Time) health.Condition // as the status reports it

	Watch Watch
	Meter *meter.Meter // may be nil
}

// Watch has the functions of node.Watch that the machine calls. Each may be nil.
type Watch struct {
	Applied      func(i protocol.Instance, value []byte)
	Installed    func(i protocol.Instance)
	Checkpointed func(i protocol.Instance)
}

// Machine is the deterministic half of a node: the same events produce
// the same output, bit for bit. It is not safe for concurrent use.
type Machine struct {
	Parts

	// The gate, and the side protocols:
	Gate     *gate.Gate
	Founding *founding.Agreement
	Comparer *compare.Comparer
	Links    *links.Monitor // only in list servers

	// These parts decide from what the machine passes to them, and know no other part:
	Checkpoints Schedule
	Space       space.Limiter
	Witness     *witness.Witness // nil: this process is not a witness
	copies      witness.Copies   // in a witness it reports nothing

	// The state of the duties that direct several cores. Each has a file of its name:
	CatchUp   CatchUp
	retention retention
	recovery  recovery
	policy    policy

	// This turn:
	out      protocol.Output
	stepped  int               // number of messages in out.Now that stepOwnMessages has handled
	effects  protocol.Effects  // what the last applied instance has done to the list
	requests []catchup.Request // from peers, to be answered from the store

	// What leaders have reported:
	leaderHeard   bool              // a heartbeat has arrived since the start
	leaderDecided protocol.Instance // the highest instance that a heartbeat has announced as decided
	lastRead      protocol.ReadAt   // the last answer to a Read of this process

	// The members:
	newMembers  bool                                      // the members have changed since TakeMembers
	dismissed   bool                                      // this process was removed, although its list may not show that
	learnerAcks map[protocol.NodeID]protocol.HeartbeatAck // the last one of each learner; see Activity

	// The log and the checkpoints:
	decided  []protocol.Decision // applied since the last freeze, if there is an acceptor
	unlogged bool                // the log may lack the restored promise or bindings; see logRestored
	learned  learned
}
