package node

import (
	"cmp"
)

// Budgets limit the structures that grow with the traffic.
// They are in bytes, except for Open. Zero means the default.
type Budgets struct {
	Votes    int // votes of an acceptor that wait for a checkpoint; default 16 MiB
	Open     int // instances above its trim point that an acceptor votes for; default 65536
	Cache    int // recent decisions, kept for peers that missed them; default 4 MiB
	Held     int // values that wait in a learner for earlier ones; default 4 MiB
	Window   int // Accepts in flight; default 4 MiB, of which a short round trip uses 1 MiB
	Queue    int // commands that wait in a leader; default 4 MiB, or 128 MiB in a list server
	Frontend int // commands without a session that a list server has in flight; default 4 MiB
	Fetch    int // parts of a checkpoint that are requested at once; default 1 MiB
}

// The budgets limit a process's memory, in bytes. Each may be used twice
// while a checkpoint is being written, and uncollected garbage may take
// as much again. Their sum must therefore stay far below 64 MiB.
const (
	// checkpointBytes is the size of the values decided between two checkpoints.
	checkpointBytes = 3 << 20
	// maxVoteBytes is the size of the votes that may wait for a checkpoint before an acceptor
	// abstains. It exceeds a checkpoint that is being written plus what may be applied or in flight meanwhile.
	maxVoteBytes = 16 << 20
	// cacheBytes is the size of the recent decisions that are kept for peers that missed them.
	// It is at least as much as an acceptor can fall behind before the leader waits for it,
	// which is the size of the default receive buffer. Older decisions are read from the log.
	cacheBytes = 4 << 20
	// maxWindow is the size of the Accepts that may be in flight.
	maxWindow = 4 << 20
	// maxHeldBytes is the size of the values that may wait in a learner for earlier ones.
	maxHeldBytes = 4 << 20
	// maxFetchWindow is the size of the parts of a checkpoint that may be requested at once.
	maxFetchWindow = 1 << 20
	// maxQueueBytes is the size of the commands that may wait in a leader.
	maxQueueBytes = 4 << 20
	// serverQueueBytes is the same for list servers. Each of them limits what it has in
	// flight, so their queue stays far below this, and the leader need not drop anything.
	serverQueueBytes = 128 << 20
	// maxFrontendBytes is the size of the commands without
	// a session that a list server may have in flight.
	maxFrontendBytes = 4 << 20
	// segmentBytes is the size of one file of an acceptor's log.
	segmentBytes = 4 << 20
	// smallSegmentBytes is the same for proposers and learners, which log no votes.
	smallSegmentBytes = 256 << 10
)

// maxOpen is how many instances above its trim point an acceptor votes for.
const maxOpen = 1 << 16

func (b Budgets) withDefaults() Budgets {
	return Budgets{
		Votes: cmp.Or(b.Votes, maxVoteBytes), Open: cmp.Or(b.Open, maxOpen), Cache: cmp.Or(b.Cache, cacheBytes),
		Held: cmp.Or(b.Held, maxHeldBytes), Window: cmp.Or(b.Window, maxWindow), Queue: cmp.Or(b.Queue, maxQueueBytes),
		Frontend: cmp.Or(b.Frontend, maxFrontendBytes), Fetch: cmp.Or(b.Fetch, maxFetchWindow),
	}
}
