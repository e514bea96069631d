// Package system starts the systems of the comparison, each as three durable
// replicas in separate processes on loopback, and generates load for them.
//
// [All] lists them. [System.Start] returns a [Running] in its own directory. Its Run method
// generates a phase of load in the process of a replica or of a client, depending on the system.
package system
