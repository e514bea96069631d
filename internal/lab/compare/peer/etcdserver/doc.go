// Command etcdserver runs an embedded etcd server. On request, the leader
// generates load with the client that etcd provides for embedding.
package main
