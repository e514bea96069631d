// Command nats runs a NATS server with JetStream, or a client that publishes to a stream with three replicas.
package main
