// Package shared lets many nodes in one process, each of a different cluster, share the connections to
// other processes. All nodes of a process are on one host address, and each pair of hosts has one
// connection in each direction, made by package stream.
//
// Start with New, and serve Handler. Join returns the Transport of one node:
//
//   - shared.go: the connections; they pass received datagrams to the node of their cluster;
//   - transport.go: what one node sends and receives, and its sleep;
//   - presence.go: the pings between hosts.
//
// # Hosts
//
// Hosts are identified by their address. All members must therefore know a host by the same
// spelling of it. The id in the upgrade request of package stream is the CRC-32 of the address.
//
// # Sleep
//
// A node with nothing to do sends no heartbeats, but sleeps: see package internal/transport/sleep. Pings
// between the hosts detect one that disappears meanwhile.
package shared
