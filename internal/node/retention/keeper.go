package retention

import (
	"paxos/internal/core/version"
	"paxos/internal/node/checkpoints"
	"paxos/internal/node/cores"
	"paxos/internal/node/features"
	"paxos/protocol"
	"paxos/storage"
)

// Keeper tracks which part of the list a process keeps.
type Keeper struct {
	cores       *cores.Set
	checkpoints *checkpoints.Schedule
	out         *protocol.Output

	fetchedFloor uint64 // the highest floor of a peer's list; see DropBelow
	clock        ageClock
	newcomers    newcomers
	obsolete     obsolete
}

// NewKeeper returns the Keeper of a process.
func NewKeeper(c *cores.Set, s *checkpoints.Schedule, out *protocol.Output) *Keeper {
	return &Keeper{cores: c, checkpoints: s, out: out}
}

// Retained must be called when the last applied instance has had a trim or a policy.
func (k *Keeper) Retained() {
	if k.cores.KeepsEntries() { // a checkpoint frees the space, and shows the trim to new processes
		k.checkpoints.Request()
		k.newcomers.through = k.cores.List.Applied()
	}
}

// Trims reports whether the list has had a trim or a policy.
func (k *Keeper) Trims() bool { return features.Enabled(k.cores.List, version.Retention) }

// Tidies reports whether the store may have trimmed chunks to drop.
func (k *Keeper) Tidies() bool { return k.cores.KeepsEntries() && (k.Trims() || k.fetchedFloor != 0) }

// Sweeps reports whether this process determines the trims that need the list's
// chunks. A proposer of the multicast roles has none, so each acceptor does.
func (k *Keeper) Sweeps() bool {
	c := k.cores
	return k.Trims() && c.Acceptor != nil && c.KeepsEntries() && (c.Proposer == nil || c.Proposer.Leading())
}

// Floor returns the floor for the next checkpoint: the store may drop the chunks below it.
func (k *Keeper) Floor() uint64 { return max(k.cores.List.Front().Floor, k.fetchedFloor) }

// LacksChunks reports whether the store drops chunks that the applied list still has.
// Its checkpoints are then of no use to a peer that keeps the entries.
func (k *Keeper) LacksChunks() bool { return k.fetchedFloor > k.cores.List.Front().Floor }

// DropBelow requires a checkpoint that drops the chunks below the floor of a peer's list, and reports whether that is higher.
// This process need not have applied the trim, because a decided trim is never undone.
func (k *Keeper) DropBelow(floor uint64) bool {
	if !k.cores.KeepsEntries() || floor <= k.Floor() {
		return false
	}
	k.fetchedFloor = floor
	k.checkpoints.Force()
	return true
}

// FirstKept returns the index of the first value that the next checkpoint keeps. It is beyond the front of the list after DropBelow.
func (k *Keeper) FirstKept() uint64 {
	l := k.cores.List
	dropped := min(k.fetchedFloor, k.cores.ChunkCount(l.Length()))
	if dropped <= l.Front().Floor {
		return l.Front().First
	}
	return max(l.Front().First, l.View().ValuesBefore(dropped))
}

// NoteDropped restores the effect of DropBelow from the store, after a start. hasMachine is set if the process has a state machine.
func (k *Keeper) NoteDropped(stored storage.Images, hasMachine bool) {
	replaced := hasMachine || stored.Newest.Index > 0 // an image lets chunks go without a trim
	if !replaced && stored.Kept > k.cores.List.Front().Floor {
		k.fetchedFloor = stored.Kept
	}
}
