package proposer

import (
	"cmp"
	"fmt"
	"time"

	"paxos/proposer/internal/admission"
	"paxos/protocol"
)

// Sessions is the part of the applied state that the proposer needs.
type Sessions = admission.Sessions

// DefaultHeartbeat is the default of Config.Heartbeat.
const DefaultHeartbeat = 50 * time.Millisecond

// Config configures a proposer. Self, Quorum and Incarnation are
// required. The zero value of any other field means its default.
//
// The window starts at the first instance that is not accepted by a majority, or not applied here,
// and ends at the last one proposed. A leader stalls when it decides nothing despite pending work,
// or when its acceptors learn no decisions. Commands that do not fit a value are dropped.
//
// Where disks or links are slow, candidates and leaders wait longer than ElectionMin and
// ElectionMax, for up to 30 s. So does a leader that has stalled, which otherwise steps down after 3 s.
type Config struct {
	Self        protocol.Sender
	Quorum      protocol.Quorum         // the voters, until Configure is called
	Incarnation uint64                  // drawn at random at each start of the process (rule 3)
	Seed        uint64                  // for the jitter in elections
	Pins        *protocol.StoreBindings // shared by the cores of this process; nil: a separate table
	Priority    uint32                  // it hands over to a proposer that claims the leadership with a higher one
	Witness     bool                    // never lead: this process has no list
	NoAnswers   bool                    // send nothing to clients: they find their results in a replica of the list

	// AwaitFounders makes a proposer that finds no trace of an earlier leader wait for the promises of
	// all acceptors, for at most ElectionMax and 2 s. The empty stores of a majority may be wiped ones (rule 10).
	AwaitFounders bool
	// Reliable means that the acceptors are list servers behind connections, and that the caller reports
	// losses with Resend. Without that call, an Accept is sent to a voter again only after 2 s without progress.
	Reliable bool

	Heartbeat     time.Duration // interval between a leader's heartbeats; 50 ms, or half of ElectionMin if that is less
	ElectionMin   time.Duration // shortest silence after which a follower runs for leader; 500 ms
	ElectionMax   time.Duration // longest; a leader without a majority steps down after it; 800 ms, or ElectionMin if that is more
	startupMax    time.Duration // longest wait before a process's first candidacy; 60 ms
	retransmitMin time.Duration // shortest wait before a retransmission; 8 ms
	retransmitMax time.Duration // longest; 160 ms, or retransmitMin if that is more
	stallTimeout  time.Duration // a leader that has stalled for this long steps down; 3 s
	mismatchEvery time.Duration // interval of StoreMismatch messages about one acceptor; 1 s

	ValueBytes      int // maximum size of a value, up to protocol.MaxValue; 8 KiB
	WindowBytes     int // maximum size of the Accepts in flight, but at least one value; 128 KiB
	windowInstances int // maximum number of instances in the window; 128, which is the limit
	pipeline        int // with this many values in flight, a value that is not full waits, unless it goes with a full one; 2
	QueueBytes      int // maximum size of the commands that wait for the window; 4 MiB
}

// Restored is the state from the store; zero at the first start. storage.Restored.Proposer returns it.
type Restored struct {
	// Round is the highest protocol.Round record that was ever written (rule 3). The proposer does not report it
	// for a checkpoint: package storage keeps it, and a caller with another store must track these records itself.
	Round   uint64
	Pins    []protocol.StoreBinding
	Applied protocol.Instance
}

func (c Config) withDefaults() Config {
	c.ElectionMin = cmp.Or(c.ElectionMin, 500*time.Millisecond)
	c.Heartbeat = cmp.Or(c.Heartbeat, min(DefaultHeartbeat, max(c.ElectionMin/2, 1)))
	c.ElectionMax = cmp.Or(c.ElectionMax, max(800*time.Millisecond, c.ElectionMin))
	c.startupMax = cmp.Or(c.startupMax, 60*time.Millisecond)
	c.retransmitMin = cmp.Or(c.retransmitMin, 8*time.Millisecond)
	c.retransmitMax = cmp.Or(c.retransmitMax, max(160*time.Millisecond, c.retransmitMin))
	c.stallTimeout = cmp.Or(c.stallTimeout, 3*time.Second)
	c.mismatchEvery = cmp.Or(c.mismatchEvery, time.Second)
	c.ValueBytes = cmp.Or(c.ValueBytes, 8<<10)
	c.WindowBytes = cmp.Or(c.WindowBytes, 128<<10)
	c.windowInstances = cmp.Or(c.windowInstances, 128)
	c.pipeline = cmp.Or(c.pipeline, 2)
	c.QueueBytes = cmp.Or(c.QueueBytes, 4<<20)
	c.check()
	return c
}

// check panics if the configuration is invalid, which no command-line flag can cause.
func (c Config) check() {
	switch {
	case !c.Self.ID.Valid() || c.Quorum.Size() == 0:
		panic("proposer: config without its own id or without acceptors")
	case c.ElectionMax < c.ElectionMin || c.retransmitMax < c.retransmitMin || c.ElectionMin < c.Heartbeat:
		panic(fmt.Sprintf("proposer: config with times in the wrong order: %+v", c))
	case c.windowInstances < 1 || c.windowInstances > protocol.Alpha/2:
		panic(fmt.Sprintf("proposer: %d instances in flight: want 1 to %d (rule 13)", c.windowInstances, protocol.Alpha/2))
	case c.ValueBytes < protocol.ItemOverhead+1 || c.ValueBytes > protocol.MaxValue:
		panic(fmt.Sprintf("proposer: values of %d bytes: want %d to %d", c.ValueBytes, protocol.ItemOverhead+1, protocol.MaxValue))
	}
}
