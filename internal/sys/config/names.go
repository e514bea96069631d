package config

import (
	"math/rand/v2"

	"paxos/protocol"
)

// A host's group keeps its name when it is restored, but needs another cluster id, which keeps its old members
// out. The new id keeps the upper half, so that a node can still refuse the store of another group.

// renewedBits are the bits of a cluster id that RenewCluster changes.
const renewedBits = 1<<32 - 1

// NamedCluster returns the first id of the list servers or engine nodes with a name.
func NamedCluster(name string) protocol.ClusterID { return Servers(nil).ClusterID(name) }

// HasName reports whether an id is NamedCluster(name), or was renewed from it.
func HasName(id protocol.ClusterID, name string) bool {
	return id&^renewedBits == NamedCluster(name)&^renewedBits
}

// RenewCluster returns another, random id with the same name.
func RenewCluster(id protocol.ClusterID) protocol.ClusterID {
	return id ^ protocol.ClusterID(1+rand.Uint64N(renewedBits))
}
