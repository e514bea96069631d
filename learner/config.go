package learner

import (
	"cmp"
	"slices"
	"time"

	"paxos/protocol"
)

// Config is the configuration of a learner. Zero
// numbers select the defaults, unless stated otherwise.
type Config struct {
	Self   protocol.Sender
	Quorum protocol.Quorum         // the acceptors that count, until Configure is called
	Pins   *protocol.StoreBindings // the table shared by the cores of this process; nil: a new one
	Peers  []protocol.Peer         // the processes to ask, usually the acceptors; Self is ignored

	// askDelay is how long after the last delivery a peer is asked for instances
	// that are known to be decided; default 3 ms. It doubles with each request, up to
	// maxAskDelay, default 100 ms, and is reset by every delivery. For instances
	// that are only known to be proposed, the wait is maxAskDelay.
	askDelay, maxAskDelay time.Duration
	// MaxAhead is the maximum number of undelivered instances that are recorded; default 16,384.
	MaxAhead int
	// MaxHeldBytes limits the undelivered values, in bytes; default 8 MiB.
	MaxHeldBytes int
	// CacheBytes limits the delivered values kept to answer Ask, in bytes. Those that are not Checkpointed
	// may take as much again. It has no default: with 0, an Ask gets neither decisions nor Trimmed. Set it
	// wherever other learners have this one among their Peers, or a lost message stalls them without an error.
	CacheBytes int
	// ReplyBytes limits both the answer to one Ask and the
	// decisions requested at once, in bytes; default 48 KiB.
	ReplyBytes int
	// PageBytes is the maximum body size of a Decided datagram, in bytes;
	// default 1,400. A page contains at least one decision, whatever its size.
	PageBytes int
	// Seed seeds the choice of the first peer and the jitter of repeated requests.
	Seed uint64
	// Reliable means that the network queues what it cannot carry at once, as TCP does. If the caller passes a peer's
	// LinkReports to Step, the learner relies on Resend for losses, and otherwise waits 2 s for that peer.
	Reliable bool
}

func (c Config) withDefaults() Config {
	c.askDelay = cmp.Or(c.askDelay, 3*time.Millisecond)
	c.maxAskDelay = cmp.Or(c.maxAskDelay, 100*time.Millisecond)
	c.MaxAhead = cmp.Or(c.MaxAhead, 1<<14)
	c.MaxHeldBytes = cmp.Or(c.MaxHeldBytes, 8<<20)
	c.ReplyBytes = cmp.Or(c.ReplyBytes, 48<<10)
	c.PageBytes = cmp.Or(c.PageBytes, 1400)
	c.Peers = slices.DeleteFunc(slices.Clone(c.Peers), func(p protocol.Peer) bool { return p == c.Self.Peer })
	return c
}
