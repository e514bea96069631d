// Package etcdput generates load for etcd through its
// clients, over gRPC or in the server's own process.
package etcdput
