// Package runs finds other runs of a cluster with the same settings on this
// host: those of another user, or of the same user in another directory.
// All of them would send to the same multicast groups and form one cluster.
//
// Each role binds a Unix socket to a name in the abstract namespace that identifies it.
// /proc/net/unix lists these names for all users of one network namespace, which is also
// the scope of multicast. A name disappears when its process ends, for whatever reason.
package runs
