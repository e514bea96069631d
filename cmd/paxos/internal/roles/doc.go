// Package roles has the commands of the multicast roles: acceptor, proposer, learner and client run
// one process each, acceptors changes the set of acceptors, and keygen creates a cluster's key.
//
// settings.go combines flags, environment and config file. network.go decides whether a process may
// leave loopback, and joins the network. alone.go keeps two runs on one host from forming one cluster.
// survey.go is the part of the command status that queries the roles.
package roles
