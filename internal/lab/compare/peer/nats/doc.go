// Command nats runs a NATS server with JetStream, or a client of a stream with three replicas.
package main
