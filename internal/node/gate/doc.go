// Package gate decides which messages a process may believe (rule 10). It makes three checks, in this order:
//
//  1. This process's own store may be an older copy. A peer's Prepares, Promises and Heartbeats
//     that count on this store wait until package rollback has ruled that out.
//  2. The sender must have the store to which it is bound, and this process the founding of its peers (package founding).
//  3. A leader's bindings must agree with those of this process.
//
// The last two are needed because voters that have lost their stores can found a second cluster with the same name and
// members, whose instances have other values. The cores check the store of a vote or promise
// themselves. The gate is in front of them, and also covers decisions and checkpoints.
package gate
