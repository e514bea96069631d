// Package retention is one process's part in trims and retention policies. The list applies these, and
// package sweep finds the trims that need its chunks. The [Keeper] does what follows from them:
//
//   - keeper.go: tracks the floor, below which the store may drop the list's chunks;
//   - clock.go: lets a leader advance the clock by which values expire;
//   - replay.go: sends a peer to a checkpoint instead of replaying trimmed values to it.
package retention
