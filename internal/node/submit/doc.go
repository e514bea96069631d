// Package submit has the two clients of the multicast roles. Both drive the core in package client, and have no store.
//
// [Run] is the event loop of a client process. A [Load] is the closed loop with which
// benchmarks measure a proposer without a client's network; the proposer's event loop runs it.
package submit
