// Package apply passes the replicated list to a state machine, and keeps the machine's images. It
// knows a node only as a [Source] and a [Server], so the engine and the simulator run the same code.
//
// # Files
//
//	options.go  what a Reader needs
//	reader.go   the loop that reads the list
//	entries.go  commands, batches and notes; results.go: the proposals that wait for them
//	look.go     callers that wait for the machine, or read it
//	durable.go  machines that keep their state on a disk; marker.go: whether one was ever restored; refusal.go: those of other clusters
//	initial.go  other machines, which an earlier start may have used; uses.go: those starts; spool.go: their initial states
//	large.go    commands that consist of several entries; provisional.go: images amid them
//	image.go    writing and restoring images; cutter.go: their pieces
//	due.go      when an image is written; turns.go: at different commands on each node
package apply
