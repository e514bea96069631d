// Package maelstrom implements a node for Maelstrom
// (https://github.com/jepsen-io/maelstrom), so that Jepsen's checkers can test the engine of
// the list servers. It speaks Maelstrom's protocol, one JSON object per line on stdin and
// stdout, and serves the workloads lin-kv and txn-list-append. Start with [Run].
//
// The engine is that of 'paxos server' (node.StartServer, with its store on
// disk). Only its environment differs:
//
//   - network.go: a transport that sends datagrams as messages of Maelstrom's simulated network,
//     so that its delays, losses and partitions affect Paxos;
//   - state.go: a small state machine in memory. Its commands are the entries of the replicated
//     list, so every node computes the same results, and passes them to the waiting requests;
//   - request.go: the requests of clients, and the format of the replies;
//   - run.go: the node, the handling of a request, and the error codes;
//   - message.go: bounded input and output;
//   - canonical.go: a canonical text for JSON values.
//
// # Requests
//
// A request that changes something is appended to the list as a command, with a tag that
// identifies the waiting request. When this node applies the entry, it computes the result and
// replies. A read-only request writes nothing to the log: the engine's Barrier (rule 12)
// returns when this node knows of everything that was acknowledged before, and the state
// machine is read as soon as it has applied that much.
//
// # Errors
//
// An error code that Maelstrom considers definite is returned only if nothing was done and nothing
// ever will be. If the cluster may have received the request and did not answer in time, the code
// is timeout (0) or, if this node has stopped, crash (13).
//
// # Limits
//
// A line is at most maxLine bytes long; longer ones are skipped. If a queue is full, in either
// direction, datagrams are lost, as on any network. Requests beyond maxRequests at a time are
// refused. The state machine is in memory, so its size is that of the data that clients store.
package maelstrom
