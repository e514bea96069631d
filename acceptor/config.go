package acceptor

import (
	"cmp"
	"fmt"
	"time"

	"paxos/protocol"
)

// Config is the configuration of an acceptor. A field
// that is zero has its default value, except Self.
type Config struct {
	// Self is the acceptor's own role (acceptor or server), id and store.
	Self protocol.Sender
	// Pins is the table shared by the cores of this
	// process. If it is nil, the acceptor creates its own.
	Pins *protocol.StoreBindings
	// LeaderTimeout is how long after its last message a leader counts as alive; default 500 ms.
	LeaderTimeout time.Duration
	// PageBytes is the maximum body size of a Promise or Accepted datagram, in
	// bytes; default 1,400. A page contains at least one vote, whatever its size.
	PageBytes int
	// MaxOpen is how many instances above the trim point the acceptor votes for; default 65,536.
	// With a nearly full disk, it casts as many votes again, at any distance.
	MaxOpen int
	// MaxVoteBytes is the total size of votes, in bytes, at which the
	// acceptor stops voting for instances beyond the last one; default
	// 32 MiB. Votes that fill gaps, replace others, or are cast with a nearly full disk may take as much again.
	// Only Trim makes room, so without a checkpoint before this limit and MaxOpen, the cluster stalls without an error.
	MaxVoteBytes int
	// Window is the receive window granted to the leader, in bytes.
	Window uint32
}

// Restored is the state of an acceptor as read from its store. storage.Restored.Acceptor returns it.
type Restored struct {
	Promised protocol.Ballot // the highest Promised record; votes may be higher
	Votes    []protocol.Vote // in any order; the highest ballot of an instance counts
	// Trim is the applied instance of the process's own durable checkpoint: storage.Restored.Applied. It must be set.
	// Otherwise the erased votes look like no votes, and a new leader replaces decided values (rule 6).
	Trim protocol.Instance
	Pins []protocol.StoreBinding // in any order

	// Recovering is set if Votes may be incomplete. Promised must then be above every ballot that
	// was promised before. The acceptor votes, but elects no leader until Recovered (rule 14).
	Recovering bool
}

func (c Config) withDefaults() Config {
	c.LeaderTimeout = cmp.Or(c.LeaderTimeout, 500*time.Millisecond)
	c.PageBytes = cmp.Or(c.PageBytes, 1400)
	c.MaxOpen = cmp.Or(c.MaxOpen, 1<<16)
	c.MaxVoteBytes = cmp.Or(c.MaxVoteBytes, 32<<20)
	return c
}

func (c Config) check() error {
	switch {
	case c.Self.Role != protocol.RoleAcceptor && c.Self.Role != protocol.RoleServer:
		return fmt.Errorf("acceptor: role %s does not vote", c.Self.Role)
	case !c.Self.ID.Valid():
		return fmt.Errorf("acceptor: invalid id %d", c.Self.ID)
	case c.Self.Store == 0:
		return fmt.Errorf("acceptor %d: stands on no store", c.Self.ID)
	case c.LeaderTimeout < 0 || c.PageBytes < 0 || c.MaxOpen < 0 || c.MaxVoteBytes < 0:
		return fmt.Errorf("acceptor %d: negative limit in its configuration", c.Self.ID)
	}
	return nil
}
