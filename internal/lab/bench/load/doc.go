// Package load generates the load of `paxos bench` and of the comparison, where it is the same for every system.
//
// A [Phase] defines the load, and a [Result] contains the measurements. In a closed loop, the
// number of operations in flight is constant. In an open loop, operations arrive at random
// times, however slow the system is, and their latency counts from the intended start.
//
// [Run] uses one goroutine per operation in flight, each of which waits for its answer.
// [Start] does the same for as long as another task takes.
// [RunAhead] is for systems with an asynchronous API: one goroutine begins operations
// ahead, which costs such systems much less. Clients with their own way to keep many
// operations in flight use [Meter] directly, or measure themselves and call [NewResult].
//
// Payloads are random characters from a set of 64,
// which compress little and need no escaping in JSON.
package load
