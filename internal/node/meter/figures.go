package meter

import (
	"time"

	"paxos/acceptor"
	"paxos/internal/base/stats"
	"paxos/internal/core/health"
	"paxos/internal/node/compare"
	"paxos/learner"
	"paxos/proposer"
	"paxos/protocol"
)

// Figures are the metrics of a process of any role at one moment. Status fields for
// parts that the process does not have are zero. Waiting, Full and Members have the same
// meaning as in a list server; in the multicast roles, the members are the acceptors.
type Figures struct {
	Status
	Role    protocol.Role
	StoreID protocol.StoreID // 0: no store
	// Unanswered is how long the event loop has not answered; 0 if it
	// has. Figures that only the loop can read are at least that old.
	Unanswered time.Duration

	// Counters of the cores; nil if the process has no such core.
	Proposer *proposer.Stats
	Acceptor *acceptor.Stats
	Learner  *learner.Stats
	Client   *ClientFigures

	Leaders uint64 // leader changes, including new ballots of the same leader
	// LeaderFailures counts the leader changes that no leader announced, and the hand-overs because of a sick leader.
	LeaderFailures uint64
	LeaderHeard    time.Duration // since a leader's last heartbeat; 0: this process; negative: never
	UnheardVoters  int           // that have not answered this process for 5 s, if it leads

	Checkpoint    protocol.Instance // the instance of the last durable one
	Checkpointing bool              // a checkpoint is being written
	PendingBytes  uint64            // values applied since the last checkpoint began

	VolumeBytes  int64 // size of the disk that FreeBytes refers to; -1: unknown
	DiskRecords  int   // gathered, but not yet being written
	DiskMessages int   // messages that wait for these records

	// CertificateExpiry is when the TLS certificate of the process expires; zero: unknown, or
	// no TLS. This package does not set it: the program that loads the certificate does.
	CertificateExpiry time.Time
	// DroppedLogLines counts the lines that a slow or failing logger has missed. The groups of a host share it.
	DroppedLogLines uint64

	CatchUps   CatchUps
	Compared   compare.Stats
	HandsOut   bool   // Options.Entries is set
	HandedOut  uint64 // entries passed on, including those before Options.From
	Histograms Histograms
}

// CatchUps counts transfers of checkpoints.
type CatchUps struct {
	Begun, Installed, Rejected uint64 // fetched by this process
	Running                    bool
	Answered, Dropped          uint64 // requests of peers for parts of a checkpoint
	Waiting                    int    // such requests that are pending
}

// ClientFigures are the metrics of a client process.
type ClientFigures struct {
	Submitted, Acked, Repeated uint64 // values, values, messages
	Outstanding                int    // values not acknowledged yet
	Session                    bool   // a session is open
	RTO                        time.Duration
}

// Histograms are the measured distributions. Durations are in nanoseconds.
// Histograms that do not apply to the process have no bounds.
type Histograms struct {
	Syncs       stats.Counts // of the group commits, each with its write
	Records     stats.Counts // per group commit of the log
	Bytes       stats.Counts // per group commit of the log
	Commits     stats.Counts // from proposing a value to applying it in this process
	Commands    stats.Counts // per value
	Checkpoints stats.Counts
	Acks        stats.Counts // of a client: from offering to acknowledging a value; sampled
}

// Judge returns the Condition of the process if its list may be maxStale old, and the age that
// is then allowed with the delay of the cluster's links. For Status.Condition, maxStale is 5 s.
func (f *Figures) Judge(maxStale time.Duration) (c health.Condition, allowed time.Duration) {
	v := health.Vitals{
		Unanswered:  f.Unanswered,
		Found:       f.Condition,
		Removed:     f.Removed,
		Recovering:  f.Integrity.Recovering,
		Space:       health.Space{Low: f.Low, Full: f.Full},
		Leaderless:  f.Leader == 0 && f.Role != protocol.RoleClient, // a client follows none
		LeaderHeard: f.LeaderHeard,
		Stale:       f.Stale,
		MaxStale:    maxStale,
		Quorum:      f.QuorumRoundTrip,
	}
	for _, link := range f.Links {
		if link.ID == f.Leader && link.Bad {
			v.SlowLink = link.RoundTrip
		}
	}
	return v.Condition(), v.StaleLimit()
}
