package fault

import "cmp"

// The kinds of fault. The simulator derives its random sources from these strings, so they never change.
const (
	Loss        = "loss"        // packets are lost
	Duplication = "duplication" // packets arrive twice
	Reordering  = "reordering"  // packets overtake each other
	Delay       = "delay"       // packets arrive late
	WAN         = "wan"         // the machines are far apart
	Partition   = "partition"   // some machines cannot reach the others
	OneWay      = "one-way"     // the same in one direction
	Crash       = "crash"       // a process is killed, or its machine loses power
	Restart     = "restart"     // a process stops cleanly and starts again
	Pause       = "pause"       // a process is suspended
	Drift       = "drift"       // a clock runs fast or slow
	Jump        = "jump"        // a clock jumps forward
	WriteError  = "write-error" // a write fails
	SyncError   = "sync-error"  // a sync fails, and unsynced data is lost
	FullDisk    = "full-disk"   // a disk is full, or nearly
	RotLog      = "bit-rot-log" // a bit of the log flips
	RotDB       = "bit-rot-db"  // a bit of the database flips
	Wipe        = "wipe"        // a disk is replaced by an empty one
	Swap        = "swap"        // a machine gets the disk of another one
	Members     = "members"     // the members change
	Transfer    = "transfer"    // the leadership is transferred
	Reset       = "reset"       // a connection breaks
	SlowDisk    = "slow-disk"   // a disk is slow
	Hang        = "hang"        // a disk or a state machine hangs
	Diverge     = "diverge"     // a state machine gets into a wrong state

	Damage       = "damage"        // a block of a store is garbled, zeroed or misplaced
	WipeMajority = "wipe-majority" // the disks of a majority are replaced by empty ones
	OldCopy      = "old-copy"      // a disk is put back to a snapshot

	Bandwidth       = "bandwidth"        // the links of a machine are narrow, and have a queue
	LostTransaction = "lost-transaction" // a database goes back one transaction
	Unreadable      = "unreadable"       // reading a block fails
	MultiDamage     = "multi-damage"     // a store is damaged in several places at once
	SlowImage       = "slow-image"       // a state machine stalls amid an image, and its server falls behind
	ShortLeaders    = "short-leaders"    // each new leader is cut off soon

	ReadErrors = "read-errors" // reads fail for a while, on any number of machines
)

// All has every kind, in the order in which the simulator draws them.
var All = [...]string{
	Loss, Duplication, Reordering, Delay, WAN, Partition, OneWay, Crash, Restart, Pause, Drift, Jump, WriteError,
	SyncError, FullDisk, RotLog, RotDB, Wipe, Swap, Members, Transfer, Reset, SlowDisk, Hang, Diverge,
	Damage, WipeMajority, OldCopy, Bandwidth, LostTransaction, Unreadable, MultiDamage, ShortLeaders, SlowImage,
	ReadErrors,
}

// nemeses maps the names that Jepsen's users know to their kinds.
var nemeses = map[string]string{
	"kill": Crash, "power": Crash, "disk-full": FullDisk, "partition-one-way": OneWay,
	"partition-random-halves": Partition, "partition-majority-ring": Partition, "partition-isolated-leader": Partition,
}

// Kind returns the kind for which name is a synonym, or name itself.
func Kind(name string) string { return cmp.Or(nemeses[name], name) }
