// Command etcdclient generates load for etcd through its gRPC client.
package main
