package node

import (
	"sync"

	"paxos/node/internal/catchup"
	"paxos/node/internal/groupcommit"
	"paxos/node/internal/inspectsocket"
	"paxos/node/internal/messages"
	"paxos/node/internal/portcheck"
	"paxos/node/internal/repair"
	"paxos/protocol"
	"paxos/storage"
	"paxos/transport"
)

// runner is the event loop with its goroutines.
type runner struct {
	Options
	store   *storage.Store
	machine *Machine
	sizes   Sizes

	in      *messages.Inbox
	out     *messages.Outbox
	disk    *groupcommit.Committer
	worker  *worker
	catchup *catchup.Server
	feed    *feed
	load    *load
	logged  logged
	meter   *meter
	upkeep  *upkeep
	tidying tidying
	sleeper transport.Sleeper // the Transport, if it is one

	damage   repair.Queue
	repairer *repair.Repairer

	mailbox        *mailbox // only in list servers and observers
	published      published
	space          space
	greeting       greeting
	leaderPort     *portcheck.Checker // nil without Options.PortCheck
	announced      protocol.Ballot    // last sent to the clients
	notifiedLeader Leader             // last passed to OnLeader
	placed         []*Proposal        // buffer for Options.Placed
	leadership     leadership

	dueAt         protocol.Time // when the machine needs its next turn; MaxInt64: never
	frozenAt      protocol.Time // when the last checkpoint began
	checkpointing bool
	pace          pace
	turnNow       bool   // of a Process: another turn is due at once
	threshold     uint64 // bytes of values between two checkpoints
	once          once
	failure       *failure
	goroutines    sync.WaitGroup
	inspectSocket *inspectsocket.Server // nil if there is none
}

// logged is what the log has reported of a process.
type logged struct {
	leading    bool
	onlyCopy   bool
	problem    string // of the Integrity
	recovering bool
	ballots    uint64        // candidacies when a leader was last known, or at the last warning
	epoch      uint64        // of the members
	next       protocol.Time // time of the next periodic check
}

// now returns the machine's time: monotonic, in nanoseconds since the start.
func (r *runner) now() protocol.Time { return r.environment.now() }
