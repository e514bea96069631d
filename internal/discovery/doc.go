// Package discovery finds out which member of its cluster a node is, and where the other members are.
//
// # Files
//
//	identity.go  the node's own ID and cluster, from its store, its peers or the cluster that it joins
//	finder.go    requests to other nodes for the members
//	tracker.go   asks while the node is stale, and answers such requests
//	origin.go    whether another node belongs to the same founding
//	displaced.go stops a node that has founded a second cluster alone
//	wiped.go     wiped voters that meet a cluster whose members have changed
//	moved.go     members whose address has changed
//	rescue.go    requests of a node whose store is damaged or lost
//	help.go      the answers to them
//	turn.go      whether another member is writing a snapshot
package discovery
