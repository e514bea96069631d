// Package discovery finds out which member of its cluster a node is, and where the other members are.
//
// # Files
//
//	identity.go  the node's own ID and cluster, from its store, its peers or the cluster that it joins
//	finder.go    requests to other nodes for the members
//	tracker.go   asks while the node is stale, and answers such requests
//	card.go      the cards in requests and answers
//	meet.go      when the node meets others, and what it does with the verdict of package meeting
//	founding.go  list servers that found a cluster only together
//	moved.go     members whose address has changed
//	rescue.go    requests of a node whose store is damaged or lost
//	help.go      the answers to them
//	turn.go      whether another member is writing a snapshot
//	link.go      how well the node reaches another member, so that status, metrics and errors agree
//	voters.go    the voters whose silence prevents a majority
package discovery
