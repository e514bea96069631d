// Package engine replicates the state of a Go program: it is a durable Multi-Paxos that
// the program embeds. Start it with a state machine, a folder and the peers:
//
//	e, err := engine.Start(ctx, engine.Options{
//		Dir: "data", Self: "n1:7000", Peers: []string{"n1:7000", "n2:7000", "n3:7000"},
//		Init: true, Machine: &counter{},
//	})
//	if err != nil {
//		return err
//	}
//	defer e.Stop()
//	result, err := e.Propose(ctx, []byte("add 1")) // applied on all nodes, in one order
//	err = e.Query(ctx, func() { ... })             // a linearizable read of the machine
//
// # What to call
//
//	to start and stop    Start, Engine.Stop, Engine.Done, Engine.Err
//	to write             Engine.Propose; BeginContext and Pending.Wait for many commands in flight
//	after ErrUnknown     Engine.Settle, then Query
//	to read              Engine.Query
//	to change members    Engine.AddMember, RemoveMember, ReplaceMember, and Options.Join or JoinLater
//	to watch a node      Engine.Status (see [Status] for its fields), WatchLeader, package engine/metrics
//	to lead              Engine.Term, ProposeInTerm
//	to find a member     Engine.SetMetadata, Metadata, WatchMembers
//	to write an image    Engine.TakeImage
//	to back up           Engine.Backup
//	to run many clusters StartHost
//
// Read with [Engine.Query]. [Engine.Read] and [Engine.Look] are its two halves, for machines with
// their own locks and for reads that may be stale.
//
// A program implements [Machine]. [Snapshotter], [Batcher], [Durable] and [Checksummer] are optional.
// It does not need [List], which is for the list servers.
//
// docs/library/engine.md is the guide: the rules for a machine, the calls, their errors and the optional features.
// docs/library/production.md covers failures, TLS, backups and monitoring, and docs/reference/upgrade.md
// upgrades. examples/kv is a complete program.
//
// # Ownership of memory
//
// The engine copies the slices that it is given: commands, payloads, values, Options.Peers, and what a
// machine writes to a snapshot. The caller may reuse them when the call returns, whatever the outcome.
// The slices and maps that the engine returns, such as those in a Status, belong to the caller.
//
// There are three exceptions. The command of [Machine.Apply] and the blocks of a [View] are lent for
// the duration of a call, and must not be modified. The result of Apply reaches Propose without a copy.
//
// # How it works
//
// The list is the log. A node keeps one replicated, durable list of commands, exactly
// like the list servers, which are this engine without a machine. The
// machine reads that list in a goroutine of its own, so the caller's code never blocks
// consensus: a machine that is slow, or is writing a snapshot, only falls behind, and the
// commands that it has not read yet remain on the disk.
//
// From time to time, the machine writes a snapshot, which is stored in pieces as an
// image. A [Snapshotter] does that while it applies further commands. The part of the list that
// an image covers is dropped, so the disk holds some images and the commands since, not the
// history. A node that was away for longer gets an image from another node.
//
// Nodes whose lists or states differ are found while they run: see [Checksummer].
//
// A node replaces damaged commands and images with the copies of its peers while it runs. A machine
// that needs such a part waits for the repair. Status.Integrity reports what the node waits for.
//
// Package internal/apply passes the list to the machine and keeps the images. Package
// internal/discovery finds a node's identity and the other members. Package
// internal/core/notes has the replicated time, term and metadata.
//
// These files start, run and stop a node:
//
//	engine.go        the type Engine
//	start.go         Start, and its wait for the machine; join.go has the start in the background
//	access.go        who may call the node: tokens, and the refusal of an open one; peertls.go has the certificates
//	startstates.go   the states in which a start opens, repairs or replaces the store
//	open.go          one attempt to open the store, and to start the node on it
//	rebuild.go       the checks and steps of Options.AutoRebuild
//	rebuildspace.go  the disk space for a rebuild, and the deletion of old stores
//	rebuildwatch.go  the part of a rebuild for a running node
//	run.go           the goroutines around the node
//	end.go           Stop, and the end after an error
package engine
