// Package roles has the commands of the multicast roles: acceptor, proposer, learner and client run
// one process each, acceptors changes the set of acceptors, and keygen creates a cluster's key.
//
// settings.go combines flags, environment and config file, and joins the network.
// survey.go is the part of the command status that queries the roles.
package roles
