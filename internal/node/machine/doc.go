// Package machine is the deterministic half of a process: its protocol cores, and the list behind them.
//
// A [Machine] has no goroutine, clock, file or socket. Its caller passes it events with their
// times, and carries out what it gathers in a protocol.Output. One turn is:
//
//  1. Step for each message, and Tick if the Deadline has passed;
//  2. Settle, which applies what was decided, and lets the proposer pack new values;
//  3. the caller sends the messages of Output, passes its records to the disk, and calls ResetOutput.
//
// Work that needs the store is handed out by methods whose names begin with Take or
// Freeze. The caller does it in the background, and reports the result with Checkpointed or Installed.
//
// A side protocol is an exchange between processes that decides no instance of the list, such as that of versions or
// checksums. Packages founding, compare and links each have one, and package gate stands before all. None of them knows the machine.
//
// Packages space, witness and health, and the [Schedule], only decide: the machine passes them what it has observed,
// and carries out the result. A duty that directs several cores is part of the machine.
//
// # Files
//
//   - state.go and machine.go: the parts, and a turn;
//   - step.go and apply.go: the way of a message to the cores, and of a decision to the list;
//   - side.go and control.go: the messages that concern the other parts;
//   - checkpoint.go and schedule.go: own checkpoints (rule 7); witness.go: those of a witness;
//   - catchup*.go and install.go: checkpoints that are fetched from a peer;
//   - retention*.go: what follows from trims and retention policies;
//   - recovery.go: an acceptor that may have lost votes (rule 14);
//   - space.go: a disk that is nearly full;
//   - policy*.go: the health of this process, and hand-overs;
//   - learned.go: records the decisions between two checkpoints;
//   - restored.go: logs what a start has restored, and replaces a damaged log;
//   - members.go: changes of the members (rule 13);
//   - status.go: what the runtime reports.
package machine
