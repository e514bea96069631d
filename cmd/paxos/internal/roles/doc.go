// Package roles has the commands of the multicast roles: acceptor, proposer, learner and client run
// one process each, acceptors changes the set of acceptors, and keygen creates a cluster's key.
//
// settings.go combines flags, environment and config file. network.go decides whether a process may
// leave loopback, and joins the network. alone.go keeps two runs on one host from forming one cluster.
// survey.go is the part of the command status that queries the roles.
//
// runs.go finds other runs of a cluster with the same settings on this
// host: those of another user, or of the same user in another directory.
// All of them would send to the same multicast groups and form one cluster.
//
// Each role binds a Unix socket to a name in the abstract namespace that identifies it.
// /proc/net/unix lists these names for all users of one network namespace, which is also
// the scope of multicast. A name disappears when its process ends, for whatever reason.
package roles
